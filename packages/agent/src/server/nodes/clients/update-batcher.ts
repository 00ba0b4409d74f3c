// SPDX-License-Identifier: MPL-2.0
// While large jobs are queued, each adds one allocation to the same nodes. Every notification costs a client three calls and
// its whole list, which is more work than the placement. So these updates are batched briefly. Any other update, such as a
// small job or a stop, is sent immediately and flushes the batch.

import type { Allocation } from '@serai/api';
import type { Random } from '#base';
import { findTaskGroup } from '#model';
import type { RowChange, StateStore } from '#state';
import { AllocUpdateBackpressure, type BackpressureDependencies } from './backpressure.ts';

/** Longest delay before a client learns of new allocations of large jobs, in milliseconds. */
export const maxBatchDelayMs = 10_000;
/**
 * How long a server delays telling clients about new allocations, in milliseconds per pending evaluation, in order to
 * batch them. It is shorter than scheduling 1,000 tasks takes.
 */
export const batchDelayMsPerEval = 50;
/** Number of pending evaluations at which allocation updates to clients start being batched. */
export const minBatchBacklog = 4;
/** How long after the last placement of a large group batching stays active, in milliseconds. */
const placingMs = 3_000;
/** A group with a higher count is large. */
const smallCount = 100;
/** Batching delays are multiples of this, in milliseconds, since timers of equal length are cheaper. */
const stepMs = 100;

interface BatcherDependencies extends BackpressureDependencies {
  readonly store: StateStore;
  readonly random: Random;
}

/** Delays and batches notifications to clients about new allocations while large jobs are being placed. */
export class AllocUpdateBatcher {
  readonly #deps: BatcherDependencies;
  readonly #backpressure: AllocUpdateBackpressure;
  /** By node: the index of the last update that must not wait. */
  readonly #urgent = new Map<string, number>();
  readonly #waiting = new Map<string, { allocs: number; readonly notify: () => void }>();
  /** Monotonic time of the latest placement of a large group. */
  #placedMs = Number.NEGATIVE_INFINITY;

  constructor(dependencies: BatcherDependencies) {
    this.#deps = dependencies;
    this.#backpressure = new AllocUpdateBackpressure(dependencies);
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
          waiting?.notify();
        }
      }
      if (hasLarge) this.#placedMs = dependencies.clock.monotonicMs();
    });
  }

  /** Returns a promise to await before responding to a client at `knownIndex`, or undefined to respond now. */
  delay(nodeId: string, knownIndex: number): Promise<void> | undefined {
    const { store, clock, random } = this.#deps;
    if (knownIndex === 0 || (this.#urgent.get(nodeId) ?? 0) > knownIndex) return undefined;
    if (clock.monotonicMs() - this.#placedMs > placingMs) return undefined;
    // Read the state rather than the broker, since followers also serve clients.
    const backlog = store.snapshot().countByIndex('evals', 'open', 'pending');
    if (backlog < minBatchBacklog) return undefined;
    this.#waiting.get(nodeId)?.notify();
    return new Promise((resolve) => {
      const notify = (): void => {
        timer.cancel();
        this.#backpressure.remove(client);
        this.#waiting.delete(nodeId);
        resolve();
      };
      const client = { allocs: 0, notify };
      const waitMs = (Math.min(maxBatchDelayMs, backlog * batchDelayMsPerEval) * (1 + random.float())) / 2;
      const timer = clock.after(waitMs - (waitMs % stepMs), () => this.#backpressure.add(client));
      this.#waiting.set(nodeId, client);
    });
  }
}

function isOfLargeGroup(alloc: Allocation): boolean {
  return (
    alloc.PreviousAllocation === '' && (findTaskGroup(alloc.Job, alloc.TaskGroup)?.Count ?? 0) > smallCount
  );
}
