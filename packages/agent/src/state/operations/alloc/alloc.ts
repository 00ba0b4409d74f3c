// SPDX-License-Identifier: MPL-2.0
// State operations for allocations: client updates, operator requests and garbage collection.

import { isDeepStrictEqual } from 'node:util';
import type { Allocation, AllocDeploymentStatus, DesiredTransition, Evaluation } from '@serai/api';
import { AppError } from '#base';
import { clientStatus, desiredStatus, isClientTerminal } from '#model';
import type { Tx } from '../../tx.ts';
import { upsertEvals } from '../evaluation.ts';
import { recordAllocExposure } from '../exposure.ts';
import { TouchedJobs } from '../job/job-status.ts';
import { pruneSubmissions, pruneVersions } from '../job/job-version.ts';
import { deleteServicesOfAlloc } from '../service.ts';
import { withRestartReport } from './alloc-restart.ts';
import { AllocWriter } from './alloc-writer.ts';

/** Allocation status updates reported by clients. */
interface ClientUpdate {
  /** Only the fields that the client owns are used. */
  readonly allocs: readonly Allocation[];
  /** Evaluations to create in the same commit. */
  readonly evals?: readonly Evaluation[];
  readonly nowNs: number;
}

/** Applies the allocation statuses that a client reported, skipping unknown allocations. Returns the changed rows. */
export function updateAllocsFromClient(tx: Tx, update: ClientUpdate): Allocation[] {
  const writer = new AllocWriter(tx, update.nowNs);
  const written: Allocation[] = [];
  let notedNode = '';
  for (const reported of update.allocs) {
    const existing = tx.alloc(reported.ID);
    if (!existing || isLate(existing, reported)) continue;
    const row = merged(tx, existing, reported);
    // A restarted client reports everything again, so skip what is unchanged.
    const byServer = row.DesiredTransition !== existing.DesiredTransition;
    if (byServer || !matchesReport(existing, row)) written.push(writer.put(existing, row, { byServer }));
    if (existing.NodeID !== notedNode) noteNodeIsBack(tx, existing.NodeID);
    notedNode = existing.NodeID;
  }
  writer.finish();
  if (update.evals) upsertEvals(tx, update.evals);
  return written;
}

/** Whether a report arrived out of order and would revive a terminal allocation. */
function isLate(existing: Allocation, reported: Allocation): boolean {
  const { ClientStatus: status } = existing;
  const ended = status === clientStatus.complete || status === clientStatus.failed;
  return ended && !isClientTerminal(reported);
}

function merged(tx: Tx, existing: Allocation, reported: Allocation): Allocation {
  return {
    ...existing,
    ClientStatus: reported.ClientStatus,
    ClientDescription: reported.ClientDescription,
    DesiredTransition: withRestartReport(existing, reported.DesiredTransition.Restart),
    TaskStates: reported.TaskStates,
    AllocStates: reported.AllocStates ?? existing.AllocStates,
    NetworkStatus: reported.NetworkStatus,
    DeploymentStatus: mergedHealth(tx, existing.DeploymentStatus, reported.DeploymentStatus),
  };
}

/** Whether the stored allocation already matches everything that a client reported. */
function matchesReport(existing: Allocation, reported: Allocation): boolean {
  return (
    existing.ClientStatus === reported.ClientStatus &&
    existing.ClientDescription === reported.ClientDescription &&
    existing.DeploymentStatus === reported.DeploymentStatus &&
    isDeepStrictEqual(existing.TaskStates, reported.TaskStates) &&
    isDeepStrictEqual(existing.AllocStates, reported.AllocStates) &&
    isDeepStrictEqual(existing.NetworkStatus, reported.NetworkStatus)
  );
}

/** Of the deployment status the client may set health and its time, nothing else. */
function mergedHealth(
  tx: Tx,
  existing: AllocDeploymentStatus | null,
  reported: AllocDeploymentStatus | null,
): AllocDeploymentStatus | null {
  if (!reported) return existing;
  if (!existing) return { ...reported, ModifyIndex: tx.index };
  if (reported.Healthy === null || reported.Healthy === existing.Healthy) return existing;
  return { ...existing, Healthy: reported.Healthy, Timestamp: reported.Timestamp, ModifyIndex: tx.index };
}

