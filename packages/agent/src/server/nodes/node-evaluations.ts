// SPDX-License-Identifier: MPL-2.0
// Decides which jobs to evaluate when a node changes.

import { type Allocation, type Evaluation, hasCondition, type Job, type Node } from '@serai/api';
import { allocVolumeUses, equalObjects, isSystemLike, isTerminal, stopsBeforeDependencies } from '#model';
import { jobTargetsNode } from '#scheduler';
import type { StateReader } from '#state';
import type { Stamp } from '../core/stamp.ts';
import { newEvaluation } from '../evals/evaluations.ts';

/**
 * Creates an evaluation for each job with allocations on the node, and for each active system job that targets it. With
 * `isRemoved`, also for each blocked job that may be waiting for its volumes there.
 */
export function nodeEvaluations(
  state: StateReader,
  node: Node,
  stamp: Stamp,
  { isRemoved = false } = {},
): Evaluation[] {
  const jobs = new Map<string, Pick<Job, 'Namespace' | 'ID' | 'Priority' | 'Type'>>();
  for (const alloc of state.allocsByNode(node.ID)) {
    const isAwaited = stopsBeforeDependencies(state.job(alloc.Namespace, alloc.JobID), alloc);
    if (isTerminal(alloc) && !isAwaited && !(isRemoved && mayAwaitVolume(state, alloc))) continue;
    const key = `${alloc.Namespace}\u0000${alloc.JobID}`;
    if (jobs.has(key)) continue;
    // The job may be purged; then its allocations still have to be stopped.
    const job = state.job(alloc.Namespace, alloc.JobID) ?? alloc.Job;
    if (job) jobs.set(key, job);
  }
  for (const job of state.jobs()) {
    if (isSystemLike(job.Type) && !job.Stop && jobTargetsNode(job, node))
      jobs.set(`${job.Namespace}\u0000${job.ID}`, job);
  }
  return [...jobs.values()].map((job) =>
    newEvaluation(
      {
        Namespace: job.Namespace,
        Priority: job.Priority,
        Type: job.Type,
        TriggeredBy: 'node-update',
        JobID: job.ID,
        NodeID: node.ID,
        NodeModifyIndex: state.index,
      },
      stamp,
    ),
  );
}

const mayAwaitVolume = (state: StateReader, alloc: Allocation): boolean =>
  allocVolumeUses(alloc).length > 0 &&
  state.evalsByJob(alloc.Namespace, alloc.JobID).some(({ Status }) => Status === 'blocked');

/** Whether a node's status transition changes its capacity or reachability, so that jobs must be evaluated. */
export function transitionNeedsEvaluation(before: string | undefined, after: string): boolean {
  if (before === after) return false;
  if (after === 'down' || after === 'disconnected' || after === 'ready') return true;
  // The node has reconnected, and may still be running allocations that are marked lost or unknown.
  return after === 'initializing' && (before === 'down' || before === 'disconnected');
}

/** Whether a node update changes its class, resources, health or CSI plugin health, and so which jobs fit on it. */
export function changesPlacement(before: Node, after: Node): boolean {
  return (
    before.ComputedClass !== after.ComputedClass ||
    hasCondition(before, 'failure') !== hasCondition(after, 'failure') ||
    pluginHealth(before) !== pluginHealth(after) ||
    !equalObjects(before.NodeResources, after.NodeResources) ||
    !equalObjects(before.ReservedResources, after.ReservedResources)
  );
}

/** Lists the healthy CSI plugins. */
function pluginHealth({ CSINodePlugins, CSIControllerPlugins }: Node): string {
  const healthy = (plugins: Node['CSINodePlugins']): string[] =>
    Object.entries(plugins ?? {}).flatMap(([id, { Healthy }]) => (Healthy ? [id] : []));
  return JSON.stringify([healthy(CSINodePlugins), healthy(CSIControllerPlugins)]);
}

/** Whether a node is ready, eligible and not draining. */
export function acceptsAllocs(node: Node): boolean {
  return node.Status === 'ready' && node.SchedulingEligibility === 'eligible' && node.DrainStrategy === null;
}

/** Returns the status for a node that missed its heartbeat: `disconnected` if an allocation may still reconnect. */
export function statusAfterMissedHeartbeat(
  state: StateReader,
  node: Node,
  nowMs: number,
): 'down' | 'disconnected' {
  const waits = state.allocsByNode(node.ID).some((alloc) => mayReturn(alloc, nowMs));
  return waits ? 'disconnected' : 'down';
}

function mayReturn(alloc: Allocation, nowMs: number): boolean {
  if (alloc.DesiredStatus !== 'run') return false;
  const group = alloc.Job?.TaskGroups?.find((candidate) => candidate.Name === alloc.TaskGroup);
  const lostAfterMs = (group?.Disconnect?.LostAfter || group?.MaxClientDisconnect || 0) / 1e6;
  if (lostAfterMs <= 0) return false;
  if (alloc.ClientStatus === 'running') return true;
  if (alloc.ClientStatus !== 'unknown') return false;
  const since = alloc.AllocStates?.findLast((state) => state.Value === 'unknown')?.Time;
  return since !== undefined && nowMs < Date.parse(since) + lostAfterMs;
}
