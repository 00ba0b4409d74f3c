// SPDX-License-Identifier: MPL-2.0
// Checks whether a plan is still valid on a node. The plan applier runs this against the latest state.

import type { Allocation, Node } from '@serai/api';
import {
  type AllocUsage,
  addNodeUsage,
  allocResourcesTotal,
  devicesInUse,
  findTaskGroup,
  handsOver,
  isClientTerminal,
  isTerminal,
  nodeAvailableResources,
  type Plan,
  takesOverFrom,
  usesOnlyQuantities,
} from '#model';
import { allocUsageOn, isReadyNode } from './fleet/fleet.ts';
import { forEachPort, hostAddresses, portsWithheldFrom, portUseOf } from './fleet/port-use.ts';
import type { StateView } from './fleet/state-view.ts';

/** Whether a scheduler plan's changes to one node fit on that node, and if not, why. */
export type NodePlanVerdict =
  | { readonly fits: true; readonly reason: '' }
  | { readonly fits: false; readonly reason: string };

const fits: NodePlanVerdict = { fits: true, reason: '' };

function refused(reason: string): NodePlanVerdict {
  return { fits: false, reason };
}

type NodeState = Pick<StateView, 'node' | 'allocsByNode' | 'alloc' | 'nodeAllocs' | 'heldPorts'>;
type NodeChanges = Pick<Plan, 'nodeUpdate' | 'nodeAllocation' | 'nodePreemptions'>;

/**
 * Checks a plan's changes to one node. Stops and updates of existing allocations are always valid, while new
 * allocations need a ready node with enough capacity.
 */
export function evaluateNodePlan(state: NodeState, plan: NodeChanges, nodeId: string): NodePlanVerdict {
  const planned = plan.nodeAllocation.get(nodeId) ?? [];
  if (planned.length === 0) return fits;
  if (addsAmountsOnly(state, plan, nodeId)) return sumFits(state, planned, nodeId);
  const existing = allocUsageOn(state, nodeId);
  const known = new Set(existing.map((alloc) => alloc.ID));
  const added = planned.filter((alloc) => !known.has(alloc.ID));
  if (added.length === 0) return fits;
  const node = state.node(nodeId);
  if (!node) return refused('node does not exist');
  if (!isReadyNode(node)) return refused('node is not ready for placements');
  const replaced = new Set(
    [...(plan.nodeUpdate.get(nodeId) ?? []), ...(plan.nodePreemptions.get(nodeId) ?? []), ...planned].map(
      (alloc) => alloc.ID,
    ),
  );
  const updated = planned.filter((alloc) => known.has(alloc.ID) && !isTerminal(alloc));
  const kept = existing.filter((alloc) => !replaced.has(alloc.ID));
  const predecessorsOf = (alloc: Allocation): string[] =>
    handsOver(findTaskGroup(alloc.Job, alloc.TaskGroup))
      ? state.allocsByNode(nodeId).flatMap((old) => (takesOverFrom(alloc, old, node) ? old.ID : []))
      : [];
  return heldPortsFit(state, node, added) ?? allocsFit(node, [...kept, ...updated], added, predecessorsOf);
}

function heldPortsFit(
  state: NodeState,
  node: Node,
  added: readonly Allocation[],
): NodePlanVerdict | undefined {
  const addresses = hostAddresses(node);
  let verdict: NodePlanVerdict | undefined;
  for (const alloc of added) {
    const shared = alloc.AllocatedResources?.Shared.Ports?.filter((port) => port.IgnoreCollision) ?? [];
    forEachPort(alloc, addresses, (address, port, label) => {
      if (shared.some(({ Label }) => Label === label)) return;
      if (portsWithheldFrom(alloc.Namespace, address, state).includes(port))
        verdict = refused(`reserved port collision ${label}=${port}`);
    });
  }
  return verdict;
}

/** Whether a plan only adds allocations to a node, with nothing that could collide with existing ones. */
function addsAmountsOnly(state: NodeState, plan: NodeChanges, nodeId: string): boolean {
  if (!state.nodeAllocs || !state.alloc || plan.nodeUpdate.has(nodeId) || plan.nodePreemptions.has(nodeId))
    return false;
  if (state.node(nodeId)?.NodeMaxAllocs) return false;
  for (const alloc of plan.nodeAllocation.get(nodeId) ?? [])
    if (state.alloc(alloc.ID) || !usesOnlyQuantities(alloc)) return false;
  return true;
}

