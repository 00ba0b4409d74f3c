// SPDX-License-Identifier: MPL-2.0
// Which allocations a drain keeps running until another node has capacity for them. Pure.
//
// Only capacity is worth waiting for. An allocation that no other node suits, because of its volumes, its constraints or
// the size of the cluster, is stopped without a wait.

import type { Allocation } from '@serai/api';
import { runToCompletion, seededRandom } from '#base';
import { findTaskGroup, isServerTerminal } from '#model';
import { type CapacityReport, simulateMoves } from '#scheduler';
import type { StateReader } from '#state';
import { hasRebootDrain } from '../core/reboot-turn.ts';
import { replacementsOf } from './start-first.ts';

/**
 * Returns the shortage of each candidate that other nodes lack the capacity for, by ID. `others` are the remaining
 * allocations of draining nodes, of which those that are about to be replaced get their room first.
 */
export function withoutRoom(
  state: StateReader,
  candidates: readonly Allocation[],
  others: readonly Allocation[],
): Map<string, CapacityReport> {
  const lacksReplacement = (alloc: Allocation): boolean =>
    !replacementsOf(state, alloc).some(({ DeploymentStatus }) => !DeploymentStatus?.Canary);
  // Skip nodes that drain for a reboot, which has already listed the allocations that stay.
  const asking = candidates.filter((alloc) => {
    const node = state.node(alloc.NodeID);
    return node && !hasRebootDrain(node) && lacksReplacement(alloc);
  });
  const region = asking[0]?.Job?.Region;
  if (region === undefined) return new Map();

  const ahead = others.filter(
    (alloc) => alloc.DesiredTransition.Migrate && !isServerTerminal(alloc) && lacksReplacement(alloc),
  );
  // The placement is only simulated, so it gets a fixed seed and clock.
  const deps = { random: seededRandom(1), nowNs: () => 0, region };
  const request = { state, deps, allocs: [...ahead, ...asking], leaving: new Set<string>(), preempts: true };
  return new Map(
    runToCompletion(simulateMoves(request)).flatMap(({ alloc, room }) =>
      room && !alloc.DesiredTransition.Migrate && lacksCapacity(alloc, room) ? [[alloc.ID, room]] : [],
    ),
  );
}

/** Whether more free capacity would let a node take an allocation. A port conflict with its own group doesn't count. */
function lacksCapacity({ Job: job, TaskGroup: name }: Allocation, room: CapacityReport): boolean {
  const hasSiblings = (findTaskGroup(job, name)?.Count ?? 0) > 1;
  return (
    room.shortages.length > 0 ||
    room.ways.some(({ kind, text }) => kind === 'resource' && !(hasSiblings && text.startsWith('network')))
  );
}
