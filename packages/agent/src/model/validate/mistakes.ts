// SPDX-License-Identifier: MPL-2.0
// Settings that Nomad accepts, although they lose data or can never work. Pure.

import { posix } from 'node:path';
import type { Job, Task, TaskGroup } from '@serai/api';
import type { SlicedWork } from '#base';
import { mapGroupsInSlices } from '../canonicalize/group-slices.ts';
import { records, strings } from '../drivers/request-values.ts';
import { quote } from './error-list.ts';
import { unsupportedArtifacts } from './start-failures.ts';
import { shortestMeant } from './warnings/short-durations.ts';

/** A setting that loses data or can never work, with its place and its fix. */
interface JobMistake {
  readonly text: string;
  readonly worksOnNomad: boolean;
}

/** Returns a job's settings that lose data or can never work. */
export function* jobMistakes(job: Job): SlicedWork<JobMistake[]> {
  const found: JobMistake[] = [];
  yield* mapGroupsInSlices(job.TaskGroups ?? [], (group) => {
    const add = (where: string, texts: readonly string[], { worksOnNomad = false } = {}): void => {
      for (const text of texts) found.push({ text: `${where}: ${text}`, worksOnNomad });
    };
    add(`group ${quote(group.Name)}`, hostnameOnHost(group));
    for (const task of group.Tasks ?? []) {
      const where = `task ${quote(task.Name)} in group ${quote(group.Name)}`;
      add(where, [...scratchVolumes(task), ...instantKill(task), ...hiddenByMounts(task)]);
      add(where, unsupportedArtifacts(task), { worksOnNomad: true });
    }
  });
  return found;
}

const isContainer = (driver: string): boolean => driver === 'docker' || driver === 'podman';

const hostnameOnHost = ({ Networks }: TaskGroup): string[] =>
  Networks?.some(({ Mode, Hostname }) => Hostname && (Mode || 'host') === 'host')
    ? ['network.hostname cannot be set on the host network. Set mode = "bridge", or remove it']
    : [];

/** Finds `volumes = ["data:/data"]`, which is a named volume only in Docker's own tools. */
function scratchVolumes({ Driver, Config, Templates, Artifacts }: Task): string[] {
  const { volumes, volume_driver } = Config ?? {};
  if (!isContainer(Driver) || volume_driver || !Array.isArray(volumes)) return [];
  const filled = [
    ...(Templates ?? []).map(({ DestPath }) => DestPath),
    ...(Artifacts ?? []).map(({ RelativeDest }) => RelativeDest),
  ].map((destination) => pathInTask(destination).split('/')[1]);
  const provided = new Set(['local', 'secrets', 'tmp', ...filled]);
  return volumes.map(String).flatMap((entry) => {
    const [source = '', target, options = ''] = entry.split(':');
    const looksNamed = target !== undefined && /^\w[\w-]*$/.test(source);
    if (!looksNamed || provided.has(source) || options.split(',').includes('ro')) return [];
    return `${quote(entry)} is a directory of the task, not a named volume, and is deleted with the allocation. Use a volume block to keep its files, or write ${quote(`./${entry}`)} for scratch space`;
  });
}

const instantKill = ({ KillTimeout }: Task): string[] =>
  KillTimeout > 0 && KillTimeout < shortestMeant
    ? [
        `kill_timeout is ${KillTimeout}ns, so the task is killed before it can shut down. Write "${KillTimeout}s" for seconds`,
      ]
    : [];

/** Finds the volumes and templates that a task's volume mounts hide. */
function hiddenByMounts(task: Task): string[] {
  const byTarget = Map.groupBy(task.VolumeMounts ?? [], ({ Destination }) => pathInTask(Destination));
  const repeated = [...byTarget]
    .filter(([, mounts]) => mounts.length > 1)
    .map(
      ([target]) =>
        `several volumes are mounted at ${quote(target)}, and only one can be used. Give each its own destination`,
    );
  return [...repeated, ...hiddenTemplates(task, [...byTarget.keys()])];
}

function hiddenTemplates({ Driver, Config, Templates }: Task, targets: readonly string[]): string[] {
  const sources = [
    ...strings(Config?.['volumes']).map((entry) => entry.split(':')[0] ?? ''),
    ...records(Config?.['mount']).flatMap(({ source }) => strings(source)),
  ];
  const bound = isContainer(Driver) ? sources.map(pathInTask) : [];
  return (Templates ?? []).flatMap(({ DestPath, Envvars }) => {
    const path = pathInTask(DestPath);
    // A container has only these directories of the task. It gets other files through a bind mount at any path.
    if (Envvars || (isContainer(Driver) && !/^\/(local|secrets)\//.test(path))) return [];
    if (bound.some((each) => `${path}/`.startsWith(`${each}/`))) return [];
    const target = targets.find((each) => path.startsWith(`${each}/`));
    return target === undefined
      ? []
      : `template ${quote(DestPath)} is hidden by the volume that is mounted at ${quote(target)}. Render it to another directory`;
  });
}

/** Returns the absolute path at which a task sees a destination. */
function pathInTask(destination: string): string {
  const path = destination
    .replace(/^\$\{NOMAD_TASK_DIR\}/, 'local')
    .replace(/^\$\{NOMAD_SECRETS_DIR\}/, 'secrets');
  return posix.resolve('/', path);
}
