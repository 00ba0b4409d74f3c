// SPDX-License-Identifier: MPL-2.0
// Counts repeated decisions instead of recording each, so that polling can't displace evidence.

import type { Clock, Timer } from '#base';
import type { Decision } from '../call.ts';

/** Maximum number of different decisions that are counted at once. Then the counts are written, and a new period begins. */
const maxCountedDecisions = 20_000;

/** How long decisions count as repeats of each other, and how many of them are recorded one by one. */
export interface RepeatRules {
  readonly periodMs: number;
  readonly recorded: number;
}

interface Tally {
  readonly decision: Decision;
  seen: number;
  /** The repeats that are not written yet, and when the first of them happened. */
  count: number;
  since: string;
}

function keyOf({ call, outcome }: Decision): string {
  const { caller, operation, namespace, object, detail } = call;
  const { failure, deniedBy, rights } = outcome;
  return `${caller.accessorId}\0${caller.name}\0${caller.address}\0${operation}\0${namespace}\0${object}\0${detail}\0${failure}\0${deniedBy}\0${rights}`;
}

/** Keeps only the caller, kind and outcome of a decision. */
function withoutParticulars({ call, outcome: { status, failure } }: Decision): Decision {
  const { entry, weight, kind, caller } = call;
  const any = { operation: '*', capability: '*', object: '*', namespace: '*', verb: '*', endpoint: '*' };
  return {
    call: { ...any, entry, weight, kind, caller: { ...caller, address: '*' } },
    outcome: { status, ...(failure && { failure }) },
  };
}

/** Tells a decision that is worth a line from a repeat, and writes one line for each decision's repeats in a period. */
export class Repeats {
  readonly #rules: RepeatRules;
  readonly #clock: Clock;
  readonly #write: (decision: Decision) => void;
  readonly #tallies = new Map<string, Tally>();
  /** The lines that each caller has caused in this period, by kind and outcome. */
  readonly #lines = new Map<string, number>();
  #timer: Timer | undefined;

  constructor(rules: RepeatRules, clock: Clock, write: (decision: Decision) => void) {
    this.#rules = rules;
    this.#clock = clock;
    this.#write = write;
  }

  /**
   * Returns true if the caller should record the decision, and counts it otherwise. Once its caller has caused `budget`
   * lines of its kind, a new decision is counted without its particulars.
   */
  isNew(decision: Decision, budget = Infinity): boolean {
    if (this.#tallies.size >= maxCountedDecisions) this.endPeriod();
    this.#timer ??= this.#clock.after(this.#rules.periodMs, () => this.endPeriod(), { unref: true });
    const key = keyOf(decision);
    const known = this.#tallies.get(key);
    if (known && known.seen >= this.#rules.recorded) return this.#count(known);

    const { caller, kind } = decision.call;
    const account = `${caller.accessorId || caller.name}\0${kind}\0${decision.outcome.failure}`;
    const lines = this.#lines.get(account) ?? 0;
    if (lines >= budget) return this.#count(known ?? this.#tally(account, withoutParticulars(decision)));
    this.#lines.set(account, lines + 1);
    this.#tally(key, decision).seen += 1;
    return true;
  }

  /** Writes the counts so far. Further repeats in this period are still counted. */
  flush(): void {
    for (const tally of this.#tallies.values()) {
      if (tally.count > 0) this.#write({ ...tally.decision, count: tally.count, since: tally.since });
      tally.count = 0;
    }
  }

  /** Writes the counts, and forgets which decisions were seen. */
  endPeriod(): void {
    this.flush();
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#tallies.clear();
    this.#lines.clear();
  }

  #tally(key: string, decision: Decision): Tally {
    const tally = this.#tallies.get(key) ?? { decision, seen: 0, count: 0, since: '' };
    this.#tallies.set(key, tally);
    return tally;
  }

  #count(tally: Tally): false {
    if (tally.count === 0) tally.since = this.#clock.nowIso();
    tally.count += 1;
    return false;
  }
}
