// SPDX-License-Identifier: MPL-2.0
// A lost allocation continues when its node returns, unless its replacement is serving or has a newer version:
//
//   running ──(node down)──▶ stop, lost ──(node back)──▶ run, unknown ──(the node's report)──▶ running
//
// It is resumed in the commit that brings the node back, which voids any plan for its job that is under way. Until
// then, the node gets no new list of allocations, so it never sees the stop.

import type { Allocation, Job, Node, TaskGroup } from '@serai/api';
import {
  allocIndex,
  allocQuotaUsage,
  bootIdAttribute,
  clientStatus,
  findTaskGroup,
  isNomadNode,
  isRecreated,
  isTerminal,
  migrateTransition,
  quotaExhausted,
  quotaLimitOf,
  runsOnce,
  servingLevel,
  servingLevelOf,
  tasksUpdated,
  usesClusterNetwork,
} from '#model';
import { hostVolumeError, stopReason, volumeLocationRule } from '#scheduler';
import {
  isNodeAlive,
  resumeAlloc,
  type StateReader,
  stopAllocs,
  type Tx,
  updateAllocDesiredTransition,
} from '#state';
import type { Stamp } from '../core/stamp.ts';
import { nodeDescriptions } from './node-descriptions.ts';

/** Whether the loss of its node is the only reason why an allocation was stopped. */
const isOnlyLost = (alloc: Allocation): boolean =>
  alloc.ClientStatus === clientStatus.lost &&
  alloc.DesiredDescription === stopReason.lost &&
  !alloc.DesiredTransition.Migrate;

/** Whether a node was revoked or reset. */
export const isExpelled = ({ StatusDescription }: Node): boolean =>
  StatusDescription === nodeDescriptions.revoked || StatusDescription === nodeDescriptions.reset;

/** Whether an allocation was lost with its node, and would continue if that returned now. */
export function awaitsItsNode(state: StateReader, alloc: Allocation): boolean {
  if (!isOnlyLost(alloc) || !wasHealthy(alloc)) return false;
  const { Job: job, Name: name } = alloc;
  const node = state.node(alloc.NodeID);
  const group = findTaskGroup(job, alloc.TaskGroup);
  if (!node || !job || !group || !mayContinue(job, group) || !mayReturnTo(node, alloc)) return false;
  if (!isStillWanted(state, alloc, job)) return false;
  if (isReplaced(state, alloc, unreadyReplacements(state, alloc))) return false;
  if (usesClusterNetwork(group) && state.countByIndex('networkAddresses', 'alloc', alloc.ID) === 0)
    return false;
  const user = { job, group, name };
  // Nothing is placed on a node that is away, so its volumes have no new writer there.
  return !volumeLocationRule(state, user)?.(node) && !hostVolumeError(state, user, { node, others: [] });
}

/** Whether one of an allocation's tasks was running at its node's last report. */
export const hasRunningTask = ({ TaskStates }: Allocation): boolean =>
  Object.values(TaskStates ?? {}).some(({ State }) => State === 'running');

/** Whether a lost allocation may have tasks. A node that is cut off may start one without being able to report it. */
export function mayStillRun(state: Pick<StateReader, 'node'>, alloc: Allocation): boolean {
  if (alloc.ClientStatus !== clientStatus.lost) return false;
  const tasks = Object.values(alloc.TaskStates ?? {});
  const hasEnded = tasks.length > 0 && tasks.every(({ State }) => State === 'dead');
  return hasRunningTask(alloc) || (!hasEnded && state.node(alloc.NodeID)?.Status !== 'ready');
}

/** Whether a node is away, and an allocation would continue on it. */
export const isNodeAwaited = (state: StateReader, node: Node): boolean =>
  !isNodeAlive(node) && state.allocsByNode(node.ID).some((alloc) => awaitsItsNode(state, alloc));

/** Resumes the allocations that await a node. Call it in the transaction that brings the node back, before that. */
export function resumeLostAllocs(tx: Tx, node: Node, region: string, { nowNs }: Stamp): void {
  for (const alloc of [...tx.allocsByNode(node.ID)]) {
    if (!awaitsItsNode(tx, alloc)) continue;
    const replacements = unreadyReplacements(tx, alloc);
    // A replacement that stops frees as much quota as the allocation needs.
    if (replacements.every(isTerminal) && !fitsQuota(tx, alloc, region)) continue;
    stopAllocs(tx, { ids: replacements.map(({ ID }) => ID), description: stopReason.reconnected, nowNs });
    resumeAlloc(tx, alloc, nowNs);
  }
}

/** Makes sure that the lost ones among these allocations never continue, as `alloc stop` does. */
export function abandonLostAllocs(tx: Tx, allocs: readonly Allocation[], { nowNs }: Stamp): void {
  const transitions = new Map(allocs.filter(isOnlyLost).map(({ ID }) => [ID, migrateTransition]));
  updateAllocDesiredTransition(tx, { transitions, nowNs });
}

/** Abandons the lost allocations of a revoked or reset node, before its new registration clears that description. */
export function abandonIfExpelled(tx: Tx, node: Node, stamp: Stamp): void {
  if (isExpelled(node)) abandonLostAllocs(tx, tx.allocsByNode(node.ID), stamp);
}

/**
 * Abandons the lost allocations of a rebooted node whose replacements have started, since their tasks would start again
 * beside those. An agent that reports no boot ID may have rebooted.
 */
