// SPDX-License-Identifier: MPL-2.0
// Finds nodes for the allocations of one attempt and keeps track of what they take.

import { type Allocation, AllocMetric, type Job, make, type Node, type TaskGroup } from '@serai/api';
import { hash32, type Random, seededRandom } from '#base';
import { allocResourcesTotal, declaredVolumes, isSystemLike, isVolumeRefusal } from '#model';
import { newAllocation } from './alloc-rows.ts';
import type { SchedulerDeps } from './contract.ts';
import { unmetDependency } from './dependencies.ts';
import { csiRule } from './feasible/csi-volumes.ts';
import { Eligibility } from './feasible/eligibility.ts';
import { type GroupChecks, groupChecks } from './feasible/group-checks.ts';
import {
  createdVolumeRule,
  hostVolumeError,
  needsVolumeRules,
  stickyVolumeError,
  writesDockerVolume,
} from './feasible/host-volumes.ts';
import { volumeLocationRule } from './feasible/volume-location.ts';
import { Fleet } from './fleet/fleet.ts';
import { portsWithheldFrom } from './fleet/port-use.ts';
import type { StateView } from './fleet/state-view.ts';
import { groupAsk } from './place/ask.ts';
import { type Candidates, candidatesFor } from './place/candidates.ts';
import { GroupFit } from './place/fit.ts';
import { Proposal } from './place/proposal.ts';
import { QuotaBudget } from './place/quota-budget.ts';
import { settingsFor } from './place/settings.ts';
import { suitsVolumePartners } from './place/volume-partners.ts';
import { EvictionTally } from './preempt/eviction-tally.ts';
import { type Eviction, Preemptor } from './preempt/preemptor.ts';
import { Ranking, type Selection } from './rank/ranking.ts';

/**
 * The state snapshot, evaluation and existing job allocations with which the scheduler selects nodes in one attempt.
 */
export interface PlacerOptions {
  readonly state: StateView;
  readonly deps: SchedulerDeps;
  readonly evalId: string;
  /** of the job */
  readonly namespace: string;
  readonly jobAllocs: readonly Allocation[];
  /** False disables preemption, regardless of the scheduler configuration. */
  readonly preempts?: false;
}

/** A request to the scheduler to find a node for one new allocation. */
export interface PlaceRequest {
  readonly job: Job;
  readonly group: TaskGroup;
  readonly name: string;
  /** nodes to avoid */
  readonly penalty?: readonly string[];
  /** The node of the allocation that a surge replacement will stop. */
  readonly leavingNode?: string | undefined;
  /** taken when it fits */
  readonly preferredNode?: string | undefined;
  /** Limits the placement to the nodes for which it is true. */
  readonly only?: (node: Node) => boolean;
  /** The node with the containers that it must start again. Only its volumes can take it to another. */
  readonly containerNode?: string | undefined;
  /** The allocations whose static ports it takes over. Nothing is preempted for it. */
  readonly beside?: readonly Allocation[];
  /** other fields of the new row */
  readonly row: Pick<
    Parameters<typeof newAllocation>[0],
    'previousId' | 'deploymentId' | 'deploymentStatus' | 'rescheduleTracker'
  >;
}

/** The result of one placement: the new allocation and those that it preempts, or metrics that explain the failure. */
export type PlaceOutcome =
  | { readonly kind: 'placed'; readonly alloc: Allocation; readonly evicted: readonly Allocation[] }
  /** no node will do; the counts say why */
  | { readonly kind: 'failed'; readonly metric: AllocMetric };

interface Stack {
  readonly ranking: Ranking;
  readonly fit: GroupFit;
  readonly hasVolumes: boolean;
  /** Undefined if preemption is disabled for this job type. */
  readonly preemptor: Preemptor | undefined;
}

/** Finds nodes for the allocations of one scheduling attempt, and tracks the resources that they take. */
export class Placer {
  readonly #dynamicVolumes = new Map<string, boolean>();
  readonly #options: PlacerOptions;
  readonly #stacks = new Map<string, Stack>();
  readonly #candidates = new Map<string, Candidates>();
  readonly #waits = new Map<TaskGroup, AllocMetric | undefined>();
  readonly #tally = new EvictionTally();
  readonly #picks: Random;
  readonly #tieSeed: number;
  readonly fleet: Fleet;
  readonly proposal: Proposal;
  /** Undefined if no quota applies. */
  readonly quota: QuotaBudget | undefined;
  /** The node class eligibility found while searching for nodes. */
  readonly eligibility = new Eligibility();
  /** the same for nodes that allocations are on already: kept apart, it explains no failure */
  readonly #present = new Eligibility();

