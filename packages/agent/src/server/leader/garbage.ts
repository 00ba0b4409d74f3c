// SPDX-License-Identifier: MPL-2.0
// Finds collectable objects in a snapshot. The scan is a generator that yields regularly, since it visits every row.

import type { Allocation, Job } from '@serai/api';
import type { SlicedWork } from '#base';
import { allRoutesOfJob, ingressRouteKey, isHostTemplate } from '#ingress';
import {
  allocIndex,
  allocName,
  findTaskGroup,
  groupsToPull,
  hasFinished,
  hasStoppingPredecessor,
  isClientTerminal,
  isDiskSetAside,
  isOfSameRun,
  isParameterized,
  isProjectJob,
  isProven,
  isServerTerminal,
  isSinceStart,
  isSkippedGroup,
  isTerminal,
  isTerminalEval,
  keepsDisk,
  mayFinish,
  runsOnce,
  scheduledGroups,
  volumeUses,
} from '#model';
import {
  awaitedDockerVolume,
  hasBatchJobFailed,
  hasBatchJobTimedOut,
  holdsContainers,
  lastWriter,
  stopReason,
} from '#scheduler';
import {
  type AllocOutline,
  ingressNodeAttribute,
  ingressSettingsRow,
  isJobDeclared,
  isTerminalDeployment,
  jobKey,
  lastRuns,
  type StateReader,
  stableDependencies,
} from '#state';
import { jobOf } from '../deployments/deployment-steps.ts';
import { isFinalFailure, lastScheduled } from '../evals/scheduling-status.ts';
import { awaitsItsNode, mayStillRun } from '../nodes/lost-allocs.ts';
import { unconfirmedStoppedAllocs } from '../nodes/node-status.ts';
import type { IndexAtTime } from './time-table.ts';

/** Garbage collection thresholds: objects last modified at or before these indexes are old enough. */
export interface GcCutoffs {
  readonly evals: number;
  readonly batchEvals: number;
  readonly jobs: number;
  readonly deployments: number;
  readonly nodes: number;
  /** Ingress nodes are kept unless they went down before this time, in Unix milliseconds. */
  readonly ingressNodesMs?: number;
}

/** A dead job that may be garbage collected, with the IDs of its evaluations and allocations. */
export interface DeadJob {
  readonly namespace: string;
  readonly id: string;
  /** The job is only deleted if this is still its ModifyIndex. */
  readonly modifyIndex: number;
  readonly evals: readonly string[];
  readonly allocs: readonly string[];
}

/** The jobs, evaluations, allocations and other objects that one round of the leader's garbage collection deletes. */
export interface Garbage {
  readonly jobs: readonly DeadJob[];
  readonly evals: readonly string[];
  readonly allocs: readonly string[];
  readonly deployments: readonly string[];
  readonly nodes: readonly string[];
  /** Stopped allocations on down or deleted nodes. They are marked lost so that they can be collected later. */
  readonly stray: readonly Allocation[];
  /** Whether the scan stopped at `maxCollected`, so that another round may find more. */
  readonly isPartial: boolean;
}

/** Approximate maximum number of rows deleted in one garbage collection round. */
export const maxCollected = 5_000;

/** Rows scanned between two yields, which takes a few milliseconds. */
const rowsPerSlice = 5_000;

/**
 * Finds the jobs, evaluations, allocations and other objects to garbage collect, yielding regularly to the event loop.
 */
export function* gatherGarbage(state: StateReader, cutoffs: GcCutoffs): SlicedWork<Garbage> {
  const found = new Found();
  const jobs = yield* deadJobs(state, cutoffs.jobs, found);
  yield* collectEvals(state, cutoffs, found);
  yield* collectOrphans(state, cutoffs, found);
  const deployments = yield* oldDeployments(state, cutoffs.deployments, found);
  const nodes = yield* goneNodes(state, cutoffs, found);
  const stray = yield* strays(state, found);
  const isPartial = found.isFull || [deployments, nodes, stray].some(({ length }) => length >= maxCollected);
  return { jobs, evals: [...found.evals], allocs: [...found.allocs], deployments, nodes, stray, isPartial };
}

