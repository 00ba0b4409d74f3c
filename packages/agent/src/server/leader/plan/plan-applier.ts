// SPDX-License-Identifier: MPL-2.0
// The plan applier. Plans are made on a snapshot, so each is checked again inside the write loop, on the newest rows.
// What still fits is committed, and the scheduler gets a refresh index for the rest.

import type { Allocation, Deployment, Evaluation } from '@serai/api';
import {
  addQuotaUsage,
  allocQuotaUsage,
  findTaskGroup,
  isNoOpPlan,
  isTerminal,
  isTerminalEval,
  noQuotaUsage,
  type Plan,
  type PlanResult,
  quotaExhausted,
  quotaLimitOf,
} from '#model';
import { acceptedPart, evaluateNodePlan, hasUpdateStrategy, stopReason } from '#scheduler';
import { isNodeAlive, isTerminalDeployment, type StateReader, type Tx, upsertPlanResults } from '#state';
import type { CoreContext } from '../../core/context.ts';
import { type Stamp, stampFor } from '../../core/stamp.ts';
import { jobEvaluation } from '../../evals/evaluations.ts';
import { splitPlan } from './plan-slices.ts';
import { volumesAreFree } from './volume-check.ts';

type ByNode = ReadonlyMap<string, readonly Allocation[]>;

/** The part of a scheduler's plan that the leader accepted, before its commit index is known. */
export interface AppliedPlan extends Omit<PlanResult, 'refreshIndex' | 'allocIndex'> {
  /** Whether something was rejected, so that the scheduler must refresh its state. */
  readonly refresh: boolean;
}

/** Applies a scheduler's plan and resolves once the accepted part is durable. */
export async function submitPlan(context: CoreContext, plan: Plan): Promise<PlanResult> {
  const { clock, metrics, log, writes } = context;
  const startMs = clock.monotonicMs();
  const stamp = stampFor(context);
  const slices = splitPlan(plan, writes.maxAllocs);
  const { region } = context.options;
  const bulk = slices.length > 1;
  // Queue all slices together, so that no other large plan is interleaved.
  const written = await Promise.all(
    slices.map((slice, at) =>
      writes.write(
        'apply plan',
        (tx) => applyPlan(tx, slice, { stamp: stamp(), at, count: slices.length, region, whole: plan }),
        {
          bulk,
        },
      ),
    ),
  );
  const result = together(written.map((slice) => slice.result));
  const index = Math.max(...written.map((slice) => slice.index));
  metrics.sample('nomad.nomad.plan.submit', clock.monotonicMs() - startMs);
  if (result.refresh) {
    log.debug('plan partially rejected', { eval_id: plan.evalId, nodes: result.rejectedNodes.length });
    for (const node of result.rejectedNodes)
      metrics.incr('nomad.nomad.plan.node_rejected', 1, { node_id: node });
  }
  return { ...result, allocIndex: index, refreshIndex: result.refresh ? index : 0 };
}

/**
 * Which part is being applied of a large scheduler plan that was split into several writes, with the write's time and
 * UUID source.
 */
export interface SlicePosition {
  readonly stamp: Stamp;
  readonly at: number;
  readonly count: number;
  /** The server's region, which selects a quota's limit. */
  readonly region: string;
  /** The plan before it was split. */
  readonly whole: Plan;
}

/** The changes since the scheduler's snapshot after which none of its plan is applied, and it must plan again. */
const voidingChanges = [isStale, losesReturnedNode, continuesFailedDeployment, updatesNewlyHealthy];

/**
 * Checks a scheduler plan against the newest cluster state, and writes the part that still fits, within one
 * transaction.
 */
export function applyPlan(tx: Tx, plan: Plan, place: SlicePosition): AppliedPlan {
  const { stamp, at, count, region, whole } = place;
  const isVoid = at === 0 ? voidingChanges.some((applies) => applies(tx, whole)) : !wasBegun(tx, plan);
  const accepted = isVoid ? nothing([]) : checkPlan(tx, plan, region);
  const followups = followupsOf(plan, accepted).filter(({ ID }) => at === 0 || !tx.evaluation(ID));
  // The first of several slices is always written, since the others detect it by the evaluation's index.
  const isFirstOfMany = at === 0 && count > 1 && !isVoid;
  if (isFirstOfMany || !isNoOpPlan({ ...plan, ...accepted, followups })) {
    const evals = [...followups, ...preemptionEvals(tx, accepted, { plan, stamp })];
    const { nowNs } = stamp;
    upsertPlanResults(tx, { result: accepted, evalId: plan.evalId, job: plan.job, evals, nowNs });
  }
  return accepted;
}