export function abandonIfRebooted(tx: Tx, known: Node, registered: Node, stamp: Stamp): void {
  const bootId = registered.Attributes?.[bootIdAttribute];
  if (bootId && bootId === known.Attributes?.[bootIdAttribute]) return;

  const hasStarted = (each: Allocation): boolean => !isTerminal(each) && hasRunningTask(each);
  const overtaken = tx
    .allocsByNode(known.ID)
    .filter((alloc) => isOnlyLost(alloc) && unreadyReplacements(tx, alloc).some(hasStarted));
  abandonLostAllocs(tx, overtaken, stamp);
}

const wasHealthy = ({ TaskStates, DeploymentStatus: status }: Allocation): boolean =>
  status?.Healthy !== false &&
  !status?.Canary &&
  Object.values(TaskStates ?? {}).some(({ State }) => State === 'running');

/** A group with a disconnect timeout has said when it is given up. CSI volumes are detached from a node that is down. */
function mayContinue(job: Job, group: TaskGroup): boolean {
  if ((job.Type !== 'service' && job.Type !== 'system') || runsOnce(group)) return false;
  if (group.Disconnect?.LostAfter || group.MaxClientDisconnect) return false;
  if (group.Disconnect?.StopOnClientAfter || group.StopAfterClientDisconnect) return false;
  return !Object.values(group.Volumes ?? {}).some(({ Type }) => Type === 'csi');
}

function mayReturnTo(node: Node, alloc: Allocation): boolean {
  if (isNodeAlive(node) || isExpelled(node) || isNomadNode(node) || node.DrainStrategy) return false;
  // Since the loss, the node has registered after its removal, or was back and has seen the stop.
  if (Math.max(node.CreateIndex, node.LastAllocUpdateIndex) > alloc.AllocModifyIndex) return false;
  // The drain of a node that is down completes at once, without marking what is lost.
  const lostMs = Date.parse(alloc.AllocStates?.at(-1)?.Time ?? '');
  return !(node.LastDrain?.Status === 'complete' && Date.parse(node.LastDrain.UpdatedAt) >= lostMs);
}

/** Whether every known version of its job since its own has had a place for an allocation. */
function isStillWanted(state: StateReader, alloc: Allocation, ran: Job): boolean {
  const job = state.jobOfAlloc(alloc);
  if (!job) return false;
  // A system job's deployment has finished without this node, and would have to run again.
  if (job.Type === 'system' && job.Version !== ran.Version) return false;
  const later = state.jobVersions(job.Namespace, job.ID).filter(({ Version }) => Version > ran.Version);
  return [job, ...later].every(
    (each) => !each.Stop && allocIndex(alloc.Name) < (findTaskGroup(each, alloc.TaskGroup)?.Count ?? 0),
  );
}

/** Returns the replacements of a lost allocation that give way to it: they run the same tasks, and have not served yet. */
function unreadyReplacements(state: StateReader, alloc: Allocation): Allocation[] {
  if (alloc.Job?.Type === 'system') return [];
  const hasSameTasks = ({ Job: job }: Allocation): boolean =>
    job !== null &&
    alloc.Job !== null &&
    !isRecreated(alloc, job) &&
    !tasksUpdated(job, alloc.Job, alloc.TaskGroup);
  const hasServed = (each: Allocation): boolean =>
    each.DeploymentStatus?.Healthy === true || servingLevelOf(state, each, null) >= servingLevel.unproven;
  return state
    .allocOutlinesIncludingPurged(alloc.Namespace, alloc.JobID)
    .filter(({ Name, CreateIndex }) => Name === alloc.Name && CreateIndex > alloc.CreateIndex)
    .toArray()
    .flatMap(({ ID }) => state.alloc(ID) ?? [])
    .filter((each) => !hasServed(each) && hasSameTasks(each));
}

/**
 * Whether an allocation other than the `ignored` ones has taken a lost one's place. One that had to wait for capacity
 * may not name its predecessor, and may have ended since. An unpromoted canary takes nobody's place.
 */
export function isReplaced(
  state: StateReader,
  alloc: Allocation,
  ignored: readonly Allocation[] = [],
): boolean {
  const ignoredIds = new Set([alloc, ...ignored].map(({ ID }) => ID));
  if (alloc.NextAllocation !== '' && !ignoredIds.has(alloc.NextAllocation)) return true;

  const job = state.job(alloc.Namespace, alloc.JobID);
  // A system allocation can only be replaced on its own node.
  if (job?.Type === 'system') return false;

  const deployed = state.latestDeployment(alloc.Namespace, alloc.JobID)?.TaskGroups?.[alloc.TaskGroup];
  if (deployed && !deployed.Promoted) for (const id of deployed.PlacedCanaries ?? []) ignoredIds.add(id);
  const group = state
    .allocOutlinesIncludingPurged(alloc.Namespace, alloc.JobID)
    .filter(({ ID, TaskGroup }) => TaskGroup === alloc.TaskGroup && !ignoredIds.has(ID))
    .toArray();
  const live = group.filter((each) => !isTerminal(each));
  if (new Set(live.map(({ Name }) => Name)).size >= (findTaskGroup(job, alloc.TaskGroup)?.Count ?? 0))
    return true;
  const later = group.filter(({ CreateIndex }) => CreateIndex >= alloc.AllocModifyIndex);
  return [...live, ...later].some(({ Name }) => Name === alloc.Name);
}

function fitsQuota(state: StateReader, alloc: Allocation, region: string): boolean {
  const quota = state.quotaOf(alloc.Namespace);
  const limit = quota && quotaLimitOf(quota.spec, region);
  if (!quota || !limit) return true;
  const usage = allocQuotaUsage({ ...alloc, DesiredStatus: 'run', ClientStatus: clientStatus.running });
  return quotaExhausted(limit, quota.use, usage).length === 0;
}
