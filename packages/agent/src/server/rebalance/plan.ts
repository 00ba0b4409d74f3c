// SPDX-License-Identifier: MPL-2.0
// Plans a rebalancing: which groups are spread unevenly, which of them may be moved now, and where to. Pure, so that the
// same state always gives the same plan. Nothing is stored between steps but the moved allocations themselves.

import type { Allocation, Job, Node, TaskGroup } from '@serai/api';
import { type SlicedWork, seededRandom } from '#base';
import {
  isSkippedGroup,
  isTerminal,
  mountsFromNode,
  reportedHealth,
  ServingCount,
  servingLevel,
} from '#model';
import { hostRequests, jobTargetsNode, planEvenSpread, type SpreadMove, type UnevenGroup } from '#scheduler';
import { isTerminalDeployment, type StateReader } from '#state';
import { acceptsAllocs } from '../nodes/node-evaluations.ts';

/** Why a group has no moves now. */
interface Obstacle {
  readonly status: 'moving' | 'failed' | 'skipped';
  readonly reason: string;
}

/** A group that is spread unevenly, or whose moves have not ended well yet. */
export interface GroupPlan {
  readonly job: Job;
  readonly group: TaskGroup;
  readonly status: 'ready' | Obstacle['status'];
  readonly reason: string;
  readonly moves: readonly SpreadMove[];
}

/** What a rebalancing covers. */
export interface RebalanceScope {
  readonly region: string;
  readonly jobs: Iterable<Job>;
  /** Whether a node may receive allocations. By default all may. */
  readonly isTarget?: (node: Node) => boolean;
  readonly maxPerGroup?: number;
}

/** A group's allocations, without those of an earlier job with the same ID. */
interface GroupView {
  readonly job: Job;
  readonly group: TaskGroup;
  readonly allocs: readonly Allocation[];
  readonly live: readonly Allocation[];
}

/** Plans the moves that spread the groups of service jobs evenly. Groups that are even and settled are left out. */
export function* planRebalance(state: StateReader, scope: RebalanceScope): SlicedWork<GroupPlan[]> {
  const { region, jobs, isTarget = () => true, maxPerGroup = Number.POSITIVE_INFINITY } = scope;
  const targets = [...state.nodes()].filter((node) => acceptsAllocs(node) && isTarget(node));
  const held: GroupPlan[] = [];
  const groups: UnevenGroup[] = [];
  for (const job of jobs) {
    const views = groupViews(state, job);
    if (views.length > 0) yield;
    for (const view of views) {
      const { group, live } = view;
      const obstacle = obstacleOf(state, view);
      const isListed = (obstacle && obstacle.status !== 'skipped') || isUneven(view, targets);
      if (!isListed) continue;
      if (obstacle) held.push({ job, group, ...obstacle, moves: [] });
      else {
        const failed = failedTargets(view);
        groups.push({ job, group, allocs: live, isTarget: (node) => isTarget(node) && !failed.has(node.ID) });
      }
    }
  }
  const deps = { random: seededRandom(1), nowNs: () => 0, region };
  const planned = yield* planEvenSpread({ state, deps, groups, maxPerGroup });
  const movable = [...planned].map(([{ job, group }, moves]): GroupPlan => {
    const reason = 'no node with fewer of its allocations suits it and has capacity';
    return moves.length > 0
      ? { job, group, status: 'ready', reason: '', moves }
      : { job, group, status: 'skipped', reason, moves };
  });
  return [...movable, ...held];
}

/** Returns the moves of a plan that the group's `migrate` block allows at once, or none if the plan is out of date. */
export function dueMoves(state: StateReader, { job, group, moves }: GroupPlan): readonly SpreadMove[] {
  const current = moves.length > 0 ? state.job(job.Namespace, job.ID) : undefined;
  if (!current || current.JobModifyIndex !== job.JobModifyIndex) return [];
  const view = groupViews(state, current).find((each) => each.group.Name === group.Name);
  if (!view || obstacleOf(state, view)) return [];
  return moves.slice(0, batchSize(group)).filter(({ alloc }) => view.live.some(({ ID }) => ID === alloc.ID));
}

const batchSize = ({ Migrate }: TaskGroup): number => Migrate?.Surge || (Migrate?.MaxParallel ?? 1);