/** Creates one evaluation for each job that lost allocations to preemption. */
function preemptionEvals(
  state: StateReader,
  accepted: AppliedPlan,
  { plan, stamp }: { readonly plan: Plan; readonly stamp: Stamp },
): Evaluation[] {
  const byJob = new Map<string, Evaluation>();
  for (const evicted of [...accepted.nodePreemptions.values()].flat()) {
    const existing = state.alloc(evicted.ID);
    if (!existing || isTerminal(existing)) continue;
    const key = `${existing.Namespace}\u0000${existing.JobID}`;
    const job = state.job(existing.Namespace, existing.JobID);
    if (!job || byJob.has(key)) continue;
    const evaluation = jobEvaluation(job, { triggeredBy: 'preemption' }, stamp);
    byJob.set(key, { ...evaluation, PreviousEval: plan.evalId });
  }
  return [...byJob.values()];
}

/**
 * Whether the job's allocations changed after the scheduler's snapshot. The broker gives a job to one worker at a time, but
 * a worker that timed out may still submit its plan.
 */
function isStale(state: StateReader, plan: Plan): boolean {
  const evaluation = state.evaluation(plan.evalId);
  // The evaluation was deleted, or predates a restore.
  if (!evaluation || isTerminalEval(evaluation)) return true;
  return state
    .allocOutlinesIncludingPurged(evaluation.Namespace, evaluation.JobID)
    .some((alloc) => alloc.AllocModifyIndex > plan.snapshotIndex);
}

/** Whether a plan gives up the allocations of a node that has returned since the scheduler's snapshot. */
function losesReturnedNode(state: StateReader, plan: Plan): boolean {
  return plan.nodeUpdate.entries().some(([nodeId, stopped]) => {
    const node = state.node(nodeId);
    if (!node || !isNodeAlive(node) || node.ModifyIndex <= plan.snapshotIndex) return false;
    return stopped.some(({ ClientStatus }) => ClientStatus === 'lost');
  });
}

/** Whether a plan places allocations for a deployment that has failed since the scheduler's snapshot. */
function continuesFailedDeployment(state: StateReader, plan: Plan): boolean {
  const deployment = plan.job && state.deploymentsIncludingPurged(plan.job.Namespace, plan.job.ID)[0];
  if (deployment?.Status !== 'failed' || deployment.ModifyIndex <= plan.snapshotIndex) return false;
  return each(plan.nodeAllocation).some(({ DeploymentID }) => DeploymentID === deployment.ID);
}

/**
 * Whether a service's rolling update stops an allocation that has become healthy since the snapshot, and that the group
 * may now need. Other updates don't count serving instances, so planning again would stop the same allocations.
 */
function updatesNewlyHealthy(state: StateReader, plan: Plan): boolean {
  if (plan.job?.Type !== 'service') return false;
  return each(plan.nodeUpdate).some(({ ID, TaskGroup, DesiredDescription, DeploymentStatus }) => {
    if (DesiredDescription !== stopReason.updating || DeploymentStatus?.Healthy) return false;
    const group = findTaskGroup(plan.job, TaskGroup);
    return group && hasUpdateStrategy(group) && state.alloc(ID)?.DeploymentStatus?.Healthy;
  });
}

/** Whether an allocation that the plan updates in place has changed since, which the update would undo. */
function updatesChanged(state: StateReader, plan: Plan, nodeId: string): boolean {
  return (plan.nodeAllocation.get(nodeId) ?? []).some(
    ({ ID, CreateIndex }) => CreateIndex > 0 && (state.alloc(ID)?.AllocModifyIndex ?? 0) > plan.snapshotIndex,
  );
}

/** Whether a plan's first slice was committed, which gave its evaluation a newer index than the scheduler saw. */
function wasBegun(state: StateReader, plan: Plan): boolean {
  const evaluation = state.evaluation(plan.evalId);
  return (
    evaluation !== undefined && !isTerminalEval(evaluation) && evaluation.ModifyIndex > plan.snapshotIndex
  );
}

/** Merges the accepted parts of all slices of a plan. */
function together(slices: readonly AppliedPlan[]): AppliedPlan {
  const [first] = slices;
  if (first && slices.length === 1) return first;
  const merged = (maps: readonly ByNode[]): ByNode => new Map(maps.flatMap((map) => [...map]));
  return {
    nodeUpdate: merged(slices.map((slice) => slice.nodeUpdate)),
    nodeAllocation: merged(slices.map((slice) => slice.nodeAllocation)),
    nodePreemptions: merged(slices.map((slice) => slice.nodePreemptions)),
    deployment: first?.deployment ?? null,
    deploymentUpdates: first?.deploymentUpdates ?? [],
    rejectedNodes: slices.flatMap((slice) => slice.rejectedNodes),
    refresh: slices.some((slice) => slice.refresh),
  };
}

