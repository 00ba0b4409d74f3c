// SPDX-License-Identifier: MPL-2.0
// Ready evaluations. Quick ones have their own queue, so a small job doesn't wait behind thousands of placements.

import type { Evaluation } from '@serai/api';
import { PriorityQueue } from '#base';

/**
 * Maximum number of consecutive evaluations of small jobs that the broker delivers before one of a large job with the
 * same priority.
 */
export const maxQuickInRow = 8;

interface Lane {
  readonly quick: PriorityQueue<Evaluation>;
  readonly long: PriorityQueue<Evaluation>;
}

type Kind = keyof Lane;

interface Head {
  readonly name: string;
  readonly kind: Kind;
  readonly evaluation: Evaluation;
}

const outranks = (a: Evaluation, b: Evaluation): boolean =>
  a.Priority === b.Priority ? a.CreateIndex < b.CreateIndex : a.Priority > b.Priority;

/**
 * The evaluation broker's ready evaluations by scheduler type, ordered by priority. At equal priority, those of small
 * jobs go first.
 */
export class ReadyEvals {
  readonly #byName = new Map<string, Lane>();
  readonly #isQuick: (evaluation: Evaluation) => boolean;
  #quickInRow = 0;

  constructor(isQuick: (evaluation: Evaluation) => boolean) {
    this.#isQuick = isQuick;
  }

  push(name: string, evaluation: Evaluation): void {
    let lane = this.#byName.get(name);
    if (!lane) {
      lane = { quick: new PriorityQueue(outranks), long: new PriorityQueue(outranks) };
      this.#byName.set(name, lane);
    }
    lane[this.#isQuick(evaluation) ? 'quick' : 'long'].push(evaluation);
  }

  /** Removes the next evaluation from these queues. With `quick`, long ones are skipped. */
  take(
    names: readonly string[],
    only?: 'quick',
  ): { readonly name: string; readonly evaluation: Evaluation } | undefined {
    const quick = this.#head(names, 'quick');
    const long = only === 'quick' ? undefined : this.#head(names, 'long');
    const head = quick && long ? this.#first(quick, long) : (quick ?? long);
    if (!head) return undefined;
    this.#byName.get(head.name)?.[head.kind].pop();
    return head;
  }

  /** Returns the length of each queue. */
  sizes(): ReadonlyMap<string, number> {
    return new Map([...this.#byName].map(([name, { quick, long }]) => [name, quick.size + long.size]));
  }

  clear(): void {
    this.#byName.clear();
  }

  #first(quick: Head, long: Head): Head {
    if (quick.evaluation.Priority !== long.evaluation.Priority)
      return outranks(quick.evaluation, long.evaluation) ? quick : long;
    const isTurnOfLong = this.#quickInRow >= maxQuickInRow;
    this.#quickInRow = isTurnOfLong ? 0 : this.#quickInRow + 1;
    return isTurnOfLong ? long : quick;
  }

  #head(names: readonly string[], kind: Kind): Head | undefined {
    let best: Head | undefined;
    for (const name of names) {
      const evaluation = this.#byName.get(name)?.[kind].peek();
      if (evaluation && (!best || outranks(evaluation, best.evaluation))) best = { name, kind, evaluation };
    }
    return best;
  }
}
