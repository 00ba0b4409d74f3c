// SPDX-License-Identifier: MPL-2.0
// Reads the rows of `compose ps`. A healthy project takes one request for each node and earlier release that it runs on.

import {
  type AllocListStub,
  type CheckQueryResult,
  type Job,
  routes,
  type TaskGroup,
  type TaskState,
} from '@serai/api';
import { errorExitCode, findTaskGroup } from '#model';
import type { Api } from '../../connection/api.ts';
import type { ServiceInstance } from './ps-formats.ts';

type CheckResult = Pick<CheckQueryResult, 'Task' | 'Status'>;

/** Returns one row for each task of the allocations. */
export async function readInstances(
  { client }: Pick<Api, 'client'>,
  job: Job,
  allocs: readonly AllocListStub[],
): Promise<ServiceInstance[]> {
  const versions = new Map([[job.Version, job]]);
  const reachableNodes = new Set<string>();
  const rows: ServiceInstance[] = [];
  for (const alloc of allocs) {
    if (alloc.ClientStatus !== 'running') {
      rows.push(...rowsOf({ ...alloc, AllocatedResources: null }, findTaskGroup(job, alloc.TaskGroup), []));
      continue;
    }

    // It may run an earlier version of the job.
    const input = { params: { id: alloc.ID } };
    const isComplete = versions.has(alloc.JobVersion) && alloc.AllocatedResources;
    const details = isComplete ? undefined : await client.value(routes.allocations.get, input);
    if (details?.Job) versions.set(alloc.JobVersion, details.Job);
    const group = findTaskGroup(versions.get(alloc.JobVersion), alloc.TaskGroup);

    // What the servers have stored is current only while the node is reachable.
    const stored = group && reachableNodes.has(alloc.NodeID) ? storedSuccesses(alloc, group) : undefined;
    const checks =
      stored ??
      (await client.value(routes.services.checks, input).then(
        (results) => Object.values(results ?? {}),
        () => undefined,
      ));
    if (checks) reachableNodes.add(alloc.NodeID);

    const { AllocatedResources = null } = details ?? alloc;
    rows.push(...rowsOf({ ...alloc, AllocatedResources }, group, checks));
  }
  return rows;
}

/** Returns an allocation's check results if its task states show that all pass. Otherwise, its node has to be asked. */
function storedSuccesses({ TaskStates }: AllocListStub, group: TaskGroup): CheckResult[] | undefined {
  const results: CheckResult[] = [];
  for (const { Name, Services } of group.Tasks ?? []) {
    const declared = [...(group.Services ?? []), ...(Services ?? [])].flatMap(({ Checks }) => Checks ?? []);
    const verdict = TaskStates?.[Name]?.Healthcheck;
    // A task's state covers only its container's own command.
    if (verdict?.Status === 'passing' && declared.every(({ Type }) => Type === 'script'))
      results.push({ Task: Name, Status: 'success' });
    else if (verdict || declared.length > 0) return undefined;
  }
  return results;
}

/** Summarizes a task's check results as Docker does. It is '' for a task without checks. */
function healthOf(task: string, checks: readonly CheckResult[]): string {
  const statuses = checks.filter(({ Task }) => Task === task).map(({ Status }) => Status);
  if (statuses.includes('failure')) return 'unhealthy';
  if (statuses.includes('pending')) return 'starting';
  return statuses.length > 0 ? 'healthy' : '';
}

/** Describes how a dead task ended. */
function endOf(state: TaskState): string {
  if (state.Failed || errorExitCode(state) !== undefined) return 'failed';
  return state.Events?.some(({ Type }) => Type === 'Started' || Type === 'Terminated')
    ? 'exited'
    : 'not started';
}

/** Returns the code with which a dead task last exited. */
export function exitCodeOf(state: Pick<TaskState, 'State' | 'Events'> | undefined): number | undefined {
  const end =
    state?.State === 'dead' ? state.Events?.findLast(({ Type }) => Type === 'Terminated') : undefined;
  return end && end.ExitCode >= 0 ? end.ExitCode : undefined;
}

/** Returns one row for each task of an allocation. `checks` is undefined if its node is unreachable. */
function rowsOf(
  alloc: AllocListStub,
  group: TaskGroup | undefined,
  checks: readonly CheckResult[] | undefined,
): ServiceInstance[] {
  const names = alloc.TaskStates
    ? Object.keys(alloc.TaskStates)
    : (group?.Tasks ?? []).map(({ Name }) => Name);
  return names.map((name) => {
    const state = alloc.TaskStates?.[name];
    const { State = 'pending', Restarts = 0 } = state ?? {};
    const labels = [group?.Tasks?.find(({ Name }) => Name === name)?.Config?.['ports']].flat();
    const ports = (alloc.AllocatedResources?.Shared.Ports ?? []).filter(({ Label }) =>
      labels.includes(Label),
    );

    const ExitCode = exitCodeOf(state);
    return {
      Service: name,
      Allocation: alloc.ID,
      Node: alloc.NodeName,
      State: alloc.ClientStatus === 'lost' ? 'lost' : state?.State === 'dead' ? endOf(state) : State,
      ...(ExitCode !== undefined && { ExitCode }),
      Health: checks === undefined ? 'unknown' : State === 'running' ? healthOf(name, checks) : '',
      Restarts,
      Ports: ports.map(
        ({ HostIP, Value, To, Protocol }) =>
          `${HostIP}:${Value}->${To > 0 ? To : Value}${Protocol === 'udp' ? '/udp' : ''}`,
      ),
    };
  });
}