function checkPlan(state: StateReader, plan: Plan, region: string): AppliedPlan {
  // Another job used the quota in the meantime.
  if (!fitsQuota(state, plan, region)) return nothing([...plan.nodeAllocation.keys()]);
  const part = acceptedPart(
    plan,
    (changes, nodeId) =>
      !updatesChanged(state, plan, nodeId) &&
      evaluateNodePlan(state, changes, nodeId).fits &&
      volumesAreFree(state, changes, { nodeId, job: plan.job }),
  );
  if (part.rejectedNodes.length > 0 && plan.allAtOnce) return nothing(part.rejectedNodes);
  return {
    ...part,
    deployment: plan.deployment && withNewestCounts(state, plan.deployment),
    // Don't update a deployment that has since finished, such as by its deadline or a user's request.
    deploymentUpdates: plan.deploymentUpdates.filter(({ DeploymentID: id }) => isOpen(state, id)),
    refresh: part.rejectedNodes.length > 0,
  };
}

function isOpen(state: StateReader, deploymentId: string): boolean {
  const deployment = state.deployment(deploymentId);
  return deployment !== undefined && !isTerminalDeployment(deployment);
}

/** Merges a planned deployment with the stored one. A plan may add groups and change their size, but must not overwrite newer counts. */
function withNewestCounts(state: StateReader, planned: Deployment): Deployment | null {
  const stored = state.deployment(planned.ID);
  if (!stored) return planned;
  if (isTerminalDeployment(stored)) return null;
  const groups = new Map(Object.entries(stored.TaskGroups ?? {}));
  for (const [name, state] of Object.entries(planned.TaskGroups ?? {}))
    groups.set(name, { ...(groups.get(name) ?? state), DesiredTotal: state.DesiredTotal });
  const { Waiting: before, ...rest } = stored;
  const hasWaited = Boolean(before) && stored.Status === planned.Status;
  return {
    ...rest,
    TaskGroups: Object.fromEntries(groups),
    ...(planned.Waiting && { Waiting: planned.Waiting }),
    ...(hasWaited && { StatusDescription: planned.StatusDescription }),
  };
}

function nothing(rejectedNodes: readonly string[]): AppliedPlan {
  const none: ByNode = new Map();
  return {
    nodeUpdate: none,
    nodeAllocation: none,
    nodePreemptions: none,
    deployment: null,
    deploymentUpdates: [],
    rejectedNodes,
    refresh: true,
  };
}

/** Returns a plan's follow-up evaluations, without those whose allocations were rejected. */
function followupsOf(plan: Plan, accepted: AppliedPlan): Plan['followups'] {
  if (!accepted.refresh) return plan.followups;
  const named = new Set<string>();
  for (const allocs of [...accepted.nodeAllocation.values(), ...accepted.nodeUpdate.values()]) {
    for (const alloc of allocs) named.add(alloc.FollowupEvalID);
  }
  return plan.followups.filter((evaluation) => named.has(evaluation.ID));
}

/** Whether a scheduler plan's new allocations fit in its namespace's quota for this region. */
function fitsQuota(state: StateReader, plan: Plan, region: string): boolean {
  const namespace = plan.job?.Namespace;
  const quota = namespace === undefined ? undefined : state.quotaOf(namespace);
  const limit = quota && quotaLimitOf(quota.spec, region);
  if (!quota || !limit) return true;
  let change = noQuotaUsage;
  for (const alloc of each(plan.nodeAllocation))
    if (!state.alloc(alloc.ID)) change = addQuotaUsage(change, allocQuotaUsage(alloc));
  // Ignoring evictions in other namespaces only makes this check stricter.
  for (const { ID } of [...each(plan.nodeUpdate), ...each(plan.nodePreemptions)]) {
    const existing = state.alloc(ID);
    if (existing && existing.Namespace === namespace)
      change = addQuotaUsage(change, allocQuotaUsage(existing), -1);
  }
  return quotaExhausted(limit, quota.use, change).length === 0;
}

function* each(byNode: ReadonlyMap<string, readonly Allocation[]>): Generator<Allocation> {
  for (const allocs of byNode.values()) yield* allocs;
}
