// SPDX-License-Identifier: MPL-2.0
// What a reboot does to the allocations of a node: which move, which stay, and which services are down. Pure.

import type { Allocation, Node, TaskGroup } from '@serai/api';
import { type SlicedWork, seededRandom } from '#base';
import {
  findTaskGroup,
  isTerminal,
  projectLock,
  runsOnce,
  servingLevel,
  servingLevelOf,
  withDependencies,
} from '#model';
import { simulateMoves } from '#scheduler';
import type { StateReader } from '#state';
import { drainObstacles, hasReplica } from '../drain/drain-plan.ts';
import { isInterruptedByDrain } from '../drain/start-first.ts';
import { whyTied } from '../rebalance/plan.ts';

/** What identifies a task group. */
export type GroupRef = Pick<Allocation, 'Namespace' | 'JobID' | 'TaskGroup'>;

/** A group, and how many of its instances served before a reboot. */
export interface ServingGroup extends GroupRef {
  readonly Serving: number;
  /** Whether the drain replaces some of them on other nodes. */
  readonly Moves: boolean;
}

/** The effects of rebooting one node now. */
export interface Workloads {
  /** The IDs of the allocations that run until the shutdown, and start again after the boot. */
  readonly staying: string[];
  /** The groups that serve on the node. */
  readonly groups: ServingGroup[];
  /** By the name of a group: why it will be down. */
  readonly outages: Map<string, string>;
  /** The names of the groups whose batch work is cut short. */
  readonly interrupted: string[];
  /** The names of the groups that can't spare their instance on the node. */
  readonly blocking: string[];
}

/** Names a group in messages. */
export const groupName = ({ Namespace, JobID, TaskGroup }: GroupRef): string =>
  `${Namespace}/${JobID}.${TaskGroup}`;

/** Returns the allocations of a group that serve, at least in part. */
export const servingAllocs = (state: StateReader, { Namespace, JobID, TaskGroup }: GroupRef): Allocation[] =>
  state
    .activeAllocsIncludingPurged(Namespace, JobID)
    .filter(
      (each) => each.TaskGroup === TaskGroup && servingLevelOf(state, each, null) >= servingLevel.unproven,
    );

const isLongRunning = ({ Job: job }: Allocation, group: TaskGroup): boolean =>
  (job?.Type === 'service' || job?.Type === 'system') && !runsOnce(group);

/** Plans the reboot of a node, or of a server that has none. */
export function* planWorkloads(
  state: StateReader,
  node: Node | undefined,
  region: string,
): SlicedWork<Workloads> {
  const plan: Workloads = { staying: [], groups: [], outages: new Map(), interrupted: [], blocking: [] };
  if (!node) return plan;
  const live = state.allocsByNode(node.ID).filter((alloc) => !isTerminal(alloc));
  const movable = yield* movableAllocs(state, live, region);
  const hasOtherNodes = [...state.nodes()].length > 1;
  const obstacles = drainObstacles(state, live);

  for (const [name, allocs] of Map.groupBy(live, groupName)) {
    const [first] = allocs;
    const group = first && findTaskGroup(first.Job, first.TaskGroup);
    if (!first || !group) continue;
    const serving = servingAllocs(state, first);
    const servesElsewhere = serving.some(({ NodeID }) => NodeID !== node.ID);
    // The drain stops a replica, which hands over its role. Only an eligible node gets it back.
    const handsOver = hasReplica(first) && servesElsewhere && node.SchedulingEligibility === 'eligible';
    const staying = handsOver ? [] : allocs.filter(({ ID }) => !movable.has(ID));
    plan.staying.push(...staying.map(({ ID }) => ID));

    if (!isLongRunning(first, group)) plan.interrupted.push(name);
    if (!isLongRunning(first, group) || !serving.some(({ NodeID }) => NodeID === node.ID)) continue;
    const { Namespace, JobID, TaskGroup } = first;
    const Moves = allocs.some(({ ID }) => movable.has(ID));
    plan.groups.push({ Namespace, JobID, TaskGroup, Moves, Serving: serving.length });

    const isOnlyHere = staying.length === allocs.length && !servesElsewhere;
    const announce = (why: string) => plan.outages.set(name, why + dependentsNote(state, first));
    if (isOnlyHere) announce(whyTied(group) ?? 'no other machine can run it');
    else if (!servesElsewhere && isInterruptedByDrain(state, first))
      announce('its only instance stops before it starts on another machine');
    // A group that no other node runs or can run has nothing to wait for.
    const isSpread = !isOnlyHere || (allocs.length < group.Count && hasOtherNodes);
    if (isSpread && allocs.some(({ ID }) => obstacles.get(ID))) plan.blocking.push(name);
  }
  return plan;
}

/** Returns the locks of the projects that can't be released while a node is ineligible, because they need it. */
export function boundProjects(state: StateReader, nodeId: string, { staying }: Workloads): string[] {
  const volumes = state.node(nodeId)?.HostVolumes ?? {};
  const hasVolumeHere = ({ Volumes }: TaskGroup): boolean =>
    Object.values(Volumes ?? {}).some((each) => each?.Type === 'host' && Object.hasOwn(volumes, each.Source));

  const ofVolumes = [...state.jobs()].filter(({ TaskGroups }) => TaskGroups?.some(hasVolumeHere));
  const ofAllocs = staying.flatMap((id) => state.alloc(id)?.Job ?? []);
  return [...new Set([...ofVolumes, ...ofAllocs].map(projectLock))];
}

/** Names the services that declare a dependency on a group, directly or not, as a sentence to append. */
function dependentsNote(state: StateReader, { Namespace, JobID, TaskGroup }: GroupRef): string {
  const job = state.job(Namespace, JobID);
  const names = job?.TaskGroups?.filter(
    (each) => each.Name !== TaskGroup && each.Count > 0 && !runsOnce(each),
  )
    .map(({ Name }) => Name)
    .filter((name) => withDependencies(job, [name]).has(TaskGroup));
  return names?.length ? `. These depend on it: ${names.join(', ')}` : '';
}

/** Returns the IDs of the service instances that fit on another node. A group that serves nothing would stall the drain. */
function* movableAllocs(
  state: StateReader,
  onNode: readonly Allocation[],
  region: string,
): SlicedWork<Set<string>> {
  const allocs = onNode.filter((alloc) => {
    const group = findTaskGroup(alloc.Job, alloc.TaskGroup);
    if (alloc.Job?.Type !== 'service' || !group || runsOnce(group) || whyTied(group)) return false;
    return servingAllocs(state, alloc).length > 0;
  });
  const deps = { random: seededRandom(1), nowNs: () => 0, region };
  const leaving = new Set(onNode.map(({ NodeID }) => NodeID));
  const moves = yield* simulateMoves({ state, deps, allocs, leaving });
  return new Set(moves.filter(({ to }) => to).map(({ alloc }) => alloc.ID));
}
