// SPDX-License-Identifier: MPL-2.0
// Replaces the allocations whose ports are on an address that their node's machine no longer has.

import type { Node } from '@serai/api';
import { isTerminal, migrateTransition } from '#model';
import { hasMovedPorts } from '#scheduler';
import { stopAllocs, type Tx, updateAllocDesiredTransition, upsertEvals } from '#state';
import type { Stamp } from '../core/stamp.ts';
import { nodeEvaluations } from './node-evaluations.ts';

/**
 * Has a node's unreachable allocations replaced, and returns their number. `present` lists all addresses of its machine.
 * Batch allocations keep running, because a replacement would repeat their work.
 */
export function replaceMovedAllocs(
  tx: Tx,
  node: Node,
  { present, region, stamp }: { present: ReadonlySet<string>; region: string; stamp: Stamp },
): number {
  const moved = tx
    .allocsByNode(node.ID)
    .filter((alloc) => !isTerminal(alloc) && !alloc.DesiredTransition.Migrate)
    .filter((alloc) => hasMovedPorts(alloc, node, { present, region }));
  const idsOf = (type: string): string[] => moved.filter(({ Job }) => Job?.Type === type).map(({ ID }) => ID);
  const services = idsOf('service');
  const system = idsOf('system');
  if (services.length + system.length === 0) return 0;
  upsertEvals(tx, nodeEvaluations(tx, node, stamp));
  const { nowNs } = stamp;
  updateAllocDesiredTransition(tx, {
    transitions: new Map(services.map((id) => [id, migrateTransition])),
    nowNs,
  });
  // The system scheduler stops a migrating allocation without placing another on the same node.
  stopAllocs(tx, { ids: system, description: 'alloc is being replaced: its node has a new address', nowNs });
  return services.length + system.length;
}
