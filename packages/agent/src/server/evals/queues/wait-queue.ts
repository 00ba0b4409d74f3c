// SPDX-License-Identifier: MPL-2.0
// Blocked evaluations that need the same capacity, such as those of a job's dispatches. If the first doesn't fit, none does.

import { createHash } from 'node:crypto';
import type { Evaluation } from '@serai/api';
import type { StateReader } from '#state';

/** Maximum number of a queue's blocked evaluations that are retried at once. */
const maxRetriesAtOnce = 64;

/** The fields in which the children of a job differ without an effect on their placement. */
const ownFields = new Set([
  'ID',
  'Name',
  'Meta',
  'Payload',
  'DispatchIdempotencyToken',
  'SubmitTime',
  'CreateIndex',
  'ModifyIndex',
  'JobModifyIndex',
]);

/**
 * Returns a key that is equal for blocked evaluations that the scheduler would treat alike: those of a job's unchanged
 * children that have no allocations yet. Any other evaluation has none.
 */
export function placementShape(state: StateReader, evaluation: Evaluation): string | undefined {
  const { Namespace, JobID, NodeID, Priority, FailedTGAllocs } = evaluation;
  const job = state.job(Namespace, JobID);
  if (!job?.ParentID || NodeID !== '' || !FailedTGAllocs) return undefined;
  if (state.allocsByJob(Namespace, JobID).length > 0) return undefined;
  const shared = Object.entries(job).filter(([name]) => !ownFields.has(name));
  return createHash('sha256')
    .update(JSON.stringify([Priority, shared]))
    .digest('base64');
}

const isBefore = (a: Evaluation, b: Evaluation): boolean =>
  a.JobModifyIndex === b.JobModifyIndex ? a.JobID < b.JobID : a.JobModifyIndex < b.JobModifyIndex;

/** Blocked evaluations of one shape, in the order of their jobs' submission. */
export class WaitQueue {
  readonly key: string;
  /** The IDs of the evaluations that were taken, and whose outcome is not known yet. */
  readonly retrying = new Set<string>();
  /** The evaluation that saw the newest state. Its reasons to wait stand for all. */
  latest: Evaluation;
  /** The retries that have succeeded since the last one failed. */
  successes = 0;
  /** Whether it is tried again right after a failure, for capacity that was freed meanwhile. */
  isRepeating = false;
  readonly #waiting: Evaluation[] = [];

  constructor(key: string, first: Evaluation) {
    this.key = key;
    this.latest = first;
  }

  get size(): number {
    return this.#waiting.length;
  }

  add(evaluation: Evaluation): void {
    this.#waiting.splice(this.#positionOf(evaluation), 0, evaluation);
    if (evaluation.SnapshotIndex >= this.latest.SnapshotIndex) this.latest = evaluation;
  }

  delete(evaluation: Evaluation): void {
    this.#waiting.splice(this.#waiting.indexOf(evaluation, this.#positionOf(evaluation)), 1);
  }

  /** Takes the evaluations to retry now: one at first, and more while they fit, so that few more fail than succeed. */
  take(): Evaluation[] {
    const atOnce = Math.min(Math.max(this.successes, 1), maxRetriesAtOnce);
    const taken = this.#waiting.splice(0, Math.max(atOnce - this.retrying.size, 0));
    for (const { ID } of taken) this.retrying.add(ID);
    return taken;
  }

  #positionOf(evaluation: Evaluation): number {
    let low = 0;
    let high = this.#waiting.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (isBefore(this.#waiting[middle] ?? evaluation, evaluation)) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
