// SPDX-License-Identifier: MPL-2.0
// While large jobs queue up, each of them gives the same nodes one allocation more. Told of every one, a client makes three calls
// for it and gets its whole list each time: more work than placing it. So such news is gathered for a moment. All other
// news, a small job or a stop, goes out at once and takes the rest along.

import type { Allocation } from '@serai/api';
import type { Random } from '#base';
import { findTaskGroup } from '#model';
import type { RowChange, StateStore } from '#state';
import { Pacing, type PacingDependencies } from './pacing.ts';

/** Longest time for which new allocations of large jobs are gathered for a client, in milliseconds. */
export const maxGatherMs = 10_000;
/** Below that, milliseconds for each evaluation that waits: less than one of 1,000 tasks takes, so the queue outlasts the wait. */
export const gatherMsPerEval = 50;
/** Evaluations that wait for a worker from which on news is gathered. */
export const minGatherBacklog = 4;
/** Large jobs are being placed for so long after the last one, in milliseconds. */
const placingMs = 3_000;
/** A group with more allocations is large. */
const smallCount = 100;
/** Waits are whole multiples of it, in milliseconds: timers of one length are cheaper. */
const stepMs = 100;

interface GatheringDependencies extends PacingDependencies {
  readonly store: StateStore;
  readonly random: Random;
}

export class Gathering {
  readonly #with: GatheringDependencies;
  readonly #pacing: Pacing;
  /** by node: index of the last news that must not wait */
  readonly #urgent = new Map<string, number>();
  readonly #waiting = new Map<string, { allocs: number; readonly tell: () => void }>();
  /** of the newest placement of a large group, on the monotonic clock */
  #placedMs = Number.NEGATIVE_INFINITY;

  constructor(dependencies: GatheringDependencies) {
    this.#with = dependencies;
    this.#pacing = new Pacing(dependencies);
    dependencies.store.onCommit(({ index, changes, reset }) => {
      if (reset) this.#urgent.clear();
      let hasLarge = false;
      for (const change of changes) {
        if (change.table === 'nodes' && !change.after) this.#urgent.delete(change.key);
        if (change.table !== 'allocs') continue;
        const { before, after } = change as RowChange<'allocs'>;
        if (!after || before?.AllocModifyIndex === after.AllocModifyIndex) continue;
        const waiting = this.#waiting.get(after.NodeID);
        if (!before && isOfLargeGroup(after)) {
          hasLarge = true;
          if (waiting) waiting.allocs += 1;
        } else {
          this.#urgent.set(after.NodeID, index);
          waiting?.tell();
        }
      }
      if (hasLarge) this.#placedMs = dependencies.clock.monotonicMs();
    });
  }

  /** Resolves when the client that knows everything up to this index may be told more; undefined: now. */
  pause(nodeId: string, knownIndex: number): Promise<void> | undefined {
    const { store, clock, random } = this.#with;
    if (knownIndex === 0 || (this.#urgent.get(nodeId) ?? 0) > knownIndex) return undefined;
    if (clock.monotonicMs() - this.#placedMs > placingMs) return undefined;
    // From the state, not from the leader's queues: followers answer clients, too.
    const backlog = store.snapshot().countByIndex('evals', 'open', 'pending');
    if (backlog < minGatherBacklog) return undefined;
    this.#waiting.get(nodeId)?.tell();
    return new Promise((resolve) => {
      const tell = (): void => {
        timer.cancel();
        this.#pacing.remove(client);
        this.#waiting.delete(nodeId);
        resolve();
      };
      const client = { allocs: 0, tell };
      const waitMs = (Math.min(maxGatherMs, backlog * gatherMsPerEval) * (1 + random.float())) / 2;
      const timer = clock.after(waitMs - (waitMs % stepMs), () => this.#pacing.add(client));
      this.#waiting.set(nodeId, client);
    });
  }
}

function isOfLargeGroup(alloc: Allocation): boolean {
  return (
    alloc.PreviousAllocation === '' && (findTaskGroup(alloc.Job, alloc.TaskGroup)?.Count ?? 0) > smallCount
  );
}
