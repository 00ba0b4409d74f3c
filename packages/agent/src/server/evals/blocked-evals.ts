// SPDX-License-Identifier: MPL-2.0
// Evaluations that wait for capacity. Each records the node classes that it failed on, so a node change only unblocks those
// that could benefit. A job has at most one (a system job: one per node), and older ones are returned as duplicates.
// Evaluations of one shape wait in a queue, which is retried from its front until one doesn't fit.

import type { Evaluation } from '@serai/api';
import { WaitQueue } from './queues/wait-queue.ts';

/** Counts of blocked evaluations, and of those whose constraints escape node classes. */
interface BlockedStats {
  readonly blocked: number;
  readonly escaped: number;
}

/**
 * Maximum number of node classes whose last capacity increase the leader tracks in order to unblock evaluations. Beyond
 * it, blocked evaluations retry more often.
 */
export const maxRememberedClasses = 4_096;

/** The trigger of evaluations blocked by repeated plan rejections, which no capacity change unblocks. */
const conflictTrigger = 'max-plan-attempts';

/** The leader's set of blocked evaluations, which it requeues when capacity becomes available. */
export class BlockedEvals {
  #enabled = false;
  readonly #byId = new Map<string, { readonly evaluation: Evaluation; readonly queue: WaitQueue }>();
  /** By shape. An evaluation without one has a queue of its own. A queue is dropped once it is idle. */
  readonly #queues = new Map<string, WaitQueue>();
  /** The queues for which there may be capacity. */
  readonly #due = new Set<WaitQueue>();
  /** evaluation id → the queue that waits for the outcome of its retry */
  readonly #retrying = new Map<string, WaitQueue>();
  /** namespace + job + node → evaluation id */
  readonly #byJob = new Map<string, string>();
  /** system and sysbatch evaluations by the node they wait for */
  readonly #byNode = new Map<string, Set<string>>();
  /** Index at which each node class last gained capacity, oldest first. Catches gains between snapshot and block. */
  readonly #classIndex = new Map<string, number>();
  /** The newest index among evicted classes. Any class may have gained capacity up to it. */
  #forgottenIndex = 0;
  /** quota → index at which it last gained capacity */
  readonly #quotaIndex = new Map<string, number>();
  #anyIndex = 0;
  readonly #onUnblock: (evaluations: readonly Evaluation[]) => void;
  readonly #shapeOf: (evaluation: Evaluation) => string | undefined;
  #duplicates: Evaluation[] = [];

  /**
   * `onUnblock` gets evaluations that should be tried again now. Each must come back through `block` or `remove`.
   * `shapeOf` is equal for evaluations that need the same capacity.
   */
  constructor(
    onUnblock: (evaluations: readonly Evaluation[]) => void,
    shapeOf: (evaluation: Evaluation) => string | undefined = () => undefined,
  ) {
    this.#onUnblock = onUnblock;
    this.#shapeOf = shapeOf;
  }

