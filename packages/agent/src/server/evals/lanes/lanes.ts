// SPDX-License-Identifier: MPL-2.0
// Evaluations that are ready, of all schedulers. Who wants a single task doesn't wait until thousands of somebody else's are
// placed: what is soon done has a lane of its own, and overtakes what has the same priority.

import type { Evaluation } from '@serai/api';
import { PriorityQueue } from './priority-queue.ts';

/** So many quick ones in a row, then a long one has its turn, if it has the same priority. */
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

export class Lanes {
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

  /** The next one of these queues; `quick`: only of those that are soon done. */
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

  /** How many wait, by queue. */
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