function sumFits(state: NodeState, added: readonly Allocation[], nodeId: string): NodePlanVerdict {
  const node = state.node(nodeId);
  if (!node) return refused('node does not exist');
  if (!isReadyNode(node)) return refused('node is not ready for placements');
  let use = state.nodeAllocs?.(nodeId).use;
  if (!use) return refused('what the node runs is not known');
  for (const alloc of added) use = addNodeUsage(use, alloc, 1);
  const available = nodeAvailableResources(node);
  if (use.cpuShares > available.cpuShares) return refused('cpu');
  if (use.memoryMb > available.memoryMb) return refused('memory');
  return use.diskMb > available.diskMb ? refused('disk') : fits;
}

/**
 * Checks whether the allocations in `added` fit on a node alongside `present`. Client-terminal allocations use nothing.
 * `predecessorsOf` returns the IDs of those that hand their ports over to an allocation.
 */
export function allocsFit(
  node: Node,
  present: readonly AllocUsage[],
  added: readonly Allocation[],
  predecessorsOf: (alloc: Allocation) => readonly string[] = () => [],
): NodePlanVerdict {
  const running = present.filter((alloc) => !isClientTerminal(alloc));
  return (
    amountsFit(node, running, added) ??
    devicesFit(running, added) ??
    portsFit(node, running, added, predecessorsOf) ??
    fits
  );
}

function amountsFit(
  node: Node,
  running: readonly AllocUsage[],
  added: readonly Allocation[],
): NodePlanVerdict | undefined {
  const isFull = running.length + added.length > (node.NodeMaxAllocs || Number.POSITIVE_INFINITY);
  if (isFull && added.some(({ CreateIndex }) => CreateIndex === 0)) return refused('max allocation exceeded');
  const available = nodeAvailableResources(node);
  const freeCores = new Set(available.cores);
  let cpu = 0;
  let memory = 0;
  let disk = 0;
  // Two of those that run may hold a core: one that was evicted, until its client has ended it, and its successor.
  for (const alloc of running) for (const core of allocResourcesTotal(alloc).cores) freeCores.delete(core);
  for (const alloc of added)
    for (const core of allocResourcesTotal(alloc).cores) if (!freeCores.delete(core)) return refused('cores');
  for (const alloc of [...running, ...added]) {
    const total = allocResourcesTotal(alloc);
    cpu += total.cpuShares;
    memory += total.memoryMb;
    disk += total.diskMb;
  }
  if (cpu > available.cpuShares) return refused('cpu');
  if (memory > available.memoryMb) return refused('memory');
  return disk > available.diskMb ? refused('disk') : undefined;
}

function devicesFit(
  running: readonly AllocUsage[],
  added: readonly Allocation[],
): NodePlanVerdict | undefined {
  const held = devicesInUse(running);
  for (const alloc of added)
    for (const device of devicesInUse([alloc])) {
      if (held.has(device)) return refused(`device ${device}`);
      held.add(device);
    }
  return undefined;
}

function portsFit(
  node: Node,
  running: readonly AllocUsage[],
  added: readonly Allocation[],
  predecessorsOf: (alloc: Allocation) => readonly string[],
): NodePlanVerdict | undefined {
  const addresses = hostAddresses(node);
  const use = portUseOf(node, addresses, running);
  for (const alloc of added) {
    const old = predecessorsOf(alloc);
    const isOther = ({ ID }: AllocUsage): boolean => ID !== alloc.ID && !old.includes(ID);
    const taken = old.length === 0 ? use : portUseOf(node, addresses, [...running, ...added].filter(isOther));
    const shareable = new Set(
      (alloc.AllocatedResources?.Shared.Ports ?? [])
        .filter((port) => port.IgnoreCollision)
        .map((port) => port.Label),
    );
    let collision: string | undefined;
    forEachPort(alloc, addresses, (address, port, label) => {
      if (taken.isTaken(address, port) && !shareable.has(label)) collision = `${label}=${port}`;
      use.take(address, port);
    });
    if (collision !== undefined) return refused(`reserved port collision ${collision}`);
  }
  return undefined;
}