  constructor(options: PlacerOptions) {
    this.#options = options;
    this.fleet = options.deps.fleet ?? new Fleet();
    this.fleet.sync(options.state);
    this.proposal = new Proposal(this.fleet, (address) =>
      portsWithheldFrom(options.namespace, address, options.state),
    );
    this.quota = QuotaBudget.of(
      options.state,
      { namespace: options.namespace, region: options.deps.region },
      this.proposal,
    );
    this.#tieSeed = options.deps.random.int(2 ** 31);
    this.#picks = seededRandom(this.#tieSeed);
  }

  place(request: PlaceRequest): PlaceOutcome {
    const { nowNs } = this.#options.deps;
    const startNs = nowNs();
    const { ranking, fit, preemptor, hasVolumes } = this.#stackOf(request);
    const QuotaExhausted = this.quota?.lacks(request.job, fit.ask.total);
    if (QuotaExhausted)
      return { kind: 'failed', metric: { ...ranking.metric({ failed: true }), QuotaExhausted } };
    const rows = (request.penalty ?? []).flatMap((id) => this.fleet.rowOf(id) ?? []);
    const rule = this.#withContainerNode(request, hasVolumes ? this.#volumeRule(request) : undefined);
    const select = {
      penalty: rows,
      leaving: request.leavingNode === undefined ? undefined : this.fleet.rowOf(request.leavingNode),
      preferred: request.preferredNode === undefined ? undefined : this.fleet.rowOf(request.preferredNode),
      accept: limitedTo(request.only, rule?.accept),
    };
    const suits = hasVolumes ? this.#suitsPartners(request) : undefined;
    // If no node suits them all, the group that does not fit reports why.
    const selection =
      (suits && ranking.select({ ...select, accept: limitedTo(suits, select.accept) })) ??
      ranking.select(select);
    const chosen = selection
      ? { selection, evicted: [] }
      : this.#preempt({ ranking, preemptor }, select.accept);
    if (!chosen) {
      const metric = ranking.metric({ failed: true, timeNs: nowNs() - startNs });
      return { kind: 'failed', metric: withRefusals(metric, rule?.refusals ?? new Map()) };
    }
    const { row, scores } = chosen.selection;
    const resources = fit.offer(row, () => this.#picks.float());
    const node = this.fleet.rows[row]?.node;
    if (!resources || !node) return { kind: 'failed', metric: ranking.metric({ failed: true }) };
    // What whole cores count against a CPU quota depends on the node.
    const beyondQuota =
      fit.ask.cores > 0 &&
      this.quota?.lacks(request.job, allocResourcesTotal({ AllocatedResources: resources }));
    if (beyondQuota)
      return { kind: 'failed', metric: { ...ranking.metric({ failed: true }), QuotaExhausted: beyondQuota } };
    const endNs = nowNs();
    const { previousId, deploymentId, deploymentStatus, rescheduleTracker } = request.row;
    const placed = newAllocation({
      previousId,
      deploymentId,
      deploymentStatus,
      rescheduleTracker,
      id: this.#options.deps.random.uuid(),
      evalId: this.#options.evalId,
      job: request.job,
      name: request.name,
      group: request.group.Name,
      node,
      resources,
      metrics: ranking.metric({ scores, timeNs: endNs - startNs }),
      nowNs: endNs,
    });
    const alloc =
      chosen.evicted.length === 0
        ? placed
        : { ...placed, PreemptedAllocations: chosen.evicted.map((evicted) => evicted.ID) };
    this.proposal.place(row, alloc);
    return { kind: 'placed', alloc, evicted: chosen.evicted };
  }

  /** Returns the placement failure of a group that has to wait for a job in `depends_on`, or undefined. */
  dependencyFailure(job: Job, group: TaskGroup): AllocMetric | undefined {
    if (!job.DependsOn?.length) return undefined;
    if (!this.#waits.has(group)) {
      const WaitingFor = unmetDependency(this.#options.state, job, group);
      this.#waits.set(group, WaitingFor && make(AllocMetric, { WaitingFor }));
    }
    return this.#waits.get(group);
  }

  /** Returns the checks that a node must pass to get a new allocation of a group. */
  checksFor(job: Job, group: TaskGroup): GroupChecks {
    return groupChecks(job, group, { namespace: this.#options.state.namespace?.(job.Namespace) });
  }

  /** Why a node can't keep running the group; undefined when its attributes will do. Free resources are not looked at. */
  refuse(node: Node, job: Job, group: TaskGroup): string | undefined {
    const row = this.fleet.rowOf(node.ID);
    if (row === undefined) return 'node is unknown';
    const filter = this.#present.filterFor(
      { version: job.Version, group: group.Name },
      groupChecks(job, group, { isRunning: true }),
    );
    return filter.refuse(node, this.fleet.classId[row] ?? 0);
  }

  /** Returns a function that gives the reason why a node's volumes don't suit an allocation. Undefined if it needs none. */
  volumeRule(
    of: Pick<PlaceRequest, 'job' | 'group' | 'name'>,
  ): ((node: Node) => string | undefined) | undefined {
    return this.#volumeRule(of)?.accept;
  }

  candidatesOf(job: Job): Candidates {
    const key = JSON.stringify([job.Datacenters, job.NodePool]);
    let candidates = this.#candidates.get(key);
    if (!candidates) {
      // A system job has no other node to choose, and nothing would place it later.
      const absent = isSystemLike(job.Type) ? undefined : this.#options.deps.absent;
      candidates = candidatesFor(this.fleet, job, absent);
      this.#candidates.set(key, candidates);
    }
    return candidates;
  }

  /** Whether a node that suits a group is left out of the candidates because the leader is waiting to hear from it. */
  hasAbsentNode(job: Job, group: TaskGroup): boolean {
    return candidatesFor(this.fleet, job).rows.some((row) => {
      const node = this.fleet.rows[row]?.node;
      return node && this.#options.deps.absent?.has(node.ID) && !this.refuse(node, job, group);
    });
  }

  /** A GroupFit on this attempt's proposal, with the operator's settings. */
  fitFor(job: Job, group: TaskGroup, beside?: readonly Allocation[]): GroupFit {
    const { memoryOversubscription } = settingsFor(this.#options.state, job);
    return new GroupFit(groupAsk(job, group, { memoryOversubscription }), this.proposal, beside);
  }

  /** Returns a preemptor for a group, or undefined if preemption is disabled for the job's type. */
  preemptorFor(job: Job, fit: GroupFit): Preemptor | undefined {
    const { preemption, algorithm } = settingsFor(this.#options.state, job);
    if (!preemption || this.#options.preempts === false) return undefined;
    return new Preemptor({ job, fit, proposal: this.proposal, algorithm, tally: this.#tally });
  }

  /** Applies an eviction to the proposal. Returns false and undoes it if it does not free enough capacity. */
  evict(eviction: Eviction, makesRoom: () => boolean): boolean {
    for (const alloc of eviction.evict) this.proposal.stop(alloc);
    if (makesRoom()) {
      this.#tally.add(eviction.evict);
      return true;
    }
    for (const alloc of eviction.evict) this.proposal.keep(alloc);
    return false;
  }

  /** Numbers from 0 to 1 that choose among free ports. */
  pick(): number {
    return this.#picks.float();
  }

  /** Builds the volume checks that vary within a node class: other writers, and the group's sticky volumes. */
  #volumeRule({ job, group, name }: Pick<PlaceRequest, 'job' | 'group' | 'name'>): CountedRule | undefined {
    const { state } = this.#options;
    const user = { job, group, name };
    const refuseLocation = volumeLocationRule(state, user);
    if (!refuseLocation && !needsVolumeRules(user, (source) => this.#isDynamicVolume(source)))
      return undefined;
    const allPlaced = [...this.proposal.placed()].map(([, alloc]) => alloc);
    const placed = allPlaced.filter(({ JobID, TaskGroup: of }) => JobID === job.ID && of === group.Name);
    const isGone = (alloc: Allocation): boolean => this.proposal.isStopped(alloc);
    const refuseCsi = csiRule(state, user, { placed: allPlaced, isGone });
    const refuseCreated = createdVolumeRule(state, user, allPlaced);
    const refusals = new Map<string, Set<string>>();
    const accept = (node: Node): string | undefined => {
      const others = this.proposal.allocsOf(this.fleet.rowOf(node.ID) ?? -1);
      const location = refuseLocation?.(node);
      const reason =
        // A hold outlasts what else keeps the group away, such as the writer that is stopping.
        (location !== undefined && isVolumeRefusal(location, 'held') ? location : undefined) ??
        refuseCsi?.(node, others) ??
        refuseCreated(node) ??
        hostVolumeError(state, user, { node, others }) ??
        location ??
        stickyVolumeError(state, user, { node, placed, isGone });
      if (reason !== undefined) refusals.set(reason, (refusals.get(reason) ?? new Set()).add(node.ID));
      return reason;
    };
    return { accept, refusals };
  }

  #withContainerNode(request: PlaceRequest, volumes: CountedRule | undefined): CountedRule | undefined {
    const own = request.containerNode && this.#options.state.node(request.containerNode);
    if (!own || (volumes && this.volumeRule(request)?.(own))) return volumes;
    const refusals = volumes?.refusals ?? new Map<string, Set<string>>();
    const reason = `its container is on node ${own.Name}; compose up --force-recreate moves it, without its files outside volumes`;
    const accept = (node: Node): string | undefined => {
      const refusal = volumes?.accept(node);
      if (refusal !== undefined || node.ID === own.ID) return refusal;
      refusals.set(reason, (refusals.get(reason) ?? new Set()).add(node.ID));
      return reason;
    };
    return { accept, refusals };
  }

  #suitsPartners({ job, group }: PlaceRequest): PlaceRequest['only'] {
    const fitOf = (each: TaskGroup): GroupFit => this.fitFor(job, each);
    return suitsVolumePartners(job, group, { state: this.#options.state, proposal: this.proposal, fitOf });
  }

  /** Whether any node offers a dynamic host volume of this name, even one that the state lacks. */
  #isDynamicVolume(name: string): boolean {
    const known =
      this.#dynamicVolumes.get(name) ?? this.fleet.rows.some((row) => row?.node.HostVolumes?.[name]?.ID);
    this.#dynamicVolumes.set(name, known);
    return known;
  }

  #stackOf({ job, group, beside }: PlaceRequest): Stack {
    const key = `${job.Version}/${group.Name}`;
    let stack = beside ? undefined : this.#stacks.get(key);
    if (!stack) {
      const fit = this.fitFor(job, group, beside);
      const ranking = new Ranking({
        proposal: this.proposal,
        job,
        group,
        fit,
        filter: this.eligibility.filterFor(
          { version: job.Version, group: group.Name },
          this.checksFor(job, group),
        ),
        candidates: this.candidatesOf(job),
        algorithm: settingsFor(this.#options.state, job).algorithm,
        tieSeed: this.#tieSeed ^ hash32(group.Name),
        jobAllocs: this.#options.jobAllocs,
      });
      const hasVolumes =
        Object.keys(group.Volumes ?? {}).length > 0 ||
        writesDockerVolume(group) ||
        declaredVolumes(group).length > 0;
      stack = { ranking, fit, hasVolumes, preemptor: beside ? undefined : this.preemptorFor(job, fit) };
      if (!beside) this.#stacks.set(key, stack);
    }
    return stack;
  }

  #preempt(
    { ranking, preemptor }: Pick<Stack, 'ranking' | 'preemptor'>,
    accept: ((node: Node) => string | undefined) | undefined,
  ): { selection: Selection; evicted: readonly Allocation[] } | undefined {
    const eviction = preemptor?.best(ranking.exhaustedRows(), accept);
    if (!eviction) return undefined;
    const { row } = eviction;
    let selection: Selection | undefined;
    const found = this.evict(eviction, () => {
      selection = ranking.select({ preferred: row });
      return selection?.row === row;
    });
    if (!found || !selection) return undefined;
    const nodeId = this.fleet.rows[row]?.node.ID;
    const scores = selection.scores.map((meta) =>
      meta.NodeID === nodeId ? { ...meta, Scores: { ...meta.Scores, preemption: eviction.score } } : meta,
    );
    return { selection: { row, scores }, evicted: eviction.evict };
  }
}

type NodeRule = (node: Node) => string | undefined;
/** A rule with the IDs of the nodes that it has refused, by reason. */
type CountedRule = { readonly accept: NodeRule; readonly refusals: Map<string, Set<string>> };

function limitedTo(only: PlaceRequest['only'], rule: NodeRule | undefined): NodeRule | undefined {
  return only ? (node) => (only(node) ? rule?.(node) : 'not a target') : rule;
}

function withRefusals(metric: AllocMetric, refusals: ReadonlyMap<string, ReadonlySet<string>>): AllocMetric {
  if (refusals.size === 0) return metric;
  const ConstraintFiltered = { ...metric.ConstraintFiltered };
  let NodesFiltered = metric.NodesFiltered;
  for (const [reason, { size }] of refusals) {
    ConstraintFiltered[reason] = (ConstraintFiltered[reason] ?? 0) + size;
    NodesFiltered += size;
  }
  return { ...metric, ConstraintFiltered, NodesFiltered };
}
