// SPDX-License-Identifier: MPL-2.0
// One step of a rolling restart.

import { type Allocation, ApiError, allocRestartStatus, routes, type ServiceRegistration } from '@serai/api';
import { client } from '../../app/index.ts';
import { actionStrings as strings } from '../../strings/objects.ts';

/** Interval for polling a restarted allocation, in milliseconds. */
const pollMs = 700;
/** Time for a check result to reach the servers, in milliseconds. */
const reportMs = 1_500;
/** A rolling restart in the web UI is aborted if an allocation isn't healthy again after this many milliseconds. */
const restartTimeoutMs = 300_000;

type Target = Pick<Allocation, 'ID' | 'Namespace' | 'JobID'>;

/**
 * Has the servers restart an allocation, or replace it if its group uses surge, and resolves once it is healthy.
 * @throws Error if it does not recover, or as soon as `isCanceled` returns true
 */
export async function restartAllocation(target: Target, isCanceled: () => boolean): Promise<void> {
  if (isCanceled()) throw new Error(strings.restartCanceled);
  const options = { namespace: target.Namespace };
  try {
    const body = {
      AllocIDs: [target.ID],
      Mode: '',
      Tasks: null,
      AllTasks: false,
      NoShutdownDelay: false,
      BatchSize: 1,
      Cancel: false,
    };
    await client().value(routes.jobs.restart, { params: { id: target.JobID }, options, body });
  } catch (error) {
    // Batch jobs and Nomad's clients don't take part in rolling restarts.
    if (error instanceof ApiError && [400, 501].includes(error.status))
      return await restartDirectly(target, isCanceled);
    throw error;
  }
  for (;;) {
    await new Promise((resolve) => setTimeout(resolve, pollMs));
    if (isCanceled()) throw new Error(strings.restartCanceled);
    const alloc = await client().value(routes.allocations.get, { params: { id: target.ID }, options });
    const status = alloc.DesiredTransition.Restart?.Status;
    if (status === allocRestartStatus.complete) return;
    if (status === allocRestartStatus.failed || status === allocRestartStatus.canceled)
      throw new Error(strings.restartTimeout(target.ID.slice(0, 8)));
  }
}

/**
 * Restarts an allocation in place and resolves once its tasks run again and its health checks pass.
 * @throws Error if it does not recover in time, or as soon as `isCanceled` returns true
 */
async function restartDirectly(target: Target, isCanceled: () => boolean): Promise<void> {
  const input = { params: { id: target.ID }, options: { namespace: target.Namespace } };
  const read = (): Promise<[Allocation, ServiceRegistration[]]> =>
    Promise.all([client().value(routes.allocations.get, input), instancesOf(target)]);
  const [before, registered] = await read();
  const settleMs = staleResultMs(before);
  if (isCanceled()) throw new Error(strings.restartCanceled);
  await client().value(routes.client.allocRestart, input);
  const deadline = Date.now() + restartTimeoutMs + settleMs;
  let healthySince: number | undefined;
  while (Date.now() < deadline) {
    await new Promise((resolve) => setTimeout(resolve, pollMs));
    if (isCanceled()) throw new Error(strings.restartCanceled);
    const [now, instances] = await read();
    if (!['running', 'pending'].includes(now.ClientStatus)) break;
    const isPassing =
      instances.length >= registered.length && instances.every(({ Status }) => Status === 'passing');
    healthySince = isPassing && hasRestarted(before, now) ? (healthySince ?? Date.now()) : undefined;
    if (healthySince !== undefined && Date.now() - healthySince >= settleMs) return;
  }
  throw new Error(strings.restartTimeout(target.ID.slice(0, 8)));
}

async function instancesOf({ ID, JobID, Namespace }: Target): Promise<ServiceRegistration[]> {
  const all = await client().value(routes.services.ofJob, {
    params: { id: JobID },
    query: { provider: 'all', health: true },
    options: { namespace: Namespace },
  });
  return (all ?? []).filter(({ AllocID }) => AllocID === ID);
}

function hasRestarted(before: Allocation, now: Allocation): boolean {
  return Object.entries(before.TaskStates ?? {}).every(([name, old]) => {
    const task = now.TaskStates?.[name];
    const isNew = task?.StartedAt !== old.StartedAt || task.Restarts > old.Restarts;
    return old.State !== 'running' || (task?.State === 'running' && isNew);
  });
}

/** Returns how long a passing check result may still be that of the previous process, in milliseconds. */
function staleResultMs({ Job, TaskGroup }: Allocation): number {
  const group = Job?.TaskGroups?.find(({ Name }) => Name === TaskGroup);
  const services = [group, ...(group?.Tasks ?? [])].flatMap((owner) => owner?.Services ?? []);
  const spans = services
    .flatMap(({ Checks }) => Checks ?? [])
    .map(
      ({ Interval, Timeout, FailuresBeforeCritical }) =>
        ((Interval + Timeout) / 1e6) * Math.max(1, FailuresBeforeCritical) + reportMs,
    );
  return Math.max(0, ...spans);
}