  /** Disabling clears all state, including the indexes, which would be invalid after a restore. */
  setEnabled(enabled: boolean): void {
    this.#enabled = enabled;
    if (enabled) return;
    for (const store of [this.#byId, this.#byJob, this.#byNode, this.#classIndex, this.#quotaIndex])
      store.clear();
    for (const store of [this.#queues, this.#due, this.#retrying]) store.clear();
    this.#forgottenIndex = 0;
    this.#anyIndex = 0;
    this.#duplicates = [];
  }

  /** Tracks a blocked evaluation. Its queue is retried if capacity changed after its snapshot. */
  block(evaluation: Evaluation): void {
    if (!this.#enabled || this.#byId.has(evaluation.ID)) return;
    this.#replaceOlder(evaluation);
    const key = this.#shapeOf(evaluation) ?? evaluation.ID;
    const queue = this.#queues.get(key) ?? new WaitQueue(key, evaluation);
    this.#queues.set(key, queue);
    queue.add(evaluation);
    this.#byJob.set(waitKey(evaluation), evaluation.ID);
    if (evaluation.NodeID !== '') this.#index(evaluation.NodeID, evaluation.ID);
    this.#byId.set(evaluation.ID, { evaluation, queue });

    // One that has changed its shape was placed in part, so the next may fit too.
    const hasFailed = this.#endRetry(evaluation.ID) === queue;
    if (hasFailed) {
      queue.successes = 0;
      this.#due.delete(queue);
    }
    if (this.#missedUnblock(evaluation)) this.#due.add(queue);
    if (hasFailed) queue.isRepeating = this.#due.has(queue);
    this.#wake();
  }

  /** Unblocks the evaluations that wait for a node class that gained capacity at this index. */
  unblock(computedClass: string, index: number): void {
    if (!this.#enabled) return;
    this.#remember(computedClass, index);
    this.#release((evaluation) => evaluation.NodeID === '' && mayFit(evaluation, computedClass));
  }

  /** This node changed: wakes system evaluations that wait for it. */
  unblockNode(nodeId: string): void {
    const ids = this.#byNode.get(nodeId);
    if (!this.#enabled || !ids) return;
    this.#release((evaluation) => ids.has(evaluation.ID));
  }

  /** Unblocks evaluations that wait for a quota that gained capacity. */
  unblockQuota(quota: string, index: number): void {
    if (!this.#enabled) return;
    this.#quotaIndex.set(quota, index);
    this.#release((evaluation) => evaluation.QuotaLimitReached === quota);
  }

  /** Unblocks the evaluations that wait for another job, if `currentMessage` no longer gives the reason that they recorded. */
  unblockDependents(currentMessage: (namespace: string, jobId: string) => string | undefined): void {
    this.#release(({ Namespace, FailedTGAllocs }) =>
      Object.values(FailedTGAllocs ?? {}).some(
        ({ WaitingFor }) => WaitingFor && currentMessage(Namespace, WaitingFor.JobID) !== WaitingFor.Message,
      ),
    );
  }

  /** Drops the tracked index of a deleted quota. */
  forgetQuota(quota: string): void {
    this.#quotaIndex.delete(quota);
  }

  /** Unblocks all evaluations, after a change of scheduler configuration, node pools or leader. */
  unblockAll(index: number): void {
    if (!this.#enabled) return;
    this.#anyIndex = index;
    this.#forgottenIndex = index;
    this.#release(() => true);
  }

  /** Retries evaluations that were blocked by plan rejections, or wait for a slow retry's outcome. Call it periodically. */
  unblockConflicts(): void {
    if (!this.#enabled) return;
    this.#release((evaluation) => evaluation.TriggeredBy === conflictTrigger);
    this.#wake({ ignoresPriority: true });
  }

  /** Drops an evaluation that is no longer blocked. If it was retried, its queue continues. */
  remove(evalId: string): void {
    const hasWaited = this.#drop(evalId);
    if (this.#endRetry(evalId) || hasWaited) this.#wake();
  }

  has(evalId: string): boolean {
    return this.#byId.has(evalId);
  }

  /** Returns and clears the evaluations superseded by a newer one of the same job, for the leader to cancel. */
  takeDuplicates(): Evaluation[] {
    return this.#duplicates.splice(0);
  }

  stats(): BlockedStats {
    let escaped = 0;
    for (const { evaluation } of this.#byId.values()) if (evaluation.EscapedComputedClass) escaped += 1;
    return { blocked: this.#byId.size, escaped };
  }

  #missedUnblock(evaluation: Evaluation): boolean {
    const seen = evaluation.SnapshotIndex;
    if ((this.#quotaIndex.get(evaluation.QuotaLimitReached ?? '') ?? 0) > seen) return true;
    if (evaluation.EscapedComputedClass || evaluation.NodeID !== '') return this.#anyIndex > seen;
    if (this.#forgottenIndex > seen) return true;
    for (const [computedClass, index] of this.#classIndex) {
      if (index > seen && mayFit(evaluation, computedClass)) return true;
    }
    return false;
  }

  #remember(computedClass: string, index: number): void {
    this.#classIndex.delete(computedClass);
    this.#classIndex.set(computedClass, index);
    this.#anyIndex = index;
    if (this.#classIndex.size <= maxRememberedClasses) return;
    const [oldest] = this.#classIndex;
    if (!oldest) return;
    this.#classIndex.delete(oldest[0]);
    this.#forgottenIndex = Math.max(this.#forgottenIndex, oldest[1]);
  }

  #replaceOlder(evaluation: Evaluation): void {
    const other = this.#drop(this.#byJob.get(waitKey(evaluation)) ?? '');
    if (other) this.#duplicates.push(other);
  }

  #release(matches: (evaluation: Evaluation) => boolean): void {
    for (const queue of this.#queues.values()) if (matches(queue.latest)) this.#due.add(queue);
    this.#wake();
  }

  /**
   * Retries the fronts of the due queues. Lower priorities wait for the outcomes, except behind a queue that is repeating:
   * one that is due again after each failure would starve them.
   */
  #wake({ ignoresPriority = false } = {}): void {
    const released: Evaluation[] = [];
    let leastPriority = Number.NEGATIVE_INFINITY;
    for (const queue of [...this.#due].sort((a, b) => b.latest.Priority - a.latest.Priority)) {
      if (queue.latest.Priority < leastPriority) break;
      for (const evaluation of queue.take()) {
        this.#forget(evaluation);
        this.#retrying.set(evaluation.ID, queue);
        released.push(evaluation);
      }
      if (!queue.isRepeating && !ignoresPriority) leastPriority = queue.latest.Priority;
    }
    if (released.length > 0) this.#onUnblock(released);
  }

  /** Counts the end of an evaluation's retry as a success, and returns the queue that has waited for it. */
  #endRetry(evalId: string): WaitQueue | undefined {
    const queue = this.#retrying.get(evalId);
    this.#retrying.delete(evalId);
    if (!queue?.retrying.delete(evalId)) return undefined;
    queue.successes += 1;
    queue.isRepeating = false;
    this.#dropIfIdle(queue);
    return queue;
  }

  #drop(evalId: string): Evaluation | undefined {
    const { evaluation, queue } = this.#byId.get(evalId) ?? {};
    if (!evaluation || !queue) return undefined;
    this.#forget(evaluation);
    queue.delete(evaluation);
    this.#dropIfIdle(queue);
    return evaluation;
  }

  #dropIfIdle(queue: WaitQueue): void {
    if (queue.size + queue.retrying.size > 0) return;
    this.#queues.delete(queue.key);
    this.#due.delete(queue);
  }

  #forget(evaluation: Evaluation): void {
    this.#byId.delete(evaluation.ID);
    const key = waitKey(evaluation);
    if (this.#byJob.get(key) === evaluation.ID) this.#byJob.delete(key);
    const ids = this.#byNode.get(evaluation.NodeID);
    ids?.delete(evaluation.ID);
    if (ids?.size === 0) this.#byNode.delete(evaluation.NodeID);
  }

  #index(nodeId: string, id: string): void {
    const ids = this.#byNode.get(nodeId);
    if (ids) ids.add(id);
    else this.#byNode.set(nodeId, new Set([id]));
  }
}

/** Whether the evaluation could fit on this class: it is not known to be ineligible. */
function mayFit(evaluation: Evaluation, computedClass: string): boolean {
  if (evaluation.EscapedComputedClass) return true;
  return evaluation.ClassEligibility?.[computedClass] ?? true;
}

function waitKey(evaluation: Evaluation): string {
  return `${evaluation.Namespace}\u0000${evaluation.JobID}\u0000${evaluation.NodeID}`;
}
