// SPDX-License-Identifier: MPL-2.0
// The system scheduler, for system and sysbatch jobs: one allocation of each group on every feasible node.

import type { Allocation, AllocMetric, DesiredUpdates, Job, Node, TaskGroup } from '@serai/api';
import { clientStatus, isAllocBrokenByRestart, isAllocRestarting, tasksUpdated } from '#model';
import { preemptedAllocation, stoppedAllocation } from '../alloc-rows.ts';
import {
  type AttemptInput,
  type AttemptRun,
  PlacementFailures,
  placementsPerYield,
  updatedInPlace,
} from '../attempt.ts';
import { type YieldPoint, yieldPoint } from '../contract.ts';
import { evalStatus } from '../evaluations.ts';
import { jobTargetsNode } from '../feasible/group-checks.ts';
import { settingsFor } from '../place/settings.ts';
import { Placer } from '../placer.ts';
import { PlanBuilder } from '../plan-builder.ts';
import { KeptAllocs } from '../rank/kept-allocs.ts';
import { failingFirst } from '../reconcile/replacement-order.ts';
import { DesiredCounts, stopReason } from '../reconcile/result.ts';
import { taintedNodes } from '../reconcile/taint.ts';
import { mergeMetrics, NodePlacer } from './node-placer.ts';
import { SystemDeployment } from './system-deployment.ts';
import { diffSystem, type SystemDiff, type SystemPlacement } from './system-diff.ts';

type Outdated = SystemDiff['update'][number];

/** Makes one scheduling attempt for a system or sysbatch job. */
export function attemptSystem(input: AttemptInput): AttemptRun {
  return new SystemAttempt(input).run();
}

class SystemAttempt {
  readonly #input: AttemptInput;
  readonly #job: Job | undefined;
  readonly #allocs: readonly Allocation[];
  readonly #builder = new PlanBuilder();
  readonly #failures = new PlacementFailures();
  readonly #queued = new Map<string, number>();
  readonly #counts = new Map<string, DesiredCounts>();
  readonly #placer: Placer;
  readonly #filtered = new Map<string, AllocMetric>();
  readonly #hasPlaced = new Set<string>();
  readonly #blockedNodes = new Set<string>();
  readonly #nowNs: number;

