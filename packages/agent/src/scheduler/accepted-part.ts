// SPDX-License-Identifier: MPL-2.0
// Computes the part of a plan that can still be committed. A node where the placements no longer fit gets none of them.
// An allocation and the one it replaces are treated atomically, even across nodes: if the replacement is rejected, the
// old one keeps running, and if it is accepted, the old one is stopped regardless of other changes on its node.

import type { Allocation } from '@serai/api';
import type { Plan } from '#model';

type ByNode = Plan['nodeUpdate'];
type NodeChanges = Pick<Plan, 'nodeUpdate' | 'nodeAllocation' | 'nodePreemptions'>;

/** The changes of a scheduler plan that can be committed, and the nodes whose changes were rejected. */
export interface AcceptedPart extends NodeChanges {
  readonly rejectedNodes: readonly string[];
}

/**
 * Returns the part of a scheduler plan that can be committed. `fits` reports whether the changes are still valid on a
 * node.
 */
export function acceptedPart(
  plan: NodeChanges,
  fits: (changes: NodeChanges, nodeId: string) => boolean,
): AcceptedPart {
  const { nodeUpdate, nodeAllocation, nodePreemptions } = plan;
  const rejected = new Set<string>();
  for (const nodeId of new Set([...nodeAllocation.keys(), ...nodePreemptions.keys()]))
    if (!fits(plan, nodeId)) rejected.add(nodeId);
  if (rejected.size === 0) return { nodeUpdate, nodeAllocation, nodePreemptions, rejectedNodes: [] };
  const stops = new Stops(nodeUpdate);
  // An allocation that keeps running because its replacement was rejected may have been meant to free capacity on its
  // own node. The loop also visits nodes that are added to the set meanwhile.
  for (const nodeId of rejected) {
    const replaced = (nodeAllocation.get(nodeId) ?? []).map((alloc) => alloc.PreviousAllocation);
    for (const other of stops.takeBack(replaced))
      if (!rejected.has(other) && !fits({ ...plan, nodeUpdate: stops.byNode }, other)) rejected.add(other);
  }
  const keep = (map: ByNode): ByNode => new Map([...map].filter(([nodeId]) => !rejected.has(nodeId)));
  return {
    nodeUpdate: stops.byNode,
    nodeAllocation: keep(nodeAllocation),
    nodePreemptions: keep(nodePreemptions),
    rejectedNodes: [...rejected],
  };
}

class Stops {
  readonly byNode: Map<string, readonly Allocation[]>;
  readonly #nodeOf = new Map<string, string>();

  constructor(nodeUpdate: ByNode) {
    this.byNode = new Map(nodeUpdate);
    for (const [nodeId, allocs] of nodeUpdate) for (const { ID } of allocs) this.#nodeOf.set(ID, nodeId);
  }

  /** Nodes where some of these were to be stopped. */
  takeBack(ids: readonly string[]): Set<string> {
    const nodes = new Set<string>();
    for (const id of ids) {
      const nodeId = this.#nodeOf.get(id);
      if (nodeId === undefined) continue;
      nodes.add(nodeId);
      const left = (this.byNode.get(nodeId) ?? []).filter(({ ID }) => ID !== id);
      if (left.length > 0) this.byNode.set(nodeId, left);
      else this.byNode.delete(nodeId);
    }
    return nodes;
  }
}
