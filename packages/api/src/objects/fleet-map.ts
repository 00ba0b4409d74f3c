// SPDX-License-Identifier: MPL-2.0
// The node map: all of a region's nodes in a columnar format that stays small for thousands of nodes. Not in Nomad.

import { bool, int, list, type Static, str, struct } from '../schema.ts';

/** The node states of the node map, indexed by the number in its `State` column. */
export const nodeMapStates = [
  'ready',
  'ineligible',
  'draining',
  'initializing',
  'disconnected',
  'down',
] as const;

/** The states and utilization of a region's nodes, in columns. */
export const NodeMap = struct('NodeMap', {
  /** false: only nodes that changed since the index that was named */
  All: bool,
  /** names that the columns of the same kind count from 0 */
  Datacenters: list(str),
  Pools: list(str),
  Classes: list(str),
  ID: list(str),
  Name: list(str),
  Datacenter: list(int),
  Pool: list(int),
  Class: list(int),
  State: list(int),
  /** what is promised, in thousandths of what the node has to give */
  Memory: list(int),
  CPU: list(int),
  Disk: list(int),
  /** MiB that it has to give */
  MemoryMB: list(int),
  Allocations: list(int),
  /** ids of nodes that are no more */
  Gone: list(str),
});
export interface NodeMap extends Static<typeof NodeMap> {}
