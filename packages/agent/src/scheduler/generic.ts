// SPDX-License-Identifier: MPL-2.0
// The generic scheduler, for service and batch jobs.

import {
  type Allocation,
  type AllocMetric,
  type Deployment,
  type DesiredUpdates,
  type Job,
  nodeSupports,
  type TaskGroup,
} from '@serai/api';
import { matchesAnyGlob } from '#base';
import {
  deploysVersion,
  findTaskGroup,
  groupRelease,
  handsOver,
  isClientTerminal,
  isOfJob,
  isRecreated,
  isSameJob,
  isServerTerminal,
  isSinceStart,
  isTerminal,
  replicatedVolume,
  takesOverFrom,
  tasksUpdated,
} from '#model';
import { newCanary, preemptedAllocation, stoppedAllocation } from './alloc-rows.ts';
import {
  type AttemptInput,
  type AttemptRun,
  groupsPerYield,
  newGroupCost,
  PlacementFailures,
  placementsPerYield,
  preemptionCost,
  updatedInPlace,
} from './attempt.ts';
import { type YieldPoint, yieldPoint } from './contract.ts';
import { allPools } from './feasible/group-checks.ts';
import { keepsContainers, latestOfInstance, passesContainersOn } from './kept-containers.ts';
import { type PlaceOutcome, type PlaceRequest, Placer } from './placer.ts';
import { PlanBuilder } from './plan-builder.ts';
import { KeptAllocs } from './rank/kept-allocs.ts';
import type { UpdateVerdict } from './reconcile/collector.ts';
import { reconcile } from './reconcile/reconciler.ts';
import { nextRescheduleTracker } from './reconcile/reschedule.ts';
import { type Placement, type ReconcileResult, stopReason } from './reconcile/result.ts';
import { unreplacedAllocs } from './reconcile/standing.ts';
import { taintedNodes } from './reconcile/taint.ts';

/** Runs one scheduling attempt for a service or batch job. */
export function attemptGeneric(input: AttemptInput): AttemptRun {
  return new GenericAttempt(input).run();
}

class GenericAttempt {
  readonly #input: AttemptInput;
  readonly #job: Job | undefined;
  readonly #allocs: readonly Allocation[];
  readonly #builder = new PlanBuilder();
  readonly #failures = new PlacementFailures();
  /** The job versions of groups that found no node. Another version may need less. */
  readonly #failedVersions = new Set<string>();
  readonly #queued = new Map<string, number>();
  /** allocations that gave way, by the group they made room for */
  readonly #preempted = new Map<string, number>();
  readonly #nowNs: number;
  #placer: Placer | undefined;
  #kept: KeptAllocs | undefined;

  constructor(input: AttemptInput) {
    const { state, evaluation, deps } = input;
    this.#input = input;
    this.#job = state.job(evaluation.Namespace, evaluation.JobID);
    this.#allocs = state.allocsIncludingPurged(evaluation.Namespace, evaluation.JobID);
    this.#nowNs = deps.nowNs();
  }

