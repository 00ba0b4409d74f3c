// SPDX-License-Identifier: MPL-2.0
// Batches clients' allocation status reports. Reports that arrive while a write is queued join it, so job summaries are
// written once for many reports.

import type { Allocation, Evaluation, Job } from '@serai/api';
import { AppError } from '#base';
import {
  findTaskGroup,
  groupSurge,
  isClientTerminal,
  isSystemLike,
  mayFinish,
  stopsBeforeDependencies,
  wasResumed,
} from '#model';
import { hasReason } from '#rpc';
import { stopReason } from '#scheduler';
import { isTerminalDeployment, type StateReader, stopAllocs, type Tx, updateAllocsFromClient } from '#state';
import type { CoreContext } from '../../core/context.ts';
import { type Stamp, stampFor } from '../../core/stamp.ts';
import { jobEvaluation } from '../../evals/evaluations.ts';
import { awaitedByUpdates, continueUpdates } from '../../evals/recovered-instances.ts';

/** One node's status report about its allocations. */
interface AllocReport {
  readonly nodeId: string;
  readonly allocs: readonly Allocation[];
}

/** Maximum number of client-reported allocation statuses per state write. Each takes about 20 us of event loop time. */
export const reportRowsMax = 256;

/** When reports are applied, and the index of the last snapshot restore. */
interface ReportTime {
  readonly stamp: Stamp;
  readonly restoredIndex: number;
}

/** A queued write that still accepts reports. */
interface ReportBatch {
  readonly reports: AllocReport[];
  readonly nodes: Set<string>;
  rows: number;
  /** The write's index and the rejected reports. */
  readonly written: Promise<{
    readonly index: number;
    readonly rejected: ReadonlyMap<AllocReport, AppError>;
  }>;
}

/** Combines the allocation status reports of many clients into few writes. */
export class ReportQueue {
  readonly #context: Pick<CoreContext, 'store' | 'writes' | 'clock' | 'random'>;
  #open: ReportBatch | undefined;

  constructor(context: Pick<CoreContext, 'store' | 'writes' | 'clock' | 'random'>) {
    this.#context = context;
  }

  /** Resolves with the index of the write once it is durable. */
  async take({ nodeId, allocs }: AllocReport): Promise<number> {
    const { maxAllocs } = this.#context.writes;
    let index = await this.#takePart({ nodeId, allocs: allocs.slice(0, maxAllocs) });
    for (let from = maxAllocs; from < allocs.length; from += maxAllocs)
      index = await this.#takePart({ nodeId, allocs: allocs.slice(from, from + maxAllocs) });
    return index;
  }

  async #takePart(report: AllocReport): Promise<number> {
    try {
      return await writtenIndex(this.#groupFor(report), report);
    } catch (error) {
      if (!hasReason(error, 'write-too-large')) throw error;
      return await this.#takeSeparately(report);
    }
  }

  /** Writes each allocation on its own, so that one that is too large fails no other. */
  async #takeSeparately({ nodeId, allocs }: AllocReport): Promise<number> {
    const indexes = await Promise.all(
      allocs.map((alloc) => {
        const report = { nodeId, allocs: [alloc] };
        return writtenIndex(this.#begin([report]), report);
      }),
    );
    return Math.max(0, ...indexes);
  }

  #groupFor(report: AllocReport): ReportBatch {
    const open = this.#open;
    const most = Math.min(reportRowsMax, this.#context.writes.maxAllocs);
    // A node's second report goes in a later write, because it must see the result of the first.
    const joins = open && open.rows + report.allocs.length <= most && !open.nodes.has(report.nodeId);
    const group = joins ? open : this.#begin([]);
    this.#open = group;
    group.reports.push(report);
    group.nodes.add(report.nodeId);
    group.rows += report.allocs.length;
    return group;
  }

