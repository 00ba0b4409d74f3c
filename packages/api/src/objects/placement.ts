// SPDX-License-Identifier: MPL-2.0
// Placement explanations: why a job's allocations are waiting, and how many more would fit. Not in Nomad.

import { int, list, map, type Static, str, struct } from '../schema.ts';

/** A reason why nodes can't take a group's allocations, with the number of nodes affected. */
export const PlacementObstacle = struct('PlacementObstacle', {
  /** status, pool, datacenter, constraint, driver, neighbour, resource */
  Kind: str,
  /** `${node.class} = gpu`, `draining`, `memory` */
  Text: str,
  Nodes: int,
  /** nodes that nothing else keeps out */
  Only: int,
});
export interface PlacementObstacle extends Static<typeof PlacementObstacle> {}

/** A resource of which no node has enough free for an allocation. Memory and disk are in MiB, and CPU in MHz. */
export const PlacementShortage = struct('PlacementShortage', {
  Resource: str,
  Needed: int,
  /** most that a suitable node has free */
  Most: int,
  /** that node; '' for who may not read nodes */
  NodeID: str,
  NodeName: str,
});
export interface PlacementShortage extends Static<typeof PlacementShortage> {}

/** Explains whether a task group's allocations can be placed, and how many more would fit. */
export const GroupPlacement = struct('GroupPlacement', {
  Group: str,
  /** allocations that the job asks for */
  Count: int,
  /** that run or start */
  Placed: int,
  /** nodes of the region */
  Nodes: int,
  /** nodes that would do if they had room */
  Suitable: int,
  /** further allocations that fit, as far as was asked */
  Room: int,
  /** the same by datacenter */
  Datacenters: map(int),
  /** why there is no room for another one, in words and numbers; '' : there is */
  Why: str,
  /** single changes that would make room, smallest first */
  Changes: list(str),
  Obstacles: list(PlacementObstacle),
  Shortages: list(PlacementShortage),
});
export interface GroupPlacement extends Static<typeof GroupPlacement> {}
