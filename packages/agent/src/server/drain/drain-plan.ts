// SPDX-License-Identifier: MPL-2.0
// Which allocations leave draining nodes now. Pure.
//
//   service        as many at a time as the group's migrate block allows, counted over all nodes and with those
//                  that are failing; with `surge`, each keeps running until its replacement is healthy
//                  one that other nodes have no capacity for keeps running until the deadline
//   Compose service   keeps running in the same way if its updates start first, for as long as it serves
//   batch, sysbatch, groups that run once   left to end by themselves until the deadline
//   system         when everything else is gone; IgnoreSystemJobs leaves these and sysbatch alone
//   deadline passed (or forced)   everything that is left, at once
//   replicated volume   its last healthy members stay even after the deadline, unless the drain is forced
//   drain for a reboot   leaves the allocations that the reboot has listed

import type { Allocation, DrainStrategy, Job, TaskGroup } from '@serai/api';
import {
  availabilityOf,
  awaitsDisk,
  findTaskGroup,
  hasFinished,
  isAllocRestarting,
  isBrokenAlloc,
  isClientTerminal,
  isHealthyReplica,
  isServerTerminal,
  isSystemLike,
  isTerminal,
  migrateSurge,
  neededDuringDrain,
  replicatedVolume,
  reportedHealth,
  runsOnce,
  ServingCount,
  servingLevel,
  spareReplicas,
  withDependencies,
} from '#model';
import type { CapacityReport } from '#scheduler';
import type { StateReader } from '#state';
import { stayingAllocs } from '../core/reboot-turn.ts';
import { withoutRoom } from './room.ts';
import { awaitsUpdate, inheritsSurge, isSurging, replacementsOf } from './start-first.ts';

/** A node whose drain has finished. */
export interface DrainedNode {
  readonly nodeId: string;
  readonly deadlineReached: boolean;
}

/** The next step of all node drains: allocations to migrate, finished nodes and the next deadline. */
export interface DrainPlan {
  /** Allocations to mark for migration to other nodes now. */
  readonly migrate: readonly Allocation[];
  /** IDs of those among them that keep running until their replacement is healthy. */
  readonly surge: ReadonlySet<string>;
  /** Nodes with nothing left to drain. */
  readonly complete: readonly DrainedNode[];
  /** The next deadline in Unix milliseconds, or undefined if only a commit can change anything. */
  readonly wakeAtMs: number | undefined;
  /** Whether an allocation stays only because no other node has capacity for it. */
  readonly waitsForRoom: boolean;
}

/** Decides which allocations to migrate off the given nodes now, and which drains are complete. */
export function planDrains(state: StateReader, nodeIds: Iterable<string>, nowMs: number): DrainPlan {
  const plan = new Planner(state, nowMs);
  for (const nodeId of nodeIds) plan.addNode(nodeId);
  return plan.finish();
}

/** Returns a drain's deadline in Unix milliseconds: Infinity if there is none, and -Infinity if it is forced. */
export function drainDeadlineMs(drain: DrainStrategy): number {
  if (drain.Deadline < 0) return Number.NEGATIVE_INFINITY;
  const deadlineMs = Date.parse(drain.ForceDeadline);
  return drain.Deadline > 0 && deadlineMs > 0 ? deadlineMs : Number.POSITIVE_INFINITY;
}

/** Whether a replacement on another node has yet to copy an ephemeral disk from this one. */
function isHandingOverDisk(state: StateReader, nodeId: string): boolean {
  return state.allocsByNode(nodeId).some(({ NextAllocation }) => {
    const heir = NextAllocation === '' ? undefined : state.alloc(NextAllocation);
    return heir !== undefined && awaitsDisk(heir);
  });
}

class Planner {
  readonly #state: StateReader;
  readonly #nowMs: number;
  readonly #migrate = new Map<string, Allocation>();
  readonly #surge = new Set<string>();
  readonly #complete: DrainedNode[] = [];
  /** The allocations of services on draining nodes. */
  readonly #services: Allocation[] = [];
  /** Those among them that serve, and are next to leave if they fit elsewhere. */
  readonly #next: Allocation[] = [];
  #wakeAtMs = Number.POSITIVE_INFINITY;

