// SPDX-License-Identifier: MPL-2.0
// Decides whether a one-off run of a Compose service may write to the volumes that the service itself writes to. Pure.
//
// Example: `db` runs `postgres`. Then `compose run db psql` may write to its volume, but `compose run db postgres` gets
// it read-only, because a second server would corrupt the data. `-volume-access` overrides either guess.

import type { Job, ServiceRun, Static, Task } from '@serai/api';
import { AppError } from '#base';
import { findServiceTask, mapGroups, mapTasks } from '#model';
import { isOwnCommand } from './own-command.ts';

type Run = Static<typeof ServiceRun>;

/** The values of `OneOffMode.SharesVolumes`. With either, a run may write to the volumes of the other services. */
export const volumeSharing = {
  /** It may also write to its own service's volumes while that runs. */
  besideService: 'all',
  /** It gets those read-only while its service runs, and otherwise is their only writer. */
  notBesideService: 'others',
} as const;

/** Returns how a run shares volumes. `isRunning` is whether its service has an instance. @throws AppError */
export function volumeSharingOf(job: Job, run: Run, isRunning: boolean): string {
  return mayWriteBesideService(job, run, isRunning)
    ? volumeSharing.besideService
    : volumeSharing.notBesideService;
}

function mayWriteBesideService(job: Job, run: Run, isRunning: boolean): boolean {
  if (run.VolumeAccess === 'rw') return true;
  if (run.VolumeAccess === 'ro') return false;
  if (run.VolumeAccess) throw new AppError('invalid', 'VolumeAccess must be "ro" or "rw"');

  const startsServiceAgain = isOwnCommand(job, run);
  // The service's command is unknown, so any run could be a second instance of it.
  if (startsServiceAgain === undefined) return !isRunning;
  return !startsServiceAgain;
}

/** Suggests `-volume-access` for a one-off run whose access to a running instance's volumes was guessed from its command. */
export function volumeAccessAdvice(
  job: Job,
  { Service, VolumeAccess }: Run,
  mode: Job['OneOffMode'],
): string[] {
  if (VolumeAccess || !mode) return [];
  if (mode.SharesVolumes !== volumeSharing.besideService)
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