/** A node that missed heartbeats is ready again only once it has reported its allocations. */
function noteNodeIsBack(tx: Tx, nodeId: string): void {
  const node = tx.node(nodeId);
  if (!node || node.LastMissedHeartbeatIndex <= node.LastAllocUpdateIndex) return;
  tx.put('nodes', { ...node, LastAllocUpdateIndex: tx.index, ModifyIndex: tx.index });
}

/** New desired transitions for allocations, with evaluations for the same commit. */
interface TransitionUpdate {
  /** By allocation ID. Null fields are left unchanged. A transition that sets `Migrate` also replaces its options. */
  readonly transitions: ReadonlyMap<string, DesiredTransition>;
  readonly evals?: readonly Evaluation[];
  readonly nowNs: number;
}

/** Sets the desired transition of allocations, which tells the scheduler to stop, migrate or reschedule them. */
export function updateAllocDesiredTransition(tx: Tx, update: TransitionUpdate): void {
  const writer = new AllocWriter(tx, update.nowNs);
  for (const [id, transition] of update.transitions) {
    const existing = tx.alloc(id);
    if (!existing) continue;
    const { DesiredTransition: before } = existing;
    const Restart = transition.Restart ?? before.Restart;
    const { Surge, MoveTo, UseCurrentVersion } = transition.Migrate === null ? before : transition;
    const after: DesiredTransition = {
      Migrate: transition.Migrate ?? before.Migrate,
      Reschedule: transition.Reschedule ?? before.Reschedule,
      ForceReschedule: transition.ForceReschedule ?? before.ForceReschedule,
      NoShutdownDelay: transition.NoShutdownDelay ?? before.NoShutdownDelay,
      ...(Surge && { Surge }),
      ...(MoveTo && { MoveTo }),
      ...(UseCurrentVersion && { UseCurrentVersion }),
      ...(Restart && { Restart }),
      ...(before.AwaitsDump && { AwaitsDump: before.AwaitsDump }),
    };
    writer.put(existing, { ...existing, DesiredTransition: after }, { byServer: true });
  }
  writer.finish();
  if (update.evals) upsertEvals(tx, update.evals);
}

/** The allocations to stop, with evaluations for the same commit. */
interface StopAllocs {
  readonly ids: readonly string[];
  /** The reason shown to users. */
  readonly description: string;
  readonly evals?: readonly Evaluation[];
  readonly nowNs: number;
}

/** Sets the desired status of allocations to `stop`. Those that are already stopping are unchanged. */
export function stopAllocs(tx: Tx, stop: StopAllocs): void {
  const writer = new AllocWriter(tx, stop.nowNs);
  for (const id of stop.ids) {
    const existing = tx.alloc(id);
    if (!existing) throw new AppError('not-found', `allocation "${id}" not found`);
    if (existing.DesiredStatus !== desiredStatus.run) continue;
    const after = { ...existing, DesiredStatus: desiredStatus.stop, DesiredDescription: stop.description };
    writer.put(existing, after, { byServer: true });
  }
  writer.finish();
  if (stop.evals) upsertEvals(tx, stop.evals);
}

/** Takes back the stop of a lost allocation. Its status is unknown until its node reports it. */
export function resumeAlloc(tx: Tx, lost: Allocation, nowNs: number): void {
  const writer = new AllocWriter(tx, nowNs);
  const resumed: Allocation = {
    ...lost,
    DesiredStatus: desiredStatus.run,
    DesiredDescription: '',
    NextAllocation: '',
    ClientStatus: clientStatus.unknown,
    ClientDescription: 'alloc continues since its node is back',
  };
  writer.put(lost, resumed, { byServer: true });
  writer.finish();
}

/**
 * Deletes allocations for garbage collection, along with job versions that are no longer referenced. Job summary counts
 * are unchanged. `trackedVersions` is `job_tracked_versions`.
 */
export function deleteAllocs(tx: Tx, ids: readonly string[], trackedVersions?: number): void {
  const touched = new TouchedJobs(tx);
  const allocs = [...new Set(ids)].flatMap((id) => tx.alloc(id) ?? []);
  recordAllocExposure(tx, allocs);
  for (const alloc of allocs) {
    tx.delete('allocs', alloc.ID);
    deleteServicesOfAlloc(tx, alloc.ID);
    touched.add(alloc);
  }
  for (const { namespace, id } of touched.jobs()) {
    pruneVersions(tx, namespace, id, trackedVersions);
    pruneSubmissions(tx, namespace, id);
  }
  touched.apply({ collected: true });
}
