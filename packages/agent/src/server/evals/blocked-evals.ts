// SPDX-License-Identifier: MPL-2.0
// Evaluations that wait for capacity. Each records the node classes that it failed on, so a node change only unblocks those
// that could benefit. A job has at most one (a system job: one per node), and older ones are returned as duplicates.

import type { Evaluation } from '@serai/api';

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
  readonly #byId = new Map<string, Evaluation>();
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
  #duplicates: Evaluation[] = [];

  /** `onUnblock` gets evaluations that should be tried again now. */
  constructor(onUnblock: (evaluations: readonly Evaluation[]) => void) {
    this.#onUnblock = onUnblock;
  }

  /** Disabling clears all state, including the indexes, which would be invalid after a restore. */
  setEnabled(enabled: boolean): void {
    this.#enabled = enabled;
    if (enabled) return;
    for (const store of [this.#byId, this.#byJob, this.#byNode, this.#classIndex, this.#quotaIndex])
      store.clear();
    this.#forgottenIndex = 0;
    this.#anyIndex = 0;
    this.#duplicates = [];
  }

  /** Tracks a blocked evaluation, or requeues it if capacity changed after its snapshot. */
  block(evaluation: Evaluation): void {
    if (!this.#enabled || this.#byId.has(evaluation.ID)) return;
    this.#replaceOlder(evaluation);
    if (this.#missedUnblock(evaluation)) {
      this.#onUnblock([evaluation]);
      return;
    }
    this.#byJob.set(waitKey(evaluation), evaluation.ID);
    if (evaluation.NodeID !== '') this.#index(evaluation.NodeID, evaluation.ID);
    this.#byId.set(evaluation.ID, evaluation);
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

  /** Retries evaluations that were blocked by plan rejections. Call it periodically. */
  unblockConflicts(): void {
    if (!this.#enabled) return;
    this.#release((evaluation) => evaluation.TriggeredBy === conflictTrigger);
  }

  /** Drops an evaluation that has become terminal. */
  remove(evalId: string): void {
    const evaluation = this.#byId.get(evalId);
    if (evaluation) this.#forget(evaluation);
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
    for (const evaluation of this.#byId.values()) if (evaluation.EscapedComputedClass) escaped += 1;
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
    const other = this.#byId.get(this.#byJob.get(waitKey(evaluation)) ?? '');
    if (!other) return;
    this.#forget(other);
    this.#duplicates.push(other);
  }

  #release(matches: (evaluation: Evaluation) => boolean): void {
    const released = [...this.#byId.values()].filter(matches);
    if (released.length === 0) return;
    for (const evaluation of released) this.#forget(evaluation);
    this.#onUnblock(released);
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