  *run(): AttemptRun {
    const { evaluation, state, deps } = this.#input;
    const isWide = (this.#job?.TaskGroups?.length ?? 0) > groupsPerYield;
    if (isWide) yield yieldPoint;
    const latest = state.deploymentsIncludingPurged(evaluation.Namespace, evaluation.JobID)[0];
    const wanted = reconcile({
      evaluation,
      job: this.#job,
      allocs: this.#allocs,
      tainted: taintedNodes(state, this.#allocs),
      deployment: latest,
      nowNs: this.#nowNs,
      newId: () => deps.random.uuid(),
      updateVerdict: (alloc, job, group) => this.#updateVerdict(alloc, job, group),
      checks: state,
      isWaiting: (job, group) => this.#placing.dependencyFailure(job, group) !== undefined,
    });
    for (const group of this.#job?.TaskGroups ?? []) this.#queued.set(group.Name, 0);
    this.#write(wanted);
    if (isWide) yield yieldPoint;
    yield* this.#placeAll(wanted);
    if (evaluation.AnnotatePlan)
      this.#builder.annotations = { DesiredTGUpdates: this.#desired(wanted), PreemptedAllocs: null };
    const eligibility = this.#placer?.eligibility;
    return {
      job: this.#job,
      plan: this.#builder.build(evaluation, this.#job, state.index),
      failed: this.#failures.byGroup,
      queued: this.#queued,
      classes: eligibility?.classes() ?? null,
      escaped: eligibility?.escaped ?? false,
      quotaReached: this.#placer?.quota?.reachedName ?? '',
      deploymentId: wanted.activeDeploymentId ?? ownDeployment(latest, this.#job)?.ID,
      blockedNodes: [],
      staggerNs: undefined,
    };
  }

  #desired(wanted: ReconcileResult): Record<string, DesiredUpdates> {
    const groups = Object.entries(wanted.desired).map(([name, counts]) => {
      return [name, { ...counts, Preemptions: this.#preempted.get(name) ?? 0 }] as const;
    });
    return Object.fromEntries(groups);
  }

  /** Made when a node is needed: most evaluations of a healthy job need none. */
  get #placing(): Placer {
    const { state, deps, evaluation } = this.#input;
    this.#placer ??= new Placer({
      state,
      deps,
      evalId: evaluation.ID,
      namespace: evaluation.Namespace,
      jobAllocs: this.#allocs,
    });
    return this.#placer;
  }

  #write(wanted: ReconcileResult): void {
    const { evaluation } = this.#input;
    for (const stop of wanted.stop) {
      this.#builder.stop(
        stoppedAllocation(stop.alloc, {
          description: stop.description,
          clientStatus: stop.clientStatus,
          followupEvalId: stop.followupEvalId,
          nowNs: this.#nowNs,
        }),
      );
    }
    for (const alloc of wanted.inplace) {
      if (!this.#job) continue;
      this.#builder.allocate(
        updatedInPlace(alloc, {
          job: this.#job,
          evalId: evaluation.ID,
          deploymentId: wanted.activeDeploymentId,
          nowNs: this.#nowNs,
        }),
      );
    }
    for (const alloc of wanted.notes) this.#builder.allocate(alloc);
    for (const update of wanted.deploymentUpdates) this.#builder.updateDeployment(update);
    for (const followup of wanted.followups) this.#builder.followUp(followup);
    this.#builder.deployment = wanted.deployment ?? null;
  }