  #begin(reports: AllocReport[]): ReportBatch {
    const stamp = stampFor(this.#context);
    const seal = (): void => {
      if (this.#open === group) this.#open = undefined;
    };
    const write = this.#context.writes.write('update allocations', (tx) => {
      // Freeze the list of reports, so that the operation is repeatable if it is retried.
      seal();
      return applyAllocReports(tx, reports, {
        stamp: stamp(),
        restoredIndex: this.#context.store.restoredIndex,
      });
    });
    const written = write.then(({ index, result }) => ({ index, rejected: result })).finally(seal);
    const group: ReportBatch = { reports, nodes: new Set(), rows: 0, written };
    return group;
  }
}

async function writtenIndex(batch: ReportBatch, report: AllocReport): Promise<number> {
  const { index, rejected } = await batch.written;
  const rejection = rejected.get(report);
  if (rejection) throw rejection;
  return index;
}

/** State operation that applies clients' allocation reports and returns the rejected ones with their errors. */
export function applyAllocReports(
  tx: Tx,
  reports: readonly AllocReport[],
  { stamp, restoredIndex }: ReportTime,
): ReadonlyMap<AllocReport, AppError> {
  const rejected = new Map<AllocReport, AppError>();
  const taken: Taken[] = [];
  for (const report of reports) {
    const rejection = reportError(tx, report.nodeId);
    if (rejection) rejected.set(report, rejection);
    else taken.push(...ofItsNode(tx, report));
  }
  const evals = followUps(tx, taken, { stamp, restoredIndex });
  const awaited = awaitedByUpdates(
    tx,
    taken.map(({ stored }) => stored),
  );
  updateAllocsFromClient(tx, { allocs: taken.map(({ reported }) => reported), evals, nowNs: stamp.nowNs });
  continueUpdates(tx, awaited, stamp);
  const ids = taken.filter(hasEndedWhileLost).map(({ stored }) => stored.ID);
  if (ids.length > 0) stopAllocs(tx, { ids, description: stopReason.lost, nowNs: stamp.nowNs });
  return rejected;
}

/** Whether there was nothing left to resume. The allocation is then replaced as a lost one, whatever its reschedule policy. */
const hasEndedWhileLost = ({ stored, reported }: Taken): boolean =>
  stored.ClientStatus === 'unknown' && isClientTerminal(reported) && wasResumed(stored);

interface Taken {
  readonly reported: Allocation;
  readonly stored: Allocation;
}

/** Returns a report's updates, ignoring allocations that belong to another node. */
function ofItsNode(state: StateReader, { nodeId, allocs }: AllocReport): Taken[] {
  const taken: Taken[] = [];
  for (const reported of allocs) {
    const stored = state.alloc(reported.ID);
    if (stored?.NodeID === nodeId) taken.push({ reported, stored });
  }
  return taken;
}

function reportError(state: StateReader, nodeId: string): AppError | undefined {
  const node = state.node(nodeId);
  if (!node) return new AppError('not-found', `node ${nodeId} not found`, { status: 500 });
  // While the scheduler treats the node as unreachable, each report would be reverted and resent in a loop.
  if (node.Status !== 'down' && node.Status !== 'disconnected') return undefined;
  return new AppError(
    'conflict',
    `node ${nodeId} is not allowed to update allocs while in status ${node.Status}`,
    { status: 500 },
  );
}

/** Creates one evaluation for each job that needs scheduling after these reports. */
function followUps(
  state: StateReader,
  reports: readonly Taken[],
  { stamp, restoredIndex }: ReportTime,
): Evaluation[] {
  const byJob = new Map<string, Evaluation>();
  for (const { reported, stored } of reports) {
    const unblocks = mayEndSurge(stored, reported) || mayEndWait(state, { stored, reported });
    if (stored.ClientStatus !== 'unknown' && !isClientTerminal(reported) && !unblocks) continue;
    const job = state.job(stored.Namespace, stored.JobID);
    if (!job) continue;
    const key = `${job.Namespace}\u0000${job.ID}`;
    if (byJob.has(key)) continue;
    const triggeredBy =
      triggerOf(state, { job, stored, status: reported.ClientStatus, restoredIndex }) ??
      (unblocks ? 'alloc-healthy' : undefined);
    if (triggeredBy) byJob.set(key, jobEvaluation(job, { triggeredBy }, stamp));
  }
  return [...byJob.values()];
}

