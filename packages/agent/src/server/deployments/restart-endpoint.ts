// SPDX-License-Identifier: MPL-2.0
// Job.Restart: queues or cancels a rolling restart.

import {
  type Allocation,
  AllocRestart,
  allocRestartStatus,
  type DesiredTransition,
  type Job,
  Job_Restart,
  make,
} from '@serai/api';
import { AppError } from '#base';
import {
  findTaskGroup,
  isAllocRestarting,
  isAllocRestartQueued,
  isAllocRestartRetried,
  isNomadNode,
  isTerminal,
  updateSurge,
} from '#model';
import { type StateReader, updateAllocDesiredTransition } from '#state';
import type { CoreContext } from '../core/context.ts';
import { type Args, type Endpoint, endpoint } from '../core/endpoint.ts';
import { namespaceOf } from '../core/query.ts';
import { restartTransition } from './restart-steps.ts';

type Request = Args<typeof Job_Restart>;

/** Returns the RPC endpoint that starts or cancels a rolling restart of a job. */
export function jobRestartEndpoint(context: CoreContext): Endpoint {
  return endpoint(Job_Restart, async (args) => {
    const id = context.random.uuid();
    const nowNs = context.clock.nowNs();
    const { index, result } = await context.writes.write('update desired transitions', (tx) => {
      const job = tx.job(namespaceOf(args), args.JobID);
      if (!job) throw new AppError('not-found', `job ${JSON.stringify(args.JobID)} not found`);
      const allocs = selectAllocs(tx, job, args);
      if (!args.Cancel) checkRequest(job, args);
      const transitions = new Map(
        args.Cancel
          ? allocs.flatMap(cancellation)
          : allocs.flatMap((alloc) => queuing(tx, alloc, { ...args, id })),
      );
      updateAllocDesiredTransition(tx, { transitions, nowNs });
      return [...transitions.keys()];
    });
    return { RestartID: args.Cancel ? '' : id, AllocIDs: result, Index: index };
  });
}

function checkRequest(job: Job, { Mode, Tasks, AllTasks, BatchSize, NoShutdownDelay }: Request): void {
  const reject = (message: string): never => {
    throw new AppError('invalid', message);
  };
  if (job.Type !== 'service' && job.Type !== 'system')
    reject('a rolling restart requires a service or system job');
  if (!['', 'in-place', 'replace'].includes(Mode)) reject('Mode must be "in-place", "replace" or empty');
  if (Mode === 'replace' && job.Type !== 'service')
    reject('only the allocations of a service job can be replaced');
  if (Mode === 'replace' && (AllTasks || Tasks?.length))
    reject('Tasks and AllTasks cannot be used with Mode "replace"');
  if (Mode !== 'replace' && NoShutdownDelay) reject('NoShutdownDelay requires Mode "replace"');
  if (AllTasks && Tasks?.length) reject('Tasks and AllTasks cannot be used together');
  if (BatchSize < 0) reject('BatchSize cannot be negative');
  const known = new Set(
    (job.TaskGroups ?? []).flatMap((group) => (group.Tasks ?? []).map(({ Name }) => Name)),
  );
  for (const name of Tasks ?? []) if (!known.has(name)) reject(`the job has no task ${JSON.stringify(name)}`);
}

function selectAllocs(state: StateReader, job: Job, { AllocIDs }: Request): Allocation[] {
  const live = state.activeAllocsIncludingPurged(job.Namespace, job.ID).filter((alloc) => !isTerminal(alloc));
  if (!AllocIDs?.length)
    return live.filter((alloc) => alloc.ClientStatus === 'running' || isAllocRestartQueued(alloc));
  const byId = new Map(live.map((alloc) => [alloc.ID, alloc]));
  return [...new Set(AllocIDs)].map((id) => {
    const alloc = byId.get(id);
    if (!alloc) throw new AppError('invalid', `the job has no running allocation ${JSON.stringify(id)}`);
    return alloc;
  });
}

function cancellation(alloc: Allocation): [string, DesiredTransition][] {
  const restart = alloc.DesiredTransition.Restart;
  if (!restart || !(isAllocRestartQueued(alloc) || isAllocRestartRetried(alloc))) return [];
  return [
    [
      alloc.ID,
      restartTransition({
        ...restart,
        Status: allocRestartStatus.canceled,
        Description: 'canceled by a user',
      }),
    ],
  ];
}

function queuing(
  state: StateReader,
  alloc: Allocation,
  request: Request & { readonly id: string },
): [string, DesiredTransition][] {
  const { Mode, AllTasks, NoShutdownDelay } = request;
  const group = findTaskGroup(alloc.Job, alloc.TaskGroup);
  const Tasks = (group?.Tasks ?? []).map(({ Name }) => Name).filter((name) => request.Tasks?.includes(name));
  if (request.Tasks?.length && Tasks.length === 0) return [];
  if (isAllocRestarting(alloc))
    throw new AppError(
      'conflict',
      `allocation ${alloc.ID} is already restarting; try again when it has finished`,
      { status: 409 },
    );
  if (isNomadNode(state.node(alloc.NodeID)))
    throw new AppError(
      'unsupported',
      `node ${JSON.stringify(alloc.NodeName)} runs Nomad, which takes no part in rolling restarts`,
      { status: 501 },
    );
  const prefersSurge =
    Mode === '' && !alloc.FirstAllocation && !AllTasks && Tasks.length === 0 && updateSurge(group) > 0;
  const restart = make(AllocRestart, {
    ID: request.id,
    Status: allocRestartStatus.queued,
    Replace: Mode === 'replace' || prefersSurge,
    Tasks,
    AllTasks,
    NoShutdownDelay,
    BatchSize: request.BatchSize || 1,
  });
  return [[alloc.ID, restartTransition(restart)]];
}