  /** Places all allocations. Replacements of running ones go first, since they free the resources that they need. */
  *#placeAll(wanted: ReconcileResult): Generator<YieldPoint, void, unknown> {
    if (wanted.place.length === 0) return;
    for (const stop of wanted.stop) if (!stop.lingers) this.#placing.proposal.stop(stop.alloc);
    const replacing = wanted.place.filter((placement) => placement.stopPrevious !== undefined);
    const adding = wanted.place.filter((placement) => placement.stopPrevious === undefined);
    let sinceYield = 0;
    let group: string | undefined;
    for (const placement of this.#withInheritedDisks(this.#withOldVersions([...replacing, ...adding]))) {
      const evicted = this.#place(placement, wanted.activeDeploymentId);
      sinceYield += evicted > 0 ? preemptionCost : placement.group.Name === group ? 1 : newGroupCost;
      group = placement.group.Name;
      if (sinceYield < placementsPerYield) continue;
      sinceYield = 0;
      yield yieldPoint;
    }
  }

  /**
   * Adds old-version replacements for the placements that wait for a dependency. Those still follow and fail, which
   * keeps the blocked evaluation that resumes the update.
   */
  #withOldVersions(placements: readonly Placement[]): readonly Placement[] {
    const job = this.#job;
    if (!job?.DependsOn?.length) return placements;
    const { ready = [], waiting = [] } = Object.groupBy(placements, (it) =>
      !it.job && this.#placing.dependencyFailure(job, it.group) ? 'waiting' : 'ready',
    );
    const withOldVersion = oldVersionReplacer(job, this.#allocs);
    return [...ready, ...waiting.flatMap((it) => withOldVersion(it) ?? []), ...waiting];
  }

  /** Links the late replacement of a drained allocation to it, if it has an ephemeral disk on a node that is up. */
  #withInheritedDisks(placements: readonly Placement[]): readonly Placement[] {
    const mayInherit = (it: Placement): boolean =>
      keepsFiles(it.group) && !it.previous && !it.canary && !it.surge;
    if (!this.#job || !placements.some(mayInherit)) return placements;
    const unreplaced = unreplacedAllocs(this.#job, this.#allocs);
    return placements.map((placement) => {
      const previous = mayInherit(placement) ? unreplaced.get(placement.name) : undefined;
      if (previous?.DesiredDescription !== stopReason.migrating) return placement;
      const isUp = this.#input.state.node(previous.NodeID)?.Status === 'ready';
      return isUp ? { ...placement, previous } : placement;
    });
  }

  /** Number of allocations that had to go for it. */
  #place(wanted: Placement, deploymentId: string | undefined): number {
    const { group } = wanted;
    const job = wanted.job ?? this.#job;
    if (!job) return 0;
    this.#queued.set(group.Name, (this.#queued.get(group.Name) ?? 0) + 1);
    const version = `${job.Version}/${group.Name}`;
    // Each member of a replicated volume, and each kept container, has its own node: one's failure says nothing about the next.
    const hasOwnNode = replicatedVolume(group) || groupRelease(job, group.Name)?.IsRestart;
    if (this.#failedVersions.has(version) && !hasOwnNode && !wanted.mayStopFirst) {
      this.#failures.coalesce(group);
      return 0;
    }
    const fail = (metric: AllocMetric): void => {
      this.#failedVersions.add(version);
      if (this.#failures.has(group)) this.#failures.coalesce(group);
      else this.#failures.add(group, metric);
    };
    const waiting = this.#placing.dependencyFailure(job, group);
    if (waiting) {
      fail(waiting);
      return 0;
    }
    const { placement, outcome } = this.#findNode(job, wanted, deploymentId);
    const replaced = replacedBy(placement);
    if (outcome.kind === 'failed') {
      if (replaced) this.#placing.proposal.keep(replaced);
      fail(placement.surge ? { ...outcome.metric, Surge: true } : outcome.metric);
      return 0;
    }
    if (replaced) {
      const description = placement.stopPrevious ?? '';
      this.#builder.stop(stoppedAllocation(replaced, { description, nowNs: this.#nowNs }));
    }
    const { ID: byId } = outcome.alloc;
    for (const evicted of outcome.evicted)
      this.#builder.preempt(preemptedAllocation(evicted, { byId, nowNs: this.#nowNs }));
    this.#preempted.set(group.Name, (this.#preempted.get(group.Name) ?? 0) + outcome.evicted.length);
    this.#builder.allocate(this.#withContainers(job, placement, outcome.alloc));
    return outcome.evicted.length;
  }

  /** Gives a new allocation of a Compose service the containers that its instance has on the node, or else its own. */
  #withContainers(job: Job, placement: Placement, alloc: Allocation): Allocation {
    const { state } = this.#input;
    if (!keepsContainers(job, placement.group) || !state.hasCurrentSchema?.()) return alloc;
    if (!nodeSupports(state.node(alloc.NodeID), 'keptContainers')) return alloc;
    const holder = this.#containerHolder(job, placement);
    return {
      ...alloc,
      FirstAllocation: (holder?.NodeID === alloc.NodeID && holder.FirstAllocation) || alloc.ID,
    };
  }

  /** Returns the allocation whose containers a placement may start again. One that keeps running has none to give. */
  #containerHolder(job: Job, { group, name, previous, surge }: Placement): Allocation | undefined {
    if (surge || !keepsContainers(job, group)) return undefined;
    const holder = previous ?? latestOfInstance(this.#allocs, name);
    return holder && (previous || isTerminal(holder)) && passesContainersOn(holder, job) ? holder : undefined;
  }

  /**
   * A handover that the old allocation's node can't do, or has no capacity for, stops that allocation first. So does a
   * placement with `mayStopFirst` that fits nowhere, unless a suitable node may yet reconnect, and a restart, which needs
   * the same containers.
   */
  #findNode(
    job: Job,
    wanted: Placement,
    deploymentId: string | undefined,
  ): { readonly placement: Placement; readonly outcome: PlaceOutcome } {
    const attempt = (placement: Placement, limits?: Pick<PlaceRequest, 'beside' | 'only'>) => {
      const replaced = replacedBy(placement);
      if (replaced) this.#placing.proposal.stop(replaced);
      const request = this.#requestOf(job, placement, deploymentId);
      return { placement, outcome: this.#placing.place(limits ? { ...request, ...limits } : request) };
    };
    const { surge, ...plain } = wanted;
    if (surge && wanted.mayStopFirst) {
      const elsewhere = attempt(wanted);
      if (elsewhere.outcome.kind === 'placed' || this.#placing.hasAbsentNode(job, wanted.group))
        return elsewhere;
      this.#builder.stop(stoppedAllocation(surge, { description: stopReason.migrating, nowNs: this.#nowNs }));
      this.#placing.proposal.stop(surge);
      return attempt({ ...plain, previous: surge });
    }
    const stopsFirst = surge ? { ...plain, previous: surge, stopPrevious: stopReason.updating } : wanted;
    if (isRestarted(stopsFirst.previous, job)) return attempt(stopsFirst);
    if (!handsOver(wanted.group)) return attempt(wanted);
    const next = { Job: job, TaskGroup: wanted.group.Name, Name: wanted.name };
    const beside = this.#allocs.filter(
      (old) => !isClientTerminal(old) && takesOverFrom(next, old, this.#input.state.node(old.NodeID)),
    );
    const serving = beside.find((old) => !isServerTerminal(old) && old.ID !== wanted.previous?.ID);
    const handover = serving && attempt(wanted, { beside, only: ({ ID }) => ID === serving.NodeID });
    if (handover?.outcome.kind === 'placed') return handover;
    return attempt(stopsFirst);
  }

  #requestOf(job: Job, placement: Placement, deploymentId: string | undefined): PlaceRequest {
    const { group, previous } = placement;
    const holder = this.#containerHolder(job, placement);
    return {
      job,
      group,
      name: placement.name,
      penalty: previous ? avoidedNodes(previous, placement.reschedule === true) : [],
      leavingNode: placement.surge?.NodeID,
      preferredNode: this.#preferredNode(job, placement, holder),
      containerNode: isRestarted(holder, job) ? holder?.NodeID : undefined,
      row: this.#rowOf(placement, deploymentId),
    };
  }

  #preferredNode(job: Job, placement: Placement, holder: Allocation | undefined): string | undefined {
    const { group, previous, surge, stopPrevious } = placement;
    const staysOnNode = !previous || stopPrevious === stopReason.updating;
    if (holder && staysOnNode && !holder.DesiredTransition.MoveTo) return holder.NodeID;
    if (keepsFiles(group) || hasImagesThere(placement) || staysAtItsPorts(placement)) return previous?.NodeID;
    return (previous ?? surge)?.DesiredTransition.MoveTo ?? addressNode(job, placement);
  }

  #rowOf(placement: Placement, deploymentId: string | undefined): PlaceRequest['row'] {
    const { previous } = placement;
    // an older version stays outside the deployment of the new one
    const joins = deploymentId !== undefined && placement.job === undefined;
    return {
      previousId: previous?.ID,
      deploymentId: joins ? deploymentId : undefined,
      deploymentStatus: joins && placement.canary ? newCanary : undefined,
      rescheduleTracker:
        previous && placement.reschedule ? nextRescheduleTracker(previous, this.#nowNs) : undefined,
    };
  }

  #updateVerdict(alloc: Allocation, job: Job, group: TaskGroup): UpdateVerdict {
    if (alloc.Job?.JobModifyIndex === job.JobModifyIndex && isOfJob(alloc, job)) return { kind: 'ignore' };
    if (!alloc.Job || isRecreated(alloc, job) || tasksUpdated(job, alloc.Job, group.Name))
      return { kind: 'destructive' };
    if (isTerminal(alloc)) return { kind: isStartedAgain(alloc, job) ? 'destructive' : 'ignore' };
    const node = this.#input.state.node(alloc.NodeID);
    if (!node || !matchesAnyGlob(job.Datacenters, node.Datacenter)) return { kind: 'destructive' };
    if (job.NodePool !== allPools && job.NodePool !== '' && node.NodePool !== job.NodePool)
      return { kind: 'destructive' };
    if (this.#placing.refuse(node, job, group) !== undefined) return { kind: 'destructive' };
    this.#kept ??= new KeptAllocs(job, this.#allocs, this.#placing.fleet);
    return this.#kept.keep(alloc, group) ? { kind: 'inplace', alloc } : { kind: 'destructive' };
  }
}