function groupViews(state: StateReader, job: Job): GroupView[] {
  const groups =
    job.Type === 'service' && !job.Stop ? (job.TaskGroups ?? []).filter(({ Count }) => Count > 1) : [];
  if (groups.length === 0) return [];
  const byGroup = Map.groupBy(state.allocsByJob(job.Namespace, job.ID), ({ TaskGroup }) => TaskGroup);
  return groups.map((group) => {
    const allocs = byGroup.get(group.Name) ?? [];
    return { job, group, allocs, live: allocs.filter((alloc) => !isTerminal(alloc)) };
  });
}

/** Whether one of the job's nodes has at least two allocations of the group fewer than another. */
function isUneven({ job, live }: GroupView, targets: readonly Node[]): boolean {
  const byNode = Map.groupBy(live, ({ NodeID }) => NodeID);
  const most = byNode.values().reduce((known, { length }) => Math.max(known, length), 0);
  return (
    most >= 2 &&
    targets.some((node) => (byNode.get(node.ID)?.length ?? 0) <= most - 2 && jobTargetsNode(job, node))
  );
}

const isBroken = ({ ClientStatus, DeploymentStatus }: Allocation): boolean =>
  ClientStatus === 'failed' || DeploymentStatus?.Healthy === false;

/** Returns the nodes on which an allocation failed after a move there. Trying them again could go on forever. */
function failedTargets({ allocs }: GroupView): Set<string> {
  const broken = allocs.filter(isBroken);
  return new Set(
    allocs.flatMap(({ DesiredTransition: { MoveTo }, CreateIndex }) =>
      MoveTo && broken.some((each) => each.NodeID === MoveTo && each.CreateIndex > CreateIndex)
        ? [MoveTo]
        : [],
    ),
  );
}

function obstacleOf(state: StateReader, view: GroupView): Obstacle | undefined {
  const reason = whyTied(view.group) ?? whyUpdating(state, view);
  if (reason !== undefined) return { status: 'skipped', reason };
  const { group, allocs, live } = view;
  const staying = live.filter((alloc) => !alloc.DesiredTransition.Migrate);
  const serving = new ServingCount(state, staying, null).atLeast(servingLevel.full);
  if (live.length === group.Count && serving === group.Count) return undefined;
  const wasMoved = allocs.some(({ DesiredTransition }) => DesiredTransition.MoveTo);
  return (
    (wasMoved ? progressOfMoves(state, view) : undefined) ?? {
      status: 'skipped',
      reason: 'not all of its allocations are running and healthy',
    }
  );
}

/** Returns how the moves of an unsettled group stand, or undefined if something else unsettles it. */
function progressOfMoves(state: StateReader, { job, group, allocs, live }: GroupView): Obstacle | undefined {
  const isBlocked = state
    .evalsByJob(job.Namespace, job.ID)
    .some(({ Status, FailedTGAllocs }) => Status === 'blocked' && FailedTGAllocs?.[group.Name]);
  if (isBlocked) return { status: 'failed', reason: "a replacement can't be placed" };
  if (allocs.some((alloc) => isBroken(alloc) && alloc.DesiredStatus === 'run' && alloc.NextAllocation === ''))
    return { status: 'failed', reason: 'a replacement is unhealthy' };
  // The client gives its verdict within the `healthy_deadline`.
  const isAwaited = (alloc: Allocation): boolean =>
    alloc.DesiredTransition.Migrate === true || reportedHealth(alloc) === undefined;
  return live.some(isAwaited) ? { status: 'moving', reason: 'a replacement is not healthy yet' } : undefined;
}

/** Returns why a group's allocations must stay on their nodes, if they must. */
export function whyTied(group: TaskGroup): string | undefined {
  const { EphemeralDisk: disk } = group;
  if (hostRequests(group, '').length > 0) return 'it uses a host volume';
  if (mountsFromNode(group)) return 'a container mounts a volume, path or device of its node';
  if (disk?.Sticky || disk?.Migrate) return 'it keeps the data of its ephemeral_disk';
  return batchSize(group) === 0 ? 'its migrate block has max_parallel = 0' : undefined;
}

/** A replacement may get the newest version, so a move must not become part of an update, nor retry a failed one. */
function whyUpdating(state: StateReader, { job, live }: GroupView): string | undefined {
  const deployment = state.latestDeployment(job.Namespace, job.ID);
  const isUnfinished =
    (deployment !== undefined && !isTerminalDeployment(deployment)) ||
    live.some(({ Job, TaskGroup }) => Job?.Version !== job.Version && !isSkippedGroup(job, TaskGroup));
  return isUnfinished ? 'its latest update is not complete' : undefined;
}
