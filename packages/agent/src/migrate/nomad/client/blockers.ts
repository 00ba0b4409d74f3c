// SPDX-License-Identifier: MPL-2.0
// Determines why a Nomad task can't keep running under a Serai agent. Pure.

import type { ServiceCheck, Task, TaskGroup } from '@serai/api';
import type { NomadAlloc, NomadTask } from './nomad-state.ts';

/** Drivers whose processes are held by Nomad's executor. */
export const byExecutor: ReadonlySet<string> = new Set(['raw_exec', 'exec', 'java']);
/** ... in a container, where nobody else can start anything. */
const inContainer: ReadonlySet<string> = new Set(['exec', 'java']);

interface Definition {
  readonly group: TaskGroup | undefined;
  readonly task: Task | undefined;
}

export function definitionOf({ alloc }: Pick<NomadAlloc, 'alloc'>, name: string): Definition {
  const group = alloc.Job?.TaskGroups?.find(({ Name }) => Name === alloc.TaskGroup);
  return { group, task: group?.Tasks?.find(({ Name }) => Name === name) };
}

/**
 * Returns why a Nomad task can't keep running under Serai, or undefined if it can. `isHeld` says whether its executor
 * is running.
 */
export function obstacleOf(
  alloc: Pick<NomadAlloc, 'alloc'>,
  { name, driver }: Pick<NomadTask, 'name' | 'driver'>,
  isHeld: boolean,
): string | undefined {
  const { group, task } = definitionOf(alloc, name);
  const mode = group?.Networks?.[0]?.Mode ?? '';
  if (mode !== '' && mode !== 'host')
    return `Nomad has made its network ("${mode}") and would have to remove it`;
  if (Object.values(group?.Volumes ?? {}).some((volume) => volume?.Type === 'csi'))
    return 'it uses a CSI volume that Nomad has mounted';
  const driverName = task?.Driver ?? '';
  if (driverName === 'docker') return driver?.ContainerID ? undefined : 'nobody knows its container';
  if (!byExecutor.has(driverName)) return `driver "${driverName}" can't take a task of Nomad's over`;
  if (inContainer.has(driverName) && runsScripts({ group, task }))
    return 'its checks or templates run scripts in the container that Nomad has made for it';
  if (driver?.ReattachConfig?.Network !== 'unix' || !isHeld)
    return "Nomad's executor, which knows how it ends, does not run any more";
  return undefined;
}

function runsScripts({ group, task }: Definition): boolean {
  const own = (task?.Services ?? []).flatMap(({ Checks }) => Checks ?? []);
  const ofGroup = (group?.Services ?? []).flatMap(({ Checks, TaskName }) =>
    (Checks ?? []).filter((check: ServiceCheck) => (check.TaskName || TaskName) === task?.Name),
  );
  return (
    [...own, ...ofGroup].some(({ Type }) => Type === 'script') ||
    (task?.Templates ?? []).some(({ ChangeMode }) => ChangeMode === 'script')
  );
}