const replacedBy = ({ previous, stopPrevious }: Placement): Allocation | undefined =>
  stopPrevious === undefined ? undefined : previous;

/** Whether a job version replaces an allocation only to start its containers again. A drain or a lost node comes first. */
const isRestarted = (alloc: Allocation | undefined, job: Job): boolean =>
  alloc !== undefined &&
  isRecreated(alloc, job) &&
  passesContainersOn(alloc, job) &&
  !alloc.DesiredTransition.Migrate &&
  !['lost', 'unknown'].includes(alloc.ClientStatus);

const staysAtItsPorts = ({ group, stopPrevious }: Placement): boolean =>
  handsOver(group) && stopPrevious === stopReason.updating;

/** Returns the nodes on which the allocation and its predecessors failed. */
function avoidedNodes(previous: Allocation, isRescheduled: boolean): string[] {
  const earlier = (previous.RescheduleTracker?.Events ?? []).map((event) => event.PrevNodeID);
  return isRescheduled || previous.ClientStatus === 'failed' ? [previous.NodeID, ...earlier] : earlier;
}

/** Returns the deployment of this exact job version, even if it has finished, so that a resubmission can report it. */
function ownDeployment(latest: Deployment | undefined, job: Job | undefined): Deployment | undefined {
  return job && !job.Stop && deploysVersion(latest, job) ? latest : undefined;
}