  constructor(input: AttemptInput) {
    const { state, evaluation, deps } = input;
    this.#input = input;
    this.#job = state.job(evaluation.Namespace, evaluation.JobID);
    this.#allocs = state.allocsIncludingPurged(evaluation.Namespace, evaluation.JobID);
    this.#nowNs = deps.nowNs();
    this.#placer = new Placer({
      state,
      deps,
      evalId: evaluation.ID,
      namespace: evaluation.Namespace,
      jobAllocs: this.#allocs,
    });
  }

  *run(): AttemptRun {
    const { evaluation, state } = this.#input;
    const diff = this.#diff();
    for (const group of this.#job?.TaskGroups ?? []) this.#queued.set(group.Name, 0);
    this.#stopAll(diff);
    const outdated = this.#dropRefused(diff);
    const deployment = this.#deploymentFor(diff, outdated);
    const { place, staggerNs } = this.#replace(
      this.#updateInPlace(outdated, deployment).filter(
        ({ group, alloc }) => !this.#waits(group, alloc.NodeID),
      ),
      diff.place.filter(({ group, nodeId }) => !this.#waits(group, nodeId)),
      deployment,
    );
    yield* this.#placeAll(place, deployment);
    deployment.finish(evaluation.Priority);
    const { progress } = deployment;
    for (const update of progress.updates) this.#builder.updateDeployment(update);
    this.#builder.deployment = progress.result() ?? null;
    this.#reportFiltered(diff);
    if (evaluation.AnnotatePlan) {
      const desired: Record<string, DesiredUpdates> = {};
      for (const { Name } of this.#job?.TaskGroups ?? []) this.#countsOf(Name);
      for (const [group, counts] of this.#counts) desired[group] = counts.toApi();
      this.#builder.annotations = { DesiredTGUpdates: desired, PreemptedAllocs: null };
    }
    return {
      job: this.#job,
      plan: this.#builder.build(evaluation, this.#job, state.index),
      failed: this.#failures.byGroup,
      queued: this.#queued,
      classes: this.#placer.eligibility.classes(),
      escaped: this.#placer.eligibility.escaped,
      quotaReached: this.#placer.quota?.reachedName ?? '',
      deploymentId: progress.current?.ID,
      blockedNodes: [...this.#blockedNodes],
      staggerNs,
    };
  }

  #diff(): SystemDiff {
    const { state } = this.#input;
    const job = this.#job;
    const rows = job && !job.Stop ? this.#placer.candidatesOf(job).rows : [];
    const eligible = rows.flatMap((row) => this.#placer.fleet.rows[row]?.node ?? []);
    const diff = diffSystem({
      job,
      allocs: this.#allocs,
      eligible,
      tainted: taintedNodes(state, this.#allocs),
      isStandby: (nodeId) => {
        const node = state.node(nodeId);
        return node !== undefined && job !== undefined && jobTargetsNode(job, node);
      },
    });
    for (const alloc of diff.ignore) this.#countsOf(alloc.TaskGroup).ignore++;
    return diff;
  }

  #countsOf(group: string): DesiredCounts {
    let counts = this.#counts.get(group);
    if (!counts) {
      counts = new DesiredCounts();
      this.#counts.set(group, counts);
    }
    return counts;
  }

  #stop(alloc: Allocation, description: string, status?: string): void {
    this.#placer.proposal.stop(alloc);
    this.#builder.stop(stoppedAllocation(alloc, { description, clientStatus: status, nowNs: this.#nowNs }));
  }

  #stopAll(diff: SystemDiff): void {
    for (const { alloc, description } of diff.stop) {
      this.#stop(alloc, description);
      this.#countsOf(alloc.TaskGroup).stop++;
    }
    for (const alloc of diff.migrate) {
      this.#stop(alloc, stopReason.nodeTainted);
      this.#countsOf(alloc.TaskGroup).migrate++;
    }
    for (const alloc of diff.lost) {
      this.#stop(alloc, stopReason.lost, clientStatus.lost);
      this.#countsOf(alloc.TaskGroup).stop++;
    }
  }

  /** Stops the outdated allocations whose nodes the new version excludes, and returns the others. */
  #dropRefused(diff: SystemDiff): Outdated[] {
    const job = this.#job;
    if (diff.update.length === 0) return [];
    const kept = job && new KeptAllocs(job, this.#allocs, this.#placer.fleet);
    const byGroup = [...Map.groupBy(diff.update, ({ group }) => group).values()].flat();
    return byGroup.filter(({ alloc, group }) => {
      if (job && !this.#isRefused(alloc.NodeID, job, group) && kept?.keep(alloc, group)) return true;
      this.#stop(alloc, stopReason.notNeeded);
      this.#countsOf(group.Name).stop++;
      return false;
    });
  }

  #deploymentFor(diff: SystemDiff, outdated: readonly Outdated[]): SystemDeployment {
    const { state, evaluation, deps } = this.#input;
    const job = this.#job;
    return new SystemDeployment({
      job,
      latest: state.deploymentsIncludingPurged(evaluation.Namespace, evaluation.JobID)[0],
      allocs: this.#allocs.filter((alloc) => !this.#placer.proposal.isStopped(alloc)),
      outdated: outdated.map(({ alloc }) => alloc),
      vacancies: diff.place.filter(
        ({ nodeId, group }) => job && group.Update && !this.#isRefused(nodeId, job, group),
      ),
      node: (id) => state.node(id),
      newId: () => deps.random.uuid(),
    });
  }

  /** Updates allocations in place where possible, and returns those that must be replaced. */
  #updateInPlace(outdated: readonly Outdated[], deployment: SystemDeployment): Outdated[] {
    const job = this.#job;
    return outdated.filter(({ alloc, group }) => {
      if (!job || !alloc.Job || tasksUpdated(job, alloc.Job, group.Name)) return true;
      const options = { job, evalId: this.#input.evaluation.ID, deploymentId: undefined, nowNs: this.#nowNs };
      this.#builder.allocate(deployment.join(updatedInPlace(alloc, options)));
      this.#countsOf(group.Name).inplace++;
      return false;
    });
  }

  /**
   * Stops the allocations that may be replaced now. Returns all placements, and the nanoseconds until the next step of
   * an update that has no deployment.
   */
  #replace(
    replace: readonly Outdated[],
    vacancies: readonly SystemPlacement[],
    deployment: SystemDeployment,
  ): { place: SystemPlacement[]; staggerNs: number | undefined } {
    const byGroup = Map.groupBy(replace, ({ group }) => group);
    const place = deployment.admit(
      vacancies,
      new Map([...byGroup].map(([{ Name }, all]) => [Name, all.length])),
    );
    const staggered = replace.filter(({ group }) => !deployment.covers(group));
    const rolling =
      this.#job && staggered.length > 0 ? rollingStep(this.#job, this.#allocs, this.#nowNs) : undefined;
    const now = new Set(staggered.slice(0, rolling?.parallel));
    const staggerNs = now.size < staggered.length ? rolling?.waitNs : undefined;
    for (const [group, all] of byGroup) {
      if (!deployment.covers(group)) continue;
      // Broken and restarting allocations go first, so that a fix reaches them before it costs a working one.
      const byHealth = failingFirst(
        this.#input.state,
        all.map(({ alloc }) => alloc),
      );
      const sorted = all.toSorted(
        (a, b) => Number(isDown(b)) - Number(isDown(a)) || byHealth(a.alloc, b.alloc),
      );
      for (const item of sorted.slice(0, deployment.replacementLimit(group, all.length))) now.add(item);
    }
    for (const { alloc, group } of now) {
      this.#stop(alloc, stopReason.updating);
      this.#countsOf(group.Name).destructive++;
      place.push({ name: alloc.Name, group, nodeId: alloc.NodeID, previous: alloc, isUpdate: true });
    }
    for (const item of replace) if (!now.has(item)) this.#countsOf(item.group.Name).ignore++;
    return { place, staggerNs };
  }

  /** Whether a group must wait for a job in `depends_on`. If so, its placement on the node is recorded as blocked. */
  #waits(group: TaskGroup, nodeId: string): boolean {
    const job = this.#job;
    const failure = job && this.#placer.dependencyFailure(job, group);
    if (!failure || this.#isRefused(nodeId, job, group)) return false;
    this.#queued.set(group.Name, (this.#queued.get(group.Name) ?? 0) + 1);
    this.#blockedNodes.add(nodeId);
    if (this.#failures.has(group)) this.#failures.coalesce(group);
    else this.#failures.add(group, failure);
    return true;
  }

  /** Whether a node fails the constraints of this version. */
  #isRefused(nodeId: string, job: Job, group: TaskGroup): boolean {
    const node = this.#input.state.node(nodeId);
    return !node || this.#placer.refuse(node, job, group) !== undefined;
  }

  *#placeAll(
    placements: readonly SystemPlacement[],
    deployment: SystemDeployment,
  ): Generator<YieldPoint, void, unknown> {
    const { state, deps, evaluation } = this.#input;
    const job = this.#job;
    if (!job || placements.length === 0) return;
    const placer = new NodePlacer({
      placer: this.#placer,
      deps,
      job,
      evalId: evaluation.ID,
      algorithm: settingsFor(state, job).algorithm,
      jobAllocs: this.#allocs,
    });
    // A blocked evaluation waited for one node. Other full nodes have evaluations of their own.
    const onlyOn = evaluation.Status === evalStatus.blocked ? evaluation.NodeID : '';
    let sinceYield = 0;
    for (const placement of placements) {
      const node = state.node(placement.nodeId);
      const isDue = placement.isUpdate || onlyOn === '' || onlyOn === placement.nodeId;
      const alloc = node && isDue ? this.#place(placer, placement, node) : undefined;
      if (alloc) this.#builder.allocate(deployment.join(alloc, placement));
      else deployment.unplaced(placement);
      if (++sinceYield % placementsPerYield === 0) yield yieldPoint;
    }
  }

  #place(placer: NodePlacer, placement: SystemPlacement, node: Node): Allocation | undefined {
    const { group } = placement;
    const outcome = placer.place({ ...placement, node });
    if (outcome.kind === 'filtered') {
      const metric = mergeMetrics(this.#filtered.get(group.Name), placer.metric(node, outcome));
      this.#filtered.set(group.Name, metric);
      return undefined;
    }
    this.#queued.set(group.Name, (this.#queued.get(group.Name) ?? 0) + 1);
    if (!placement.isUpdate) this.#countsOf(group.Name).place++;
    if (outcome.kind === 'placed') {
      this.#hasPlaced.add(group.Name);
      const { ID: byId } = outcome.alloc;
      for (const evicted of outcome.evicted)
        this.#builder.preempt(preemptedAllocation(evicted, { byId, nowNs: this.#nowNs }));
      this.#countsOf(group.Name).preemptions += outcome.evicted.length;
      return outcome.alloc;
    }
    this.#blockedNodes.add(node.ID);
    if (this.#failures.has(group)) this.#failures.coalesce(group);
    else this.#failures.add(group, placer.metric(node, outcome));
    return undefined;
  }

  /** A group that no node will ever take is a failure; a node that is simply not meant is none. */
  #reportFiltered(diff: SystemDiff): void {
    const running = new Set(
      [...diff.ignore, ...diff.update.map((item) => item.alloc)].map((a) => a.TaskGroup),
    );
    for (const group of this.#job?.TaskGroups ?? []) {
      const metric = this.#filtered.get(group.Name);
      if (!metric || this.#hasPlaced.has(group.Name) || running.has(group.Name)) continue;
      if (!this.#failures.has(group)) this.#failures.add(group, metric);
    }
  }
}

function isDown({ alloc }: Outdated): boolean {
  return (
    alloc.DeploymentStatus?.Healthy === false || isAllocRestarting(alloc) || isAllocBrokenByRestart(alloc)
  );
}

// Paces a system job's update without a deployment, on older clients: a number of allocations at a time, with a delay between steps. The pace does not
// depend on what triggered the evaluation, such as a new node or a partly rejected plan.

/** The batch size and delay of one step of a system job's rolling update. */
interface RollingStep {
  /** how many may be replaced now */
  readonly parallel: number;
  /** nanoseconds until more may be replaced */
  readonly waitNs: number;
}

/**
 * Returns how many of a system job's allocations its rolling update may replace now, and how long it waits before the
 * next ones. Undefined if all are updated at once.
 */
export function rollingStep(job: Job, allocs: readonly Allocation[], nowNs: number): RollingStep | undefined {
  const update =
    job.Update.MaxParallel > 0 ? job.Update : job.TaskGroups?.find((group) => group.Update)?.Update;
  if (!update || update.MaxParallel <= 0 || update.Stagger <= 0) return undefined;
  const recent = replacedAt(job, allocs).filter((atNs) => nowNs - atNs < update.Stagger);
  const sinceNs = recent.length === 0 ? 0 : nowNs - Math.min(...recent);
  return { parallel: Math.max(0, update.MaxParallel - recent.length), waitNs: update.Stagger - sinceNs };
}

/** When allocations of this version took the place of older ones, Unix nanoseconds. */
function replacedAt(job: Job, allocs: readonly Allocation[]): number[] {
  const replaced = new Set<string>();
  for (const alloc of allocs) if (alloc.DesiredDescription === stopReason.updating) replaced.add(alloc.ID);
  if (replaced.size === 0) return [];
  return allocs
    .filter(
      (alloc) => alloc.Job?.JobModifyIndex === job.JobModifyIndex && replaced.has(alloc.PreviousAllocation),
    )
    .map((alloc) => alloc.CreateTime);
}
