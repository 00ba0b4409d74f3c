// SPDX-License-Identifier: MPL-2.0
// Decides whether a one-off run of a Compose service may write to its volumes. Pure.

import type { Job, ServiceRun, Static, Task } from '@serai/api';
import { AppError } from '#base';
import { findServiceTask, mapGroups, mapTasks } from '#model';
import { isOwnCommand } from './own-command.ts';

type Run = Static<typeof ServiceRun>;

/** Returns whose single-writer volumes a run may write to: those of `all` services, or only of the `others`. */
export function writableVolumeScope(job: Job, run: Run, isRunning: boolean): 'all' | 'others' {
  if (!run.VolumeAccess) return (isOwnCommand(job, run) ?? isRunning) ? 'others' : 'all';
  if (!['ro', 'rw'].includes(run.VolumeAccess))
    throw new AppError('invalid', 'VolumeAccess must be "ro" or "rw"');
  return run.VolumeAccess === 'rw' ? 'all' : 'others';
}

/** Suggests `-volume-access` for a one-off run whose access to a running instance's volumes was guessed from its command. */
export function volumeAccessAdvice(
  job: Job,
  { Service, VolumeAccess }: Run,
  mode: Job['OneOffMode'],
): string[] {
  if (VolumeAccess || !mode) return [];
  if (mode.SharesVolumes !== 'all')
    return [`unless this command starts a second ${Service}, pass -volume-access=rw to let it write`];

  const backup = findServiceTask(job, Service)?.Backup;
  const recipe = [backup, ...(backup?.ForVolumes ?? [])].find((each) => each?.Recipe)?.Recipe;
  return recipe
    ? [`a second ${recipe} server would corrupt that live database: to rule it out, pass -volume-access=ro`]
    : [];
}

/** Makes all volumes and host paths of a project read-only, if a run asks for that. */
export function withVolumeAccess(job: Job, { VolumeAccess }: Run): Job {
  if (VolumeAccess !== 'ro') return job;

  return mapGroups(mapTasks(job, withReadOnlyMounts), (group) => {
    const volumes = Object.entries(group.Volumes ?? {});
    const readOnly = volumes.map(([name, each]) => [name, { ...each, ReadOnly: true }]);
    return { ...group, Volumes: Object.fromEntries(readOnly) };
  });
}

/** Makes a task's Docker mounts read-only, and drops its `backup` block, which is invalid without a writable volume. */
function withReadOnlyMounts({ Backup: _, ...task }: Task): Task {
  const mount = (task.Config?.['mount'] as readonly { readonly source?: string }[] | undefined)?.map(
    (each) => (each.source ? { ...each, readonly: true } : each),
  );
  const volumes = (task.Config?.['volumes'] as readonly string[] | undefined)?.map((bind) => {
    const [source, target, options = ''] = bind.split(':');
    return `${source}:${target}:${['ro', ...options.split(',').filter((each) => !/^(|ro|rw)$/.test(each))].join()}`;
  });
  return { ...task, Config: { ...task.Config, ...(mount && { mount }), ...(volumes && { volumes }) } };
}