class Found {
  readonly evals = new Set<string>();
  readonly allocs = new Set<string>();
  /** All allocations that this round deletes. */
  readonly gone = new Set<string>();
  /** The allocations of dead jobs, which are deleted with their job. */
  readonly ofJobs = new Set<string>();
  #count = 0;
  #looked = 0;

  /** Counts visited rows, and returns true when it is time to yield. */
  look(rows = 1): boolean {
    this.#looked += rows;
    if (this.#looked < rowsPerSlice) return false;
    this.#looked = 0;
    return true;
  }
  get isFull(): boolean {
    return this.#count >= maxCollected;
  }
  take(count: number): void {
    this.#count += count;
  }
}

/** Finds stopped jobs and completed batch jobs whose related objects are all finished too. */
function* deadJobs(state: StateReader, cutoff: number, found: Found): SlicedWork<DeadJob[]> {
  const holders = yield* ingressRouteHolders(state, found);
  const runs = yield* lastScheduledRuns(state, found);
  const stopped = yield* deadJobsExcept(state, { cutoff, isStopped: true, kept: holders.union(runs) }, found);
  const required = runs.union(yield* dependedOn(state, stopped, found));
  return [...stopped, ...(yield* deadJobsExcept(state, { cutoff, isStopped: false, kept: required }, found))];
}

/** Finds the keys of the runs that `compose ps` shows. Deleting one that has failed would resolve its alert. */
function* lastScheduledRuns(state: StateReader, found: Found): SlicedWork<Set<string>> {
  const keys = new Set<string>();
  for (const job of state.periodicJobs())
    for (const { Name } of scheduledGroups(job)) {
      if (found.look(state.countByIndex('jobs', 'parent', jobKey(job.Namespace, job.ID)))) yield;
      for (const run of Object.values(lastRuns(state, job, Name)))
        if (run) keys.add(jobKey(run.Namespace, run.ID));
    }
  return keys;
}

/** Finds either the stopped or the completed collectable jobs, except those whose keys are in `kept`. */
function* deadJobsExcept(
  state: StateReader,
  {
    cutoff,
    isStopped,
    kept,
  }: { readonly cutoff: number; readonly isStopped: boolean; readonly kept: ReadonlySet<string> },
  found: Found,
): SlicedWork<DeadJob[]> {
  const jobs: DeadJob[] = [];
  for (const job of state.jobs()) {
    if (found.isFull) break;
    if (found.look()) yield;
    if (job.Status !== 'dead' || job.ModifyIndex > cutoff || !isJobCollectable(job)) continue;
    if (job.Stop !== isStopped || kept.has(jobKey(job.Namespace, job.ID))) continue;
    // A Compose project's job says where its data is, so it stays until it is purged.
    if (isProjectJob(job)) continue;
    // Jobs with tagged versions are kept.
    if (state.jobVersionRows(job.Namespace, job.ID).some(({ Tag }) => Tag !== null)) continue;
    // So are those with sticky claims, without which they could start again on another volume.
    if (job.ParentID === '' && state.volumeClaims(job.Namespace, job.ID).length > 0) continue;
    // `serai apply` takes a batch job that is gone for one that has completed.
    if (
      !job.Stop &&
      isJobDeclared(state, job) &&
      (hasBatchJobFailed(state, job) || hasBatchJobTimedOut(state, job))
    )
      continue;
    const evals = state.evalsByJob(job.Namespace, job.ID);
    const allocs = [...state.allocOutlinesIncludingPurged(job.Namespace, job.ID)];
    if (found.look(evals.length + allocs.length)) yield;
    const over =
      evals.every((e) => isTerminalEval(e) && e.ModifyIndex <= cutoff) &&
      allocs.every((a) => isClientTerminal(a) && a.ModifyIndex <= cutoff);
    if (!over) continue;
    // A stopped service may start again, and must then find its data.
    if (job.Type === 'service' && allocs.some((alloc) => locatesData(state, alloc, job))) continue;
    found.take(1 + evals.length + allocs.length);
    for (const { ID } of evals) found.ofJobs.add(ID);
    for (const { ID } of allocs) {
      found.ofJobs.add(ID);
      found.gone.add(ID);
    }
    jobs.push({
      namespace: job.Namespace,
      id: job.ID,
      modifyIndex: job.ModifyIndex,
      evals: evals.map(({ ID }) => ID),
      allocs: allocs.map(({ ID }) => ID),
    });
  }
  return jobs;
}

/**
 * Finds the keys of the jobs in the `depends_on` of any job that is not being deleted. Without them, its next version, a
 * rollback or `job start` would wait forever.
 */
function* dependedOn(state: StateReader, deleted: readonly DeadJob[], found: Found): SlicedWork<Set<string>> {
  const gone = new Set(deleted.map(({ namespace, id }) => jobKey(namespace, id)));
  const keys = new Set<string>();
  for (const job of state.jobs()) {
    if (found.look()) yield;
    if (job.Stop && gone.has(jobKey(job.Namespace, job.ID))) continue;
    for (const id of [...(job.DependsOn ?? []), ...stableDependencies(state, job)])
      keys.add(jobKey(job.Namespace, id));
  }
  return keys;
}

/**
 * Finds the keys of the stopped jobs with an ingress route that no running job of their namespace has taken over.
 * Deleting one would release its host name and certificate, or open its guarded path.
 */
function* ingressRouteHolders(state: StateReader, found: Found): SlicedWork<Set<string>> {
  const served = new Set<string>();
  const stopped: { readonly key: string; readonly routes: readonly string[] }[] = [];
  for (const job of state.byIndex('jobs', 'ingress', 'yes')) {
    const declared = allRoutesOfJob(job, ingressSettingsRow(state).Settings);
    if (found.look(1 + declared.length)) yield;
    const routes = declared
      .filter(
        ({ Host }) => isHostTemplate(Host) || state.get('ingressHosts', Host)?.Namespace === job.Namespace,
      )
      .map((route) => `${job.Namespace} ${ingressRouteKey(route)}`);
    if (!job.Stop) for (const route of routes) served.add(route);
    else if (state.get('namespaces', job.Namespace))
      stopped.push({ key: jobKey(job.Namespace, job.ID), routes });
  }
  return new Set(
    stopped.filter(({ routes }) => routes.some((route) => !served.has(route))).map(({ key }) => key),
  );
}

/** Whether a dead job may be garbage collected. A failed service job stays visible until its user stops it. */
export function isJobCollectable(job: Job): boolean {
  if (job.Periodic !== null || isParameterized(job)) return job.Stop;
  return job.Stop || job.Type === 'batch' || job.Type === 'sysbatch';
}

/** Finds collectable evaluations. Each is deleted with all its allocations, or not at all. */
function* collectEvals(state: StateReader, cutoffs: GcCutoffs, found: Found): SlicedWork<void> {
  const kept = new Set<string | undefined>();
  for (const evaluation of state.evalsByCreation()) {
    if (found.isFull) return;
    if (found.look()) yield;
    if (found.ofJobs.has(evaluation.ID) || kept.has(evaluation.ID)) continue;
    const cutoff = cutoffFor(evaluation.Type, cutoffs);
    if (!isTerminalEval(evaluation) || evaluation.ModifyIndex > cutoff) continue;
    const allocs = state.allocOutlines.inIndex('eval', evaluation.ID);
    if (found.look(allocs.length)) yield;
    if (!allocs.every((alloc) => isAllocCollectable(state, alloc, cutoff))) {
      // Without the evaluation that has resolved it, the failure would be reported again.
      if (isFinalFailure(evaluation))
        kept.add(lastScheduled(state.evalsByJob(evaluation.Namespace, evaluation.JobID))?.ID);
      continue;
    }
    found.take(1 + allocs.length);
    found.evals.add(evaluation.ID);
    for (const { ID } of allocs) {
      found.allocs.add(ID);
      found.gone.add(ID);
    }
  }
}

/** Finds allocations whose evaluation is gone, because an operator deleted it or a round was interrupted. */
function* collectOrphans(state: StateReader, cutoffs: GcCutoffs, found: Found): SlicedWork<void> {
  for (const alloc of state.allocOutlines.each()) {
    if (found.isFull) return;
    if (found.look()) yield;
    if (found.gone.has(alloc.ID) || state.evaluation(alloc.EvalID)) continue;
    if (!isAllocCollectable(state, alloc, cutoffFor(alloc.Job?.Type ?? '', cutoffs))) continue;
    found.take(1);
    found.allocs.add(alloc.ID);
    found.gone.add(alloc.ID);
  }
}

function cutoffFor(type: string, cutoffs: GcCutoffs): number {
  return type === 'batch' || type === 'sysbatch' ? cutoffs.batchEvals : cutoffs.evals;
}

/** Whether an allocation is terminal, old enough, and no longer relevant to the scheduler. */
function isAllocCollectable(state: StateReader, alloc: AllocOutline, cutoff: number): boolean {
  if (!isClientTerminal(alloc) || alloc.ModifyIndex > cutoff) return false;
  const job = state.jobOfAlloc(alloc);
  if (!job || !alloc.Job) return true;
  if (holdsVolumeClaim(state, alloc, job) || locatesData(state, alloc, job)) return false;
  const lost = alloc.ClientStatus === 'lost' ? state.alloc(alloc.ID) : undefined;
  // Stopping the project must warn about it.
  if (lost && isProjectJob(job) && state.node(lost.NodeID)?.Status === 'down' && mayStillRun(state, lost))
    return false;
  if (job.Stop) return true;
  // It is the only record of a stopped service's containers.
  const ofProject = isProjectJob(job) ? state.alloc(alloc.ID) : undefined;
  if (ofProject && holdsContainers(state, ofProject)) return false;
  if (isDiskAwaited(state, alloc, job) || hasLatestSetAsideDisk(state, alloc, job)) return false;
  // Its replacement finds the instance to wait for through it.
  if (hasStoppingPredecessor(alloc, (id) => state.allocOutlines.get(id))) return false;
  if (lost && awaitsItsNode(state, lost)) return false;
  // The ingress may still use it as a last resort.
  if (state.countByIndex('ingressLastInstances', 'alloc', alloc.ID) > 0) return false;
  if (job.Type === 'batch' || job.Type === 'sysbatch') return job.Version !== alloc.Job.Version;
  if (isPartOfRelease(state, alloc, job) || isCountedAsHealthy(state, alloc)) return false;
  return isServerTerminal(alloc) || !(mayBeRescheduled(alloc, job) || isOpenFailure(state, alloc, job));
}

/**
 * Whether an allocation records that a group has finished, which would otherwise run again, or is an instance that a group
 * which is held at an earlier version, or whose update has not succeeded, has yet to replace.
 */
function isPartOfRelease(state: StateReader, outline: AllocOutline, job: Job): boolean {
  const isDeploying =
    !job.Stable &&
    job.Type === 'service' &&
    state.latestDeployment(job.Namespace, job.ID)?.JobVersion === job.Version;
  const mayBeAwaited = job.Release || (isDeploying && outline.AllocModifyIndex > job.JobModifyIndex);
  const isCurrent = mayBeAwaited && outline.NextAllocation === '' && isSinceStart(outline, job);
  const alloc = isCurrent ? state.alloc(outline.ID) : undefined;
  if (!alloc) return false;
  const group = findTaskGroup(job, alloc.TaskGroup);
  // Which run a version needs is only certain once its images are pinned.
  if (hasFinished(alloc) && runsOnce(group)) return isOfSameRun(alloc, job) || groupsToPull(job).length > 0;
  if (hasFinished(alloc)) return mayFinish(group) || !job.Stable;
  const reason = alloc.DesiredDescription;
  const isDisplaced =
    reason === stopReason.lost || reason === stopReason.migrating || alloc.DesiredStatus === 'evict';
  return isDisplaced && (!job.Stable || isSkippedGroup(job, alloc.TaskGroup));
}

/** Whether an open deployment counts an ended allocation until it is replaced. */
function isCountedAsHealthy(state: StateReader, { ID, DeploymentID, NextAllocation }: AllocOutline): boolean {
  const deployment = NextAllocation === '' ? state.deployment(DeploymentID) : undefined;
  const alloc = deployment && !isTerminalDeployment(deployment) ? state.alloc(ID) : undefined;
  return alloc !== undefined && isProven(alloc);
}

/** Whether a sticky volume claim names an allocation. Without it, its replacement could get another one's volume. */
function holdsVolumeClaim(state: StateReader, alloc: AllocOutline, job: Job): boolean {
  const volumes = Object.values(findTaskGroup(job, alloc.TaskGroup)?.Volumes ?? {});
  return (
    volumes.some(({ Sticky }) => Sticky) &&
    state.volumeClaims(job.Namespace, job.ID).some(({ AllocID }) => AllocID === alloc.ID)
  );
}

/** Whether an allocation is the only record of which node has a volume's data. Its node is kept with it. */
function locatesData(state: StateReader, { ID, Name, TaskGroup }: AllocOutline, job: Job): boolean {
  const own = findTaskGroup(job, TaskGroup);
  // Its group may have been renamed. The record of a moved (`Generation` > 0) or backed-up Docker volume names the node itself.
  return (own ? [own] : (job.TaskGroups ?? [])).some((group) => {
    const user = { job, group, name: allocName(job.ID, group.Name, allocIndex(Name)) };
    return volumeUses(job, group, user.name).some(
      (use) =>
        !state.volumeRecords(job.Namespace, use.name).some(({ Generation }) => Generation > 0) &&
        !awaitedDockerVolume(state, user, use) &&
        lastWriter(state, user, use)?.ID === ID,
    );
  });
}

/** Whether an allocation's replacement may still be copying its ephemeral disk, which its client deletes with it. */
function isDiskAwaited(state: StateReader, alloc: AllocOutline, job: Job): boolean {
  if (alloc.NextAllocation === '') return false;
  return (
    keepsDisk(findTaskGroup(job, alloc.TaskGroup)) &&
    state.alloc(alloc.NextAllocation)?.ClientStatus === 'pending'
  );
}

/** Whether an allocation has the newest sticky disk that stayed behind when a canary replaced it, and its instance exists. */
function hasLatestSetAsideDisk(state: StateReader, alloc: AllocOutline, job: Job): boolean {
  if (!keepsDisk(findTaskGroup(job, alloc.TaskGroup)) || !isDiskSetAside(state.alloc(alloc.ID))) return false;
  const later = state
    .allocsByJob(job.Namespace, job.ID)
    .filter(({ Name, CreateIndex }) => Name === alloc.Name && CreateIndex > alloc.CreateIndex);
  return later.length > 0 && !later.some(isDiskSetAside);
}

/** Whether an allocation of the current version failed and was not replaced. Collecting it would resolve its alert. */
function isOpenFailure(state: StateReader, alloc: AllocOutline, job: Job): boolean {
  if (alloc.ClientStatus !== 'failed' || alloc.NextAllocation !== '') return false;
  return (
    (alloc.Job?.Version === job.Version || isSkippedGroup(job, alloc.TaskGroup)) &&
    (job.Type === 'service' || state.node(alloc.NodeID) !== undefined)
  );
}

/** Whether a failed allocation may still be rescheduled. Collecting it would reset its replacement's backoff. */
function mayBeRescheduled(alloc: AllocOutline, job: Job): boolean {
  if (alloc.ClientStatus !== 'failed' || alloc.NextAllocation !== '') return false;
  const policy = findTaskGroup(job, alloc.TaskGroup)?.ReschedulePolicy;
  return policy ? policy.Unlimited || policy.Attempts > 0 : false;
}

/** Finds collectable deployments. A running job's newest is kept, or else a failed rollout would restart. */
function* oldDeployments(state: StateReader, cutoff: number, found: Found): SlicedWork<string[]> {
  const ids: string[] = [];
  for (const deployment of state.deploymentsByCreation()) {
    if (ids.length >= maxCollected) break;
    if (found.look()) yield;
    if (deployment.ModifyIndex > cutoff || !isTerminalDeployment(deployment)) continue;
    if (jobOf(state, deployment)) continue;
    const allocs = state.allocOutlines.eachInIndex('deployment', deployment.ID);
    const used = allocs.some((alloc) => !isTerminal(alloc) && !found.gone.has(alloc.ID));
    if (!used) ids.push(deployment.ID);
  }
  return ids;
}

function* goneNodes(state: StateReader, cutoffs: GcCutoffs, found: Found): SlicedWork<string[]> {
  const ids: string[] = [];
  for (const node of state.nodes()) {
    if (ids.length >= maxCollected) break;
    if (found.look()) yield;
    if (node.Status !== 'down' || node.ModifyIndex > cutoffs.nodes) continue;
    const isIngress = node.Attributes?.[ingressNodeAttribute] === 'true';
    if (isIngress && node.StatusUpdatedAt * 1_000 >= (cutoffs.ingressNodesMs ?? 0)) continue;
    if (state.allocsByNode(node.ID).some((a) => !isTerminal(a) && !found.gone.has(a.ID))) continue;
    // Its members of replicated volumes would be given up, which is for a person to decide.
    const volumes = state.byIndex('hostVolumes', 'node', node.ID);
    if (volumes.some(({ ID }) => state.get('backupSources', ID)?.HasData)) continue;
    const hasData = (alloc: Allocation): boolean => {
      const job = state.jobOfAlloc(alloc);
      return job !== undefined && locatesData(state, alloc, job);
    };
    if (state.allocsByNode(node.ID).some(hasData)) continue;
    // A forced collection must not turn a short outage into the restart of a service that can run nowhere else.
    const isWaiting = (alloc: Allocation): boolean =>
      alloc.Job?.Type === 'service' && awaitsItsNode(state, alloc);
    if (!Number.isFinite(cutoffs.nodes) && state.allocsByNode(node.ID).some(isWaiting)) continue;
    ids.push(node.ID);
  }
  return ids;
}

function* strays(state: StateReader, looked: Found): SlicedWork<Allocation[]> {
  const found: Allocation[] = [];
  for (const alloc of state.allocOutlines.onePerValue('node')) {
    if (found.length >= maxCollected) break;
    if (looked.look()) yield;
    const status = state.node(alloc.NodeID)?.Status;
    if (status === undefined || status === 'down')
      found.push(...unconfirmedStoppedAllocs(state, alloc.NodeID));
  }
  return found;
}

/**
 * Yields the creation index and time of evaluations and allocations, to rebuild garbage collection's mapping from time
 * to state index after a restart.
 */
export function* indexTimesOf(state: StateReader): Generator<IndexAtTime> {
  // The allocations of one commit were created at nearly the same time, so one of them is enough.
  const times = new Map<number, number>();
  for (const rows of [state.evalsByCreation(), state.allocOutlines.onePerValue('created')])
    for (const { CreateIndex, CreateTime } of rows)
      if (CreateTime > (times.get(CreateIndex) ?? -1)) times.set(CreateIndex, CreateTime);
  for (const [index, timeNs] of times) yield { index, timeMs: timeNs / 1e6 };
}
