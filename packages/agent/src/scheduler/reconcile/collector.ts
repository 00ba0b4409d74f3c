// SPDX-License-Identifier: MPL-2.0
// The reconciler's input, and the changes that it collects for all groups.

import type { Allocation, Deployment, DesiredUpdates, Evaluation, Job, TaskGroup } from '@serai/api';
import { type CheckSource, clientStatus, isTerminal } from '#model';
import { followUpEvaluation } from '../evaluations.ts';
import type { DeploymentProgress } from './deployment-progress.ts';
import { DesiredCounts, type Placement, type ReconcileResult, type Stop, stopReason } from './result.ts';
import { sortByTaint, type TaintedNodes } from './taint.ts';

/**
 * How a running allocation reaches the job's current version: no change, a destructive update or an in-place update.
 */
export type UpdateVerdict =
  | { readonly kind: 'ignore' }
  | { readonly kind: 'destructive' }
  | { readonly kind: 'inplace'; readonly alloc: Allocation };

/**
 * The job, allocations, nodes and deployment from which the scheduler computes what to place, stop and update for a
 * service or batch job.
 */
export interface ReconcileInput {
  readonly evaluation: Evaluation;
  /** Undefined if the job was purged. */
  readonly job: Job | undefined;
  readonly allocs: readonly Allocation[];
  readonly tainted: TaintedNodes;
  readonly deployment: Deployment | undefined;
  readonly nowNs: number;
  readonly newId: () => string;
  readonly updateVerdict: (alloc: Allocation, job: Job, group: TaskGroup) => UpdateVerdict;
  /** Whether new allocations of this version of a group have to wait for a job in `depends_on`. */
  readonly isWaiting?: (job: Job, group: TaskGroup) => boolean;
  readonly checks?: CheckSource;
}

/** Follow-ups that fall due this close together (nanoseconds) share one evaluation. */
const followUpWindowNs = 5_000_000_000;

/** Accumulates the placements, stops and updates that the scheduler computes for all of a job's task groups. */
export class ReconcileCollector {
  readonly progress: DeploymentProgress;
  readonly #input: ReconcileInput;
  readonly #place: Placement[] = [];
  readonly #stop: Stop[] = [];
  readonly #inplace: Allocation[] = [];
  readonly #notes: Allocation[] = [];
  readonly #followups: Evaluation[] = [];
  readonly #desired: Record<string, DesiredUpdates> = {};

  constructor(input: ReconcileInput, progress: DeploymentProgress) {
    this.#input = input;
    this.progress = progress;
  }

  place(placement: Placement): void {
    this.#place.push(placement);
  }
  stop(stop: Stop): void {
    this.#stop.push(stop);
  }
  update(alloc: Allocation): void {
    this.#inplace.push(alloc);
  }
  note(alloc: Allocation): void {
    this.#notes.push(alloc);
  }
  want(group: string, counts: DesiredCounts): void {
    this.#desired[group] = counts.toApi();
  }

  /** Adds the changes that keep a group running at an earlier job version, outside of any deployment. */
  include(held: ReconcileResult, job: Job): void {
    for (const placement of held.place) this.place({ ...placement, job });
    for (const stop of held.stop) this.stop(stop);
    for (const alloc of held.notes) this.note(alloc);
    this.#followups.push(...held.followups);
    Object.assign(this.#desired, held.desired);
  }

  /** The group or the whole job is gone. */
  stopGroup(name: string, allocs: readonly Allocation[]): void {
    const counts = new DesiredCounts();
    const sets = sortByTaint(allocs, this.#input.tainted, this.#input.nowNs);
    const end = (alloc: Allocation, clientSide?: string): void => {
      if (isTerminal(alloc)) {
        counts.ignore++;
        return;
      }
      counts.stop++;
      const description = clientSide === undefined ? stopReason.notNeeded : stopReason.lost;
      this.stop({ alloc, description, ...(clientSide === undefined ? {} : { clientStatus: clientSide }) });
    };
    for (const alloc of [...sets.untainted, ...sets.migrate, ...sets.disconnecting, ...sets.reconnecting])
      end(alloc);
    for (const alloc of sets.ignore) end(alloc);
    for (const alloc of sets.lost) end(alloc, clientStatus.lost);
    this.want(name, counts);
  }

  /**
   * Creates delayed follow-up evaluations for these allocations, and returns each allocation's evaluation ID. Allocations
   * that are due at nearly the same time share one.
   */
  followUps(
    items: readonly { readonly alloc: Allocation; readonly atNs: number }[],
    options: { readonly trigger: string; readonly description: string },
  ): Map<string, string> {
    const { job, evaluation, nowNs, newId } = this.#input;
    const idOf = new Map<string, string>();
    if (!job) return idOf;
    let open: { id: string; sinceNs: number } | undefined;
    for (const { alloc, atNs } of [...items].sort((a, b) => a.atNs - b.atNs)) {
      if (!open || atNs - open.sinceNs >= followUpWindowNs) {
        open = { id: newId(), sinceNs: atNs };
        this.#followups.push(
          followUpEvaluation(job, {
            ...options,
            id: open.id,
            waitUntilNs: atNs,
            previousEval: evaluation.ID,
            nowNs,
          }),
        );
      }
      idOf.set(alloc.ID, open.id);
    }
    return idOf;
  }

  result(): ReconcileResult {
    const stopped = new Set(this.#stop.map((stop) => stop.alloc.ID));
    return {
      place: this.#place,
      stop: this.#stop,
      inplace: this.#inplace,
      // Each allocation changes only once: a reconnected one that is surplus is only stopped.
      notes: this.#notes.filter((alloc) => !stopped.has(alloc.ID)),
      deployment: this.progress.result(),
      activeDeploymentId: this.progress.activeId,
      deploymentUpdates: this.progress.updates,
      followups: this.#followups,
      desired: this.#desired,
    };
  }
}
