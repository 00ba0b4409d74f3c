// SPDX-License-Identifier: MPL-2.0
// The services that operators need from the interpreter.

import type { RE2JS } from 're2js';
import { AppError, checkRegexSize, compileRe2 } from '#base';
import { PolicyError } from '../policy-error.ts';
import { Undefined } from '../value/value.ts';
import type { RunBudget } from './budget.ts';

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

/** The Sentinel interpreter's compiled regular expressions, by their source text. */
export type RegexCache = Map<string, Pattern>;

/**
 * Lets a Sentinel operator count steps against the run's limit, match regular expressions, and fail at its position in
 * the policy.
 */
export class OperatorContext {
  /** Source offset of the current operator. */
  offset = 0;
  readonly #budget: RunBudget;
  readonly #patterns: RegexCache;
  /** Patterns that this run has paid for, so that its steps don't depend on earlier runs. */
  readonly #paid: RegexCache = new Map();

  constructor(budget: RunBudget, patterns: RegexCache) {
    this.#budget = budget;
    this.#patterns = patterns;
  }

  charge(steps: number): void {
    this.#budget.charge(steps, this.offset);
  }
  chargeText(length: number): void {
    this.#budget.chargeText(length, this.offset);
  }

  /** @throws PolicyError */
  fail(message: string): never {
    throw new PolicyError(this.offset, message);
  }

  /** Creates an undefined value that originates at the current operator. */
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
      const pattern = { compiled: compileRe2(text), size };
      if (size <= maxKeptPatternSize && this.#patterns.size < maxPatterns) this.#patterns.set(text, pattern);
      return pattern;
    } catch (error) {
      return this.fail(`the pattern ${JSON.stringify(text)} is invalid: ${AppError.from(error).message}`);
    }
  }
}
