// SPDX-License-Identifier: MPL-2.0
// The node map's data, updated from columnar deltas. Pure.

import { type NodeMap, nodeMapStates } from '@serai/api';

/** A client node's state in the web UI's grid of nodes, such as ready, draining or down. */
export type MapState = (typeof nodeMapStates)[number];
/** The resource, such as memory or CPU, whose utilization the web UI's grid of client nodes shows. */
export type MapResource = 'memory' | 'cpu' | 'disk';
/** The attribute, such as the datacenter, by which the web UI's grid of client nodes is grouped. */
export type MapGrouping = 'datacenter' | 'pool' | 'class' | 'state';

/** The data that the web UI's grid of client nodes shows for one node, such as its name, state and utilization. */
export interface MapNode {
  readonly id: string;
  readonly name: string;
  readonly datacenter: string;
  readonly pool: string;
  readonly class: string;
  readonly state: MapState;
  /** Allocated fractions of each resource, from 0 to 1. */
  readonly memory: number;
  readonly cpu: number;
  readonly disk: number;
  readonly memoryMb: number;
  readonly allocations: number;
}

/** All client nodes that the web UI's grid of nodes shows, by ID and sorted by name. */
export type NodeSet = ReadonlyMap<string, MapNode>;

const order = new Intl.Collator('en', { numeric: true });

/**
 * Applies a node update from the server to the web UI's node map, returning the same set if nothing changed. Sorts only
 * after additions or renames, because that can take longer than one animation frame.
 */
export function applyNodeChanges(before: NodeSet, map: NodeMap): NodeSet {
  const ids = map.ID ?? [];
  const removed = map.Gone ?? [];
  if (!map.All && ids.length === 0 && removed.length === 0) return before;
  const nodes = new Map(map.All ? [] : before);
  let isSorted = true;
  for (const [at, id] of ids.entries()) {
    const node = nodeAt(map, at, id);
    isSorted &&= nodes.get(id)?.name === node.name;
    nodes.set(id, node);
  }
  for (const id of removed) nodes.delete(id);
  return isSorted ? nodes : new Map([...nodes].sort(([, a], [, b]) => order.compare(a.name, b.name)));
}

function nodeAt(map: NodeMap, at: number, id: string): MapNode {
  const share = (column: readonly number[] | null): number => (column?.[at] ?? 0) / 1000;
  const named = (names: readonly string[] | null, column: readonly number[] | null): string =>
    names?.[column?.[at] ?? 0] ?? '';
  return {
    id,
    name: map.Name?.[at] ?? id,
    datacenter: named(map.Datacenters, map.Datacenter),
    pool: named(map.Pools, map.Pool),
    class: named(map.Classes, map.Class),
    state: nodeMapStates[map.State?.[at] ?? 0] ?? 'ready',
    memory: share(map.Memory),
    cpu: share(map.CPU),
    disk: share(map.Disk),
    memoryMb: map.MemoryMB?.[at] ?? 0,
    allocations: map.Allocations?.[at] ?? 0,
  };
}

/** The client nodes under one heading, such as a datacenter, in the web UI's grid of nodes. */
export interface NodeGroup {
  readonly name: string;
  readonly nodes: readonly MapNode[];
}

/**
 * Groups client nodes by an attribute, such as the datacenter, for the web UI's grid of nodes, and sorts the groups by
 * name. Nodes keep their order, so utilization never moves them.
 */
export function groupNodes(nodes: Iterable<MapNode>, by: MapGrouping): readonly NodeGroup[] {
  const groups = new Map<string, MapNode[]>();
  for (const node of nodes) {
    const group = groups.get(node[by]);
    if (group) group.push(node);
    else groups.set(node[by], [node]);
  }
  return [...groups]
    .map(([name, own]) => ({ name, nodes: own }))
    .sort((a, b) => order.compare(a.name, b.name));
}

/** Returns the allocated fraction of a resource across all ready nodes. Memory is weighted by node size. */
export function allocatedShare(nodes: Iterable<MapNode>, measure: MapResource): number {
  let used = 0;
  let all = 0;
  for (const node of nodes) {
    if (node.state !== 'ready') continue;
    const weight = measure === 'memory' ? node.memoryMb : 1;
    used += node[measure] * weight;
    all += weight;
  }
  return all > 0 ? used / all : 0;
}