/** Whether a report may let the scheduler stop the allocation that this one replaces: it is now healthy and running. */
function mayEndSurge(stored: Allocation, reported: Allocation): boolean {
  if (
    reported.ClientStatus !== 'running' ||
    !(reported.DeploymentStatus?.Healthy ?? stored.DeploymentStatus?.Healthy)
  )
    return false;
  if (stored.ClientStatus === 'running' && stored.DeploymentStatus?.Healthy) return false;
  return groupSurge(findTaskGroup(stored.Job, stored.TaskGroup)) > 0;
}

/** Whether a report says that an allocation has started or ended, which another group of its job may be waiting for. */
function mayEndWait(state: StateReader, { stored, reported }: Taken): boolean {
  if (!stored.Job?.Release || isClientTerminal(stored) || stored.ClientStatus === reported.ClientStatus)
    return false;
  // The plan that records a wait for this run may not be committed yet.
  if (isClientTerminal(reported) && mayFinish(findTaskGroup(stored.Job, stored.TaskGroup))) return true;
  const deployment = state.latestDeployment(stored.Namespace, stored.JobID);
  return deployment?.Waiting ? !isTerminalDeployment(deployment) : false;
}

function triggerOf(
  state: StateReader,
  report: {
    readonly job: Job;
    readonly stored: Allocation;
    readonly status: string;
    readonly restoredIndex: number;
  },
): string | undefined {
  const { job, stored, status, restoredIndex } = report;
  if (stored.ClientStatus === 'unknown') return status === 'unknown' ? undefined : 'reconnect';
  if (isClientTerminal(stored)) return undefined;
  if (isClientTerminal({ ClientStatus: status }) && stopsBeforeDependencies(job, stored)) return 'alloc-stop';
  if (status === 'failed') return maybeRescheduled(job, stored) ? 'alloc-failure' : undefined;
  // The client stopped it after a long disconnect (disconnect.stop_on_client_after), then reconnected before the
  // servers marked the node down. Nothing else would trigger a replacement.
  const shouldRun = job.Type === 'service' && !job.Stop && stored.DesiredStatus === 'run';
  if (status === 'complete' && shouldRun && stopsWhenDisconnected(job, stored)) return 'alloc-failure';
  // The client saw the stop before it was taken back, for example from a server of an earlier version.
  if (status === 'complete' && wasResumed(stored)) return 'alloc-failure';
  // It may have been stopped after the restored snapshot was taken. Its replacement is newer, so this can't loop.
  const isRestored = stored.CreateIndex < restoredIndex && stored.DesiredStatus === 'run' && !job.Stop;
  if (status === 'complete' && isRestored && ['service', 'system'].includes(job.Type)) return 'alloc-failure';
  // A system allocation that a user stopped starts again on its node once the old one is gone.
  const moved = stored.DesiredTransition.Migrate === true && isClientTerminal({ ClientStatus: status });
  const stays = moved && isSystemLike(job.Type) && !state.node(stored.NodeID)?.DrainStrategy;
  return stays ? 'alloc-stop' : undefined;
}

function stopsWhenDisconnected(job: Job, stored: Allocation): boolean {
  const group = findTaskGroup(stored.Job ?? job, stored.TaskGroup);
  return Boolean(group?.Disconnect?.StopOnClientAfter ?? group?.StopAfterClientDisconnect);
}

/** Whether a failed allocation needs an evaluation. It is useless without a policy, and would loop for system jobs. */
function maybeRescheduled(job: Job, stored: Allocation): boolean {
  if (stored.DesiredStatus !== 'run' || isSystemLike(job.Type)) return false;
  const policy = findTaskGroup(stored.Job ?? job, stored.TaskGroup)?.ReschedulePolicy;
  return policy ? policy.Unlimited || policy.Attempts > 0 : false;
}
