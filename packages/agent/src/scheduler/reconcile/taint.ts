// SPDX-License-Identifier: MPL-2.0
// What became of the nodes that hold a job's allocations, and what follows for each allocation.

import type { Allocation, Node } from '@serai/api';
import { clientStatus, isAwaitingReconnect, isClientTerminal, isServerTerminal, isTerminal } from '#model';
import type { StateView } from '../fleet/state-view.ts';
import { disconnectRulesOf, isExpired } from './disconnect.ts';

/**
 * The nodes of a job's allocations that the scheduler must react to, by node ID: those that are deleted (null), down,
 * disconnected or draining. Healthy nodes have no entry.
 */
export type TaintedNodes = ReadonlyMap<string, Node | null>;

/** Finds the allocations' nodes that are gone, down, disconnected or draining. */
export function taintedNodes(state: StateView, allocs: readonly Allocation[]): TaintedNodes {
  const seen = new Set<string>();
  const tainted = new Map<string, Node | null>();
  for (const alloc of allocs) {
    if (seen.has(alloc.NodeID)) continue;
    seen.add(alloc.NodeID);
    const node = state.node(alloc.NodeID);
    if (!node) tainted.set(alloc.NodeID, null);
    else if (node.Status === 'down' || node.Status === 'disconnected' || node.DrainStrategy !== null)
      tainted.set(alloc.NodeID, node);
  }
  return tainted;
}

/** Whether an allocation's node is gone, down or disconnected. */
export function isUnreachable({ NodeID }: Allocation, tainted: TaintedNodes): boolean {
  const node = tainted.get(NodeID);
  return node === null || node?.Status === 'down' || node?.Status === 'disconnected';
}

/**
 * Allocations grouped by the state of their node.
 * - untainted: the node is healthy, or the allocation has ended anyway
 * - migrate: the drainer is moving it
 * - lost: it can no longer be running
 * - disconnecting: its client just became unreachable and may return
 * - reconnecting: its client has returned
 * - ignore: it is already known to be disconnected, and is waiting
 */
export interface TaintSets {
  readonly untainted: Allocation[];
  readonly migrate: Allocation[];
  readonly lost: Allocation[];
  readonly disconnecting: Allocation[];
  readonly reconnecting: Allocation[];
  readonly ignore: Allocation[];
}

/**
 * How the scheduler treats an allocation because of its node's status: as unaffected, migrating, lost, disconnecting,
 * reconnecting or ignored.
 */
export type TaintKind = keyof TaintSets;

/**
 * Groups allocations for the scheduler by their node's status: unaffected, migrating, lost, disconnecting, reconnecting
 * or ignored.
 */
export function sortByTaint(allocs: Iterable<Allocation>, tainted: TaintedNodes, nowNs: number): TaintSets {
  const sets: TaintSets = {
    untainted: [],
    migrate: [],
    lost: [],
    disconnecting: [],
    reconnecting: [],
    ignore: [],
  };
  for (const alloc of allocs) sets[taintKind(alloc, tainted, nowNs)].push(alloc);
  return sets;
}

/**
 * Classifies an allocation for the scheduler by its node's status: unaffected, migrating, lost, disconnecting,
 * reconnecting or ignored.
 */
export function taintKind(alloc: Allocation, tainted: TaintedNodes, nowNs: number): TaintKind {
  const node = tainted.get(alloc.NodeID);
  const mayReturn = disconnectRulesOf(alloc).lostAfterNs !== undefined;
  const returning = mayReturn && isAwaitingReconnect(alloc);
  if (returning) {
    const kind = returningKind(alloc, node, nowNs);
    if (kind !== undefined) return kind;
  }
  if (isTerminal(alloc)) return 'untainted';
  if (node?.Status === 'disconnected') {
    if (!mayReturn || alloc.ClientStatus === clientStatus.pending) return 'lost';
    return alloc.ClientStatus === clientStatus.unknown ? 'ignore' : 'disconnecting';
  }
  if (alloc.DesiredTransition.Migrate && node !== null && node?.Status !== 'down') return 'migrate';
  if (node === undefined) return 'untainted';
  if (node === null) return 'lost';
  if (node.Status !== 'down') return 'untainted';
  const keeps = mayReturn && !disconnectRulesOf(alloc).replace && alloc.ClientStatus === clientStatus.running;
  return keeps ? 'disconnecting' : 'lost';
}

/** For an allocation that was marked unknown; undefined when the usual rules decide. */
function returningKind(
  alloc: Allocation,
  node: Node | null | undefined,
  nowNs: number,
): TaintKind | undefined {
  const wanted = !isServerTerminal(alloc);
  const nodeIsBack = node !== null && node?.Status !== 'down' && node?.Status !== 'disconnected';
  if (alloc.ClientStatus === clientStatus.unknown) {
    if (!wanted) return undefined;
    if (isExpired(alloc, nowNs) || node === null) return 'lost';
    return 'ignore';
  }
  if (isClientTerminal(alloc) && alloc.ClientStatus !== clientStatus.failed) return undefined;
  if (!wanted) return alloc.ClientStatus === clientStatus.failed ? 'ignore' : undefined;
  if (alloc.ClientStatus === clientStatus.failed) return 'reconnecting';
  if (!nodeIsBack) return undefined;
  if (alloc.ClientStatus === clientStatus.pending && alloc.DesiredTransition.Migrate) return undefined;
  return isExpired(alloc, nowNs) ? 'lost' : 'reconnecting';
}
