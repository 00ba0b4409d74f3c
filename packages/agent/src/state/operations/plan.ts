// SPDX-License-Identifier: MPL-2.0
// Applies the accepted part of a plan in one commit: stops, preemptions, placements, the deployment and follow-up
// evaluations.

import type { Allocation, Deployment, Evaluation, Job } from '@serai/api';
import { desiredStatus, isClientTerminal, isTerminal, type PlanResult } from '#model';
import type { Tx } from '../tx.ts';
import { AllocWriter } from './alloc/alloc-writer.ts';
import { withAwaitedDumps } from './backup.ts';
import { writeDeploymentStatus } from './deployment.ts';
import { upsertDeployment } from './deployment-row.ts';
import { upsertEvals } from './evaluation.ts';
import { storedVersion } from './job/job-version.ts';
import { updateNetworkAliases } from './network.ts';
import { reserveCsiVolumes } from './volumes/csi-volume.ts';
import { claimVolumes, recordCreatedVolumes } from './volumes/host-volume.ts';

/**
 * The arguments of the state write that applies a scheduler plan: the part that the leader accepted, with its job and
 * evaluations.
 */
export interface PlanResultInput {
  readonly result: Pick<
    PlanResult,
    'nodeUpdate' | 'nodeAllocation' | 'nodePreemptions' | 'deployment' | 'deploymentUpdates'
  >;
  /** for placements that carry no job */
  readonly job: Job | null;
  readonly evalId: string;
  /** follow-ups, and evaluations of jobs that lost allocations to preemption */
  readonly evals?: readonly Evaluation[];
  readonly nowNs: number;
}

/** Stores a plan's deployment changes, stops, preemptions, placements and follow-up evaluations. */
export function upsertPlanResults(tx: Tx, input: PlanResultInput): void {
  const { result, nowNs } = input;
  if (result.deployment) upsertDeployment(tx, withStoredCounts(tx, result.deployment));
  for (const update of result.deploymentUpdates) writeDeploymentStatus(tx, update);
  const writer = new AllocWriter(tx, nowNs);
  for (const stopped of flat(result.nodeUpdate)) stopOne(tx, writer, stopped);
  for (const evicted of flat(result.nodePreemptions)) preemptOne(tx, writer, evicted);
  const versionOf = lastVersion(tx);
  for (const placed of flat(result.nodeAllocation))
    placeOne(tx, writer, { placed, job: input.job, versionOf });
  writer.finish();
  touchEval(tx, input.evalId);
  if (input.evals) upsertEvals(tx, input.evals);
}

function* flat(byNode: ReadonlyMap<string, readonly Allocation[]>): Generator<Allocation> {
  for (const allocs of byNode.values()) yield* allocs;
}

/** The server owns the `lost` and `unknown` statuses. Any other comes from the client and is newer than the plan. */
function serverStatus(existing: Allocation, planned: Allocation): Partial<Allocation> {
  const byServer = planned.ClientStatus === 'lost' || planned.ClientStatus === 'unknown';
  if (!byServer || isClientTerminal(existing)) {
    return { ClientStatus: existing.ClientStatus, ClientDescription: existing.ClientDescription };
  }
  return {
    ClientStatus: planned.ClientStatus,
    ClientDescription: planned.ClientDescription,
    AllocStates: planned.AllocStates ?? existing.AllocStates,
  };
}

function stopOne(tx: Tx, writer: AllocWriter, planned: Allocation): void {
  const existing = tx.alloc(planned.ID);
  if (!existing) return;
  const after: Allocation = {
    ...existing,
    ...serverStatus(existing, planned),
    DesiredStatus: planned.DesiredStatus,
    DesiredDescription: planned.DesiredDescription,
    FollowupEvalID: planned.FollowupEvalID,
    RescheduleTracker: planned.RescheduleTracker ?? existing.RescheduleTracker,
  };
  writer.put(existing, after, { byServer: true });
}