  constructor(state: StateReader, nowMs: number) {
    this.#state = state;
    this.#nowMs = nowMs;
  }

  addNode(nodeId: string): void {
    const drain = this.#state.node(nodeId)?.DrainStrategy;
    if (!drain) return;
    const deadlineMs = drainDeadlineMs(drain);
    const deadlineReached = deadlineMs <= this.#nowMs;

    const staying = stayingAllocs(this.#state, nodeId);
    const left = this.#state
      .allocsByNode(nodeId)
      .filter((alloc) => !isClientTerminal(alloc) && !staying.has(alloc.ID));
    const drained = drain.IgnoreSystemJobs ? left.filter((alloc) => !isSystemLike(jobTypeOf(alloc))) : left;
    const system = drained.filter((alloc) => jobTypeOf(alloc) === 'system');
    const others = drained.filter((alloc) => jobTypeOf(alloc) !== 'system');
    if (others.length + system.length === 0) {
      if (deadlineReached || !isHandingOverDisk(this.#state, nodeId))
        this.#complete.push({ nodeId, deadlineReached });
      else this.#wakeAtMs = Math.min(this.#wakeAtMs, deadlineMs);
      return;
    }

    if (deadlineReached) {
      const { kept = [], rest = [] } = Object.groupBy(others, (alloc) =>
        drain.Deadline >= 0 && hasReplica(alloc) ? 'kept' : 'rest',
      );
      for (const alloc of kept) this.#services.push(alloc);
      this.#move(kept.length > 0 ? rest : [...rest, ...system]);
      // Those that wait for a surge replacement are marked again, without surge.
      for (const alloc of others) if (isSurging(alloc)) this.#migrate.set(alloc.ID, alloc);
      return;
    }

    this.#wakeAtMs = Math.min(this.#wakeAtMs, deadlineMs);
    if (others.length === 0) this.#move(system);
    for (const alloc of others)
      if (alloc.Job?.Type === 'service' && !runsOnce(findTaskGroup(alloc.Job, alloc.TaskGroup)))
        this.#services.push(alloc);
  }

  finish(): DrainPlan {
    for (const allocs of Map.groupBy(this.#services, groupKey).values()) this.#moveWithinLimit(allocs);
    const staying = withoutRoom(this.#state, this.#next, this.#services);
    for (const id of staying.keys()) {
      this.#migrate.delete(id);
      this.#surge.delete(id);
    }
    return {
      waitsForRoom: staying.size > 0,
      migrate: [...this.#migrate.values()],
      surge: this.#surge,
      complete: this.#complete,
      wakeAtMs: Number.isFinite(this.#wakeAtMs) ? this.#wakeAtMs : undefined,
    };
  }

  /** Marks allocations for migration to other nodes, except those already stopped or migrating. */
  #move(allocs: readonly Allocation[]): void {
    for (const alloc of allocs) if (isMovable(alloc)) this.#migrate.set(alloc.ID, alloc);
  }

  /** Migrates as many of one group's allocations on draining nodes as the group can spare. */
  #moveWithinLimit(onNodes: readonly Allocation[]): void {
    const [first] = onNodes;
    const job = first && this.#state.job(first.Namespace, first.JobID);
    const group = first && findTaskGroup(job, first.TaskGroup);
    // The allocations of a stopped or removed job or group are stopped anyway.
    if (!job || job.Stop || !group) return;

    for (const alloc of onNodes.filter(isSurging))
      if (isBrokenAlloc(this.#state, alloc) || shouldStopSurging(this.#state, alloc, group))
        this.#migrate.set(alloc.ID, alloc);

    const movable = onNodes.filter(isMovable);
    if (replicatedVolume(group)) this.#moveReplicas(movable, job, group);
    else this.#moveInstances(movable, job, group);
  }

  #moveReplicas(movable: readonly Allocation[], job: Job, group: TaskGroup): void {
    for (const alloc of movable) {
      const staying = this.#remaining(job, group);
      if (!isNeededReplica(this.#state, alloc, { group, staying })) this.#move([alloc]);
    }
  }

  /** Migrates a group's broken instances at once, and the others, worst first, as surge or spare capacity allows. */
  #moveInstances(movable: readonly Allocation[], job: Job, group: TaskGroup): void {
    // Moving an unhealthy allocation doesn't reduce availability.
    this.#move(movable.filter((alloc) => isDown(this.#state, alloc, group)));
    const serving = new ServingCount(this.#state, this.#remaining(job, group), group.Migrate);
    const worstFirst = movable
      .filter(({ ID }) => !this.#migrate.has(ID))
      .sort((a, b) => serving.levelOf(a) - serving.levelOf(b));

    const surge = migrateSurge(group);
    if (surge > 0) {
      const surging = allocsOf(this.#state, job, group).filter(isSurging);
      const next = worstFirst.slice(0, Math.max(0, surge - surging.length));
      this.#move(next);
      for (const { ID } of next) this.#surge.add(ID);
      return;
    }

    const needed = neededDuringDrain(group);
    for (const alloc of worstFirst) {
      // An instance finishes its start first, unless the group can spare one more.
      if (isStarting(alloc) ? serving.atLeast(servingLevel.full) <= needed : !serving.mayStop(alloc, needed))
        continue;
      serving.remove(alloc);
      this.#move([alloc]);
      this.#next.push(alloc);
      if (inheritsSurge(this.#state, alloc) || awaitsUpdate(this.#state, alloc, group))
        this.#surge.add(alloc.ID);
    }
  }

  /** Returns a group's allocations on all nodes, except those that are migrating. */
  #remaining(job: Job, group: TaskGroup): Allocation[] {
    return allocsOf(this.#state, job, group).filter(
      (alloc) => isMovable(alloc) && !this.#migrate.has(alloc.ID),
    );
  }
}

function allocsOf(state: StateReader, job: Job, group: TaskGroup): Allocation[] {
  return state.allocsByJob(job.Namespace, job.ID).filter((alloc) => alloc.TaskGroup === group.Name);
}

function jobTypeOf(alloc: Allocation): string {
  return alloc.Job?.Type ?? '';
}

/** Whether an allocation has a member of a replicated volume. */
export const hasReplica = ({ Job: job, TaskGroup: name }: Allocation): boolean =>
  job?.Type === 'service' && replicatedVolume(findTaskGroup(job, name)) !== undefined;

/** Whether a group can't spare a replica. One that is starting or impaired counts if too few others are healthy. */
function isNeededReplica(
  state: StateReader,
  alloc: Allocation,
  { group, staying }: { readonly group: TaskGroup; readonly staying: readonly Allocation[] },
): boolean {
  const spare = spareReplicas(state, group, staying);
  return isHealthyReplica(state, alloc) ? spare < 1 : spare < 0 && availabilityOf(state, alloc) !== 'down';
}

function isMovable(alloc: Allocation): boolean {
  return !isServerTerminal(alloc) && alloc.DesiredTransition.Migrate !== true;
}

/** Whether an allocation never became healthy, or serves nothing any more, as opposed to one that is still starting. */
const isDown = (state: StateReader, alloc: Allocation, group: TaskGroup): boolean =>
  isBrokenAlloc(state, alloc) ||
  (alloc.DeploymentStatus?.Healthy === true && availabilityOf(state, alloc, group.Migrate) === 'down');

/**
 * Whether a Compose service should stop without a healthy replacement: it is down, the replacement has exited, or a
 * dependency can't be placed.
 */
const shouldStopSurging = (state: StateReader, alloc: Allocation, group: TaskGroup): boolean =>
  inheritsSurge(state, alloc) &&
  (isDown(state, alloc, group) ||
    replacementsOf(state, alloc).some(hasFinished) ||
    hasStrandedDependency(state, alloc));

/** Whether a group that an allocation depends on, such as its database, was drained from its node and fits nowhere else. */
function hasStrandedDependency(
  state: StateReader,
  { Namespace, JobID, NodeID, TaskGroup: own }: Allocation,
): boolean {
  const job = state.job(Namespace, JobID);
  const needed = job && withDependencies(job, [own]);
  const unplaced = state
    .evalsByJob(Namespace, JobID)
    .flatMap(({ Status, FailedTGAllocs }) => (Status === 'blocked' ? Object.keys(FailedTGAllocs ?? {}) : []))
    .filter((name) => name !== own && needed?.has(name));
  return state
    .allocsByJob(Namespace, JobID)
    .some(
      (each) =>
        unplaced.includes(each.TaskGroup) &&
        each.NodeID === NodeID &&
        each.DesiredTransition.Migrate &&
        isServerTerminal(each) &&
        replacementsOf(state, each).length === 0,
    );
}

/** Maps each allocation that a drain can't stop to the number of failing instances elsewhere that prevent it. */
export function drainObstacles(state: StateReader, onNode: readonly Allocation[]): Map<string, number> {
  const groups = Map.groupBy(onNode.filter(isMovable), groupKey);
  const obstacles = new Map([...groups.values()].flatMap((allocs) => obstaclesInGroup(state, allocs)));
  const hasFailed = (each: Allocation): boolean =>
    reportedHealth(each) === false || each.ClientStatus === 'failed';
  for (const alloc of onNode.filter(isSurging))
    if (replacementsOf(state, alloc).some(hasFailed)) obstacles.set(alloc.ID, 1);
  return obstacles;
}

/** Maps each allocation of a draining node that keeps running for lack of capacity elsewhere to what is lacking. */
export function drainShortages(
  state: StateReader,
  onNode: readonly Allocation[],
): Map<string, CapacityReport> {
  const mayWait = (alloc: Allocation): boolean => {
    const job = state.job(alloc.Namespace, alloc.JobID);
    const group = findTaskGroup(job, alloc.TaskGroup);
    if (job?.Type !== 'service' || !group || runsOnce(group) || replicatedVolume(group)) return false;
    return isMovable(alloc) && migrateSurge(group) === 0 && !isDown(state, alloc, group);
  };
  const isDraining = onNode.some(({ NodeID }) => state.node(NodeID)?.DrainStrategy);
  return withoutRoom(state, isDraining ? onNode.filter(mayWait) : [], onNode);
}

/** Returns the IDs of one group's allocations that a drain can't stop, each with the number of failing instances. */
function obstaclesInGroup(state: StateReader, onNode: readonly Allocation[]): [string, number][] {
  const [first] = onNode;
  const job = first && state.job(first.Namespace, first.JobID);
  const group = first && findTaskGroup(job, first.TaskGroup);
  if (job?.Type !== 'service' || !group || runsOnce(group) || migrateSurge(group) > 0) return [];

  const staying = allocsOf(state, job, group);
  if (replicatedVolume(group)) {
    const failing = ({ ID }: Allocation): number =>
      group.Count - 1 - staying.filter((each) => each.ID !== ID && isHealthyReplica(state, each)).length;
    return onNode
      .filter((alloc) => isNeededReplica(state, alloc, { group, staying }))
      .map((alloc) => [alloc.ID, failing(alloc)]);
  }

  const serving = new ServingCount(state, staying, group.Migrate);
  // An instance that is starting, or that this drain replaces, only delays the drain.
  const recovering = staying.filter(
    (each) => !isTerminal(each) && (each.NodeID === first.NodeID || isStarting(each)),
  );
  const recoveringCount = new ServingCount(state, recovering, group.Migrate);
  return onNode.flatMap((alloc): [string, number][] => {
    const level = serving.levelOf(alloc);
    const expected = recoveringCount.atLeast(servingLevel.none) - recoveringCount.atLeast(level);
    if (serving.mayStop(alloc, neededDuringDrain(group) - expected)) return [];
    return [[alloc.ID, group.Count - serving.atLeast(level) - expected]];
  });
}

const groupKey = (alloc: Allocation): string =>
  `${alloc.Namespace}\u0000${alloc.JobID}\u0000${alloc.TaskGroup}`;

/** Whether an allocation is in a start or restart that its client will report on. */
const isStarting = (alloc: Allocation): boolean =>
  reportedHealth(alloc) === undefined || isAllocRestarting(alloc);
