// SPDX-License-Identifier: MPL-2.0
// The leader's node drainer.

import type { Node } from '@serai/api';
import type { TaskSet, Timer } from '#base';
import { migrateTransition } from '#model';
import {
  type RowChange,
  type StateSnapshot,
  type Tx,
  updateAllocDesiredTransition,
  updateNodeDrain,
  upsertEvals,
} from '#state';
import type { CoreContext } from '../core/context.ts';
import { type Stamp, stampFor } from '../core/stamp.ts';
import { jobEvaluation } from '../evals/evaluations.ts';
import { currentJobsOf } from '../volumes/holds.ts';
import { type DrainedNode, type DrainPlan, planDrains } from './drain-plan.ts';

/** Delay after a failed drain write, in milliseconds. */
const retryMs = 1_000;
/** Shortest pause between two searches for capacity, which visit every node, in milliseconds. */
const roomSearchMs = 1_000;

/** Migrates allocations off draining nodes, reacting to commits and to drain deadlines. */
export class Drainer {
  readonly #context: CoreContext;
  readonly #tasks: TaskSet;
  readonly #draining = new Set<string>();
  #timer: Timer | undefined;
  #dirty = false;
  #running = false;

  constructor(context: CoreContext, tasks: TaskSet) {
    this.#context = context;
    this.#tasks = tasks;
  }

  restore(snapshot: StateSnapshot): void {
    this.stop();
    for (const node of snapshot.nodes()) if (node.DrainStrategy) this.#draining.add(node.ID);
    this.#scheduleRound();
  }

  stop(): void {
    this.#timer?.cancel();
    this.#draining.clear();
    this.#dirty = false;
  }

  onCommit(changes: readonly RowChange[]): void {
    let matters = false;
    for (const change of changes) {
      if (change.table === 'nodes') {
        const after = change.after as Node | undefined;
        const isDraining = after !== undefined && after.DrainStrategy !== null;
        if (isDraining) this.#draining.add(change.key);
        else this.#draining.delete(change.key);
      }
      if (['nodes', 'allocs', 'evals', 'jobs', 'serviceChecks'].includes(change.table)) matters = true;
    }
    if (matters) this.#scheduleRound();
  }

  #scheduleRound(): void {
    if (this.#draining.size === 0) return;
    this.#dirty = true;
    if (this.#running) return;
    this.#running = true;
    this.#tasks.run('drainer', async (signal) => {
      try {
        while (this.#dirty && !signal.aborted) {
          this.#dirty = false;
          await this.#runRound(signal);
        }
      } finally {
        this.#running = false;
      }
    });
  }

  async #runRound(signal: AbortSignal): Promise<void> {
    const { store, clock, writes, log } = this.#context;
    const plan = planDrains(store.snapshot(), this.#draining, clock.nowMs());
    this.#wakeAt(plan.wakeAtMs);
    if (plan.migrate.length === 0 && plan.complete.length === 0) {
      if (plan.waitsForRoom) await clock.sleep(roomSearchMs, signal);
      return;
    }

    const stamp = stampFor(this.#context);
    const nodeIds = [...this.#draining];
    try {
      await writes.write('drain nodes', (tx) => applyDrainStep(tx, nodeIds, stamp()));
    } catch (error) {
      if (signal.aborted) return;
      log.error('draining nodes failed', { error });
      this.#dirty = true;
      await clock.sleep(retryMs, signal);
    }
  }

  #wakeAt(wakeAtMs: number | undefined): void {
    this.#timer?.cancel();
    if (wakeAtMs === undefined) return;
    const { clock } = this.#context;
    this.#timer = clock.after(wakeAtMs - clock.nowMs(), () => this.#scheduleRound(), { unref: true });
  }
}

/**
 * Decides from the newest cluster state which allocations to migrate off draining nodes and which drains are complete,
 * and writes those changes in the same transaction.
 */
export function applyDrainStep(tx: Tx, nodeIds: readonly string[], stamp: Stamp): DrainPlan {
  const plan = planDrains(tx, nodeIds, stamp.nowMs);
  updateAllocDesiredTransition(tx, {
    transitions: new Map(
      plan.migrate.map(({ ID }) => [ID, { ...migrateTransition, Surge: plan.surge.has(ID) }]),
    ),
    evals: currentJobsOf(tx, plan.migrate).map((job) =>
      jobEvaluation(job, { triggeredBy: 'node-drain' }, stamp),
    ),
    nowNs: stamp.nowNs,
  });
  for (const node of plan.complete) completeDrain(tx, node, stamp);
  return plan;
}

/** Has the scheduler repair the instances that failed updates have broken, for which a node's drain would wait. */
export function evaluateFailedUpdates(tx: Tx, nodeId: string, stamp: Stamp): void {
  const jobs = new Set(
    tx.allocsByNode(nodeId).flatMap(({ Namespace, JobID }) => tx.job(Namespace, JobID) ?? []),
  );
  for (const job of jobs)
    if (job.Type === 'service' && tx.latestDeployment(job.Namespace, job.ID)?.Status === 'failed')
      upsertEvals(tx, [jobEvaluation(job, { triggeredBy: 'node-drain' }, stamp)]);
}

function completeDrain(tx: Tx, { nodeId, deadlineReached }: DrainedNode, stamp: Stamp): void {
  updateNodeDrain(tx, {
    nodeId,
    drain: null,
    complete: true,
    nowIso: stamp.nowIso,
    event: {
      message: 'Node drain complete',
      subsystem: 'Drain',
      timestamp: stamp.nowIso,
      ...(deadlineReached ? { details: { deadline_reached: 'true' } } : {}),
    },
  });
}