function preemptOne(tx: Tx, writer: AllocWriter, planned: Allocation): void {
  const existing = tx.alloc(planned.ID);
  // Leave an allocation alone if it has become terminal since the scheduler's snapshot.
  if (!existing || isTerminal(existing)) return;
  const after: Allocation = {
    ...existing,
    DesiredStatus: desiredStatus.evict,
    DesiredDescription: `Preempted by alloc ID ${planned.PreemptedByAllocation}`,
    PreemptedByAllocation: planned.PreemptedByAllocation,
  };
  writer.put(existing, after, { byServer: true });
}

/** The stored version of a job. A plan names the same one a thousand times. */
function lastVersion(tx: Tx): (job: Job) => Job {
  let last: { readonly of: Job; readonly stored: Job } | undefined;
  return (job) => {
    if (last?.of !== job) last = { of: job, stored: storedVersion(tx, job) };
    return last.stored;
  };
}

function placeOne(
  tx: Tx,
  writer: AllocWriter,
  placement: {
    readonly placed: Allocation;
    readonly job: Job | null;
    readonly versionOf: (job: Job) => Job;
  },
): void {
  const { placed } = placement;
  const existing = tx.alloc(placed.ID);
  const job = placed.Job ?? placement.job ?? existing?.Job ?? null;
  const stored = job && placement.versionOf(job);
  const linked = stored === placed.Job ? placed : { ...placed, Job: stored };
  if (existing) {
    writer.put(existing, withAwaitedDumps(tx, keepClientFields(existing, linked)), { byServer: true });
    updateNetworkAliases(tx, linked);
    return;
  }
  writer.put(undefined, withAwaitedDumps(tx, linked), { byServer: true });
  recordCreatedVolumes(tx, linked);
  claimVolumes(tx, linked);
  reserveCsiVolumes(tx, linked);
  linkPrevious(tx, placed);
}

/** In-place update: the client may have reported since the scheduler looked. */
function keepClientFields(existing: Allocation, planned: Allocation): Allocation {
  const sameDeployment = planned.DeploymentID === existing.DeploymentID;
  return {
    ...planned,
    ...serverStatus(existing, planned),
    DesiredTransition: existing.DesiredTransition,
    TaskStates: existing.TaskStates,
    NetworkStatus: existing.NetworkStatus,
    DeploymentStatus: sameDeployment ? existing.DeploymentStatus : planned.DeploymentStatus,
    NextAllocation: existing.NextAllocation === '' ? planned.NextAllocation : existing.NextAllocation,
  };
}

function linkPrevious(tx: Tx, placed: Allocation): void {
  const previous = placed.PreviousAllocation === '' ? undefined : tx.alloc(placed.PreviousAllocation);
  if (previous) tx.put('allocs', { ...previous, NextAllocation: placed.ID, ModifyIndex: tx.index });
}

/** So that a worker that waits for its plan sees the evaluation at least at the plan's index. */
function touchEval(tx: Tx, evalId: string): void {
  const evaluation = tx.evaluation(evalId);
  if (evaluation) tx.put('evals', { ...evaluation, ModifyIndex: tx.index });
}

/** A planned deployment has the counts and deadlines of the scheduler's snapshot, which clients' reports may have changed since. */
function withStoredCounts(tx: Tx, planned: Deployment): Deployment {
  const stored = new Map(Object.entries(tx.deployment(planned.ID)?.TaskGroups ?? {}));
  if (stored.size === 0) return planned;
  const groups = Object.entries(planned.TaskGroups ?? {}).map(([name, group]) => {
    const { PlacedAllocs, HealthyAllocs, UnhealthyAllocs, RequireProgressBy } = stored.get(name) ?? group;
    return [name, { ...group, PlacedAllocs, HealthyAllocs, UnhealthyAllocs, RequireProgressBy }] as const;
  });
  return { ...planned, TaskGroups: Object.fromEntries(groups) };
}
