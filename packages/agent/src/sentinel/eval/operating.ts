// SPDX-License-Identifier: MPL-2.0
// What operators may ask of the evaluation: for the place in the text where they stand.

import { RE2JS } from 're2js';
import { AppError, checkRegexSize } from '#base';
import { PolicyFault } from '../fault.ts';
import { Undefined } from '../value/value.ts';
import type { Budget } from './budget.ts';

/** Maximum number of compiled regular expressions cached per Sentinel policy. Further ones are not cached. */
const maxPatterns = 100;

/**
 * Maximum number of instructions in a Sentinel regular expression that is cached between runs. Larger ones are not
 * cached.
 */
const maxKeptPatternSize = 1_000;

interface Pattern {
  readonly compiled: RE2JS;
  /** estimated instructions */
  readonly size: number;
}

/** Compiled patterns by their text. */
export type Patterns = Map<string, Pattern>;

export class Operating {
  /** of the operator that works; its operands are worked out by then */
  offset = 0;
  readonly #budget: Budget;
  readonly #patterns: Patterns;
  /** Patterns that this run has paid for, so that its steps don't depend on earlier runs. */
  readonly #paid: Patterns = new Map();

  constructor(budget: Budget, patterns: Patterns) {
    this.#budget = budget;
    this.#patterns = patterns;
  }

  charge(steps: number): void {
    this.#budget.charge(steps, this.offset);
  }
  chargeText(length: number): void {
    this.#budget.chargeText(length, this.offset);
  }

  /** @throws PolicyFault */
  fail(message: string): never {
    throw new PolicyFault(this.offset, message);
  }

  /** undefined, from here on */
  undefined(): Undefined {
    return new Undefined(this.offset);
  }

  /** Searches `text` with an RE2 pattern, charging for the worst case: each instruction at each character. */
  matches(text: string, pattern: string): boolean {
    this.charge(pattern.length >> 8);
    let known = this.#paid.get(pattern);
    if (!known) {
      known = this.#patterns.get(pattern) ?? this.#compile(pattern);
      this.charge(100 + known.size * 4);
      this.#paid.set(pattern, known);
    }
    this.charge(Math.ceil(((text.length + 1) * (known.size + 16)) / 64));
    // Unlike `test`, a matcher builds no DFA, whose states would stay in memory with the pattern.
    return known.compiled.matcher(text).find();
  }

  #compile(text: string): Pattern {
    try {
      const size = checkRegexSize(text);
      const pattern = { compiled: RE2JS.compile(text), size };
      if (size <= maxKeptPatternSize && this.#patterns.size < maxPatterns) this.#patterns.set(text, pattern);
      return pattern;
    } catch (error) {
      return this.fail(`the pattern ${JSON.stringify(text)} is wrong: ${AppError.from(error).message}`);
    }
  }
}
