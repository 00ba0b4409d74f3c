// SPDX-License-Identifier: MPL-2.0
// The leader's housekeeping of evaluations.

import type { Evaluation } from '@serai/api';
import { AppError } from '#base';
import { isTerminalEval } from '#model';
import { dependencyWaitMessage } from '#scheduler';
import { jobKey, upsertEvals } from '#state';
import type { LeaderContext } from './context.ts';

/** Evaluations canceled by one write. */
const maxPerWrite = 1_000;

/**
 * The leader's duty that marks superseded evaluations as canceled in the state, and unblocks those whose job dependencies
 * have changed.
 */
export class Housekeeping {
  readonly #context: LeaderContext;
  /** Evaluations canceled in memory but not yet in the state. They are kept until the write succeeds. */
  #canceled: Evaluation[] = [];

  constructor(context: LeaderContext) {
    this.#context = context;
  }

  /** Returns whether it must run again even if nothing is committed. */
  async run(): Promise<boolean> {
    // Evaluations in the broker can be superseded or blocked again without a commit.
    const { ready, unacked, pending } = this.#context.broker.stats();
    this.#unblockDependents();
    this.#collectCanceled();
    while (this.#canceled.length > 0) {
      const part = this.#canceled.slice(0, maxPerWrite);
      try {
        await this.#cancel(part);
      } catch (error) {
        if (!['unavailable', 'limit'].includes(AppError.from(error).code)) throw error;
        // Overloaded or stopping: the next round tries again.
        return true;
      }
      this.#canceled = this.#canceled.slice(part.length);
    }
    return ready + unacked + pending > 0;
  }

  #unblockDependents(): void {
    const state = this.#context.store.snapshot();
    // Many evaluations may wait for the same job.
    const messages = new Map<string, string | undefined>();
    this.#context.blocked.unblockDependents((namespace, id) => {
      const key = jobKey(namespace, id);
      if (!messages.has(key)) messages.set(key, dependencyWaitMessage(state, namespace, id));
      return messages.get(key);
    });
  }

  #collectCanceled(): void {
    const { broker, blocked, clock } = this.#context;
    const nowNs = clock.nowNs();
    const cancel = (evaluation: Evaluation, description: string): void => {
      this.#canceled.push({
        ...evaluation,
        Status: 'canceled',
        StatusDescription: description,
        ModifyTime: nowNs,
      });
    };
    for (const e of broker.takeCanceled()) cancel(e, 'canceled after more recent eval was processed');
    for (const e of blocked.takeDuplicates()) cancel(e, 'existing blocked evaluation exists for this job');
  }

  async #cancel(canceled: readonly Evaluation[]): Promise<void> {
    await this.#context.writes.write('cancel evaluations', (tx) => {
      // Skip evaluations that a later write has finished or deleted.
      const open = canceled.filter((evaluation) => {
        const stored = tx.evaluation(evaluation.ID);
        return stored !== undefined && !isTerminalEval(stored);
      });
      upsertEvals(tx, open);
    });
  }
}