/** Whether a placement updates an allocation whose node has already pulled the new images. */
const hasImagesThere = ({ group, stopPrevious }: Placement): boolean =>
  group.Update?.PinImages === true && stopPrevious === stopReason.updating;

/**
 * Whether a new version replaces an ended allocation although its tasks are the same: one that failed, for which other
 * groups might wait forever, or one that finished before the job was stopped.
 */
const isStartedAgain = (alloc: Allocation, job: Job): boolean =>
  Boolean(job.Release) && (alloc.ClientStatus === 'failed' || !isSinceStart(alloc, job));

/** Returns the node at whose ports clients know a Compose service, unless the service is being moved or rescheduled. */
function addressNode(job: Job, { group, previous }: Placement): string | undefined {
  const known = groupRelease(job, group.Name)?.NodeID;
  if (!known || !previous) return known;
  return previous.Job?.Version === job.Version ? undefined : previous.NodeID;
}

/** Whether the group's ephemeral disk is sticky or migrates, in which case the previous node is preferred. */
function keepsFiles({ EphemeralDisk: disk }: TaskGroup): boolean {
  return disk !== null && (disk.Sticky || disk.Migrate);
}

/**
 * Returns a function that changes the replacement of a failed, lost or drained allocation to that allocation's job
 * version. It returns undefined for any other placement.
 */
function oldVersionReplacer(
  job: Job,
  allocs: readonly Allocation[],
): (placement: Placement) => Placement | undefined {
  const newest = new Map(allocs.toSorted((a, b) => a.CreateIndex - b.CreateIndex).map((it) => [it.Name, it]));
  const wantedVersions = new Set(allocs.filter((it) => !isServerTerminal(it)).map(({ Job }) => Job?.Version));
  /** Finds the allocation that an earlier evaluation stopped but could not replace. */
  const unreplaced = (name: string): Allocation | undefined => {
    const alloc = newest.get(name);
    const reason = alloc?.DesiredDescription;
    if (reason !== stopReason.lost && reason !== stopReason.migrating) return undefined;
    // Otherwise a version in between may have stopped the job.
    const version = alloc?.Job?.Version;
    return version === job.Version - 1 || wantedVersions.has(version) ? alloc : undefined;
  };
  return (placement) => {
    if (job.Type !== 'service' || placement.canary || placement.stopPrevious === stopReason.updating)
      return undefined;
    const old = (placement.previous ?? unreplaced(placement.name))?.Job;
    if (!old || !isSameJob(old, job)) return undefined;
    const group = findTaskGroup(old, placement.group.Name);
    return group && tasksUpdated(job, old, group.Name) ? { ...placement, job: old, group } : undefined;
  };
}
