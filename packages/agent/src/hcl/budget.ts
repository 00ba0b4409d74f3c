// SPDX-License-Identifier: MPL-2.0
// The remaining work budget of one evaluation. It is counted in steps, not time, so results never depend on the
// machine.

import { LimitError } from './diagnostic.ts';
import type { HclLimits } from './limits.ts';

/**
 * Maximum nesting depth of HCL expression evaluation, where chained operators count too. Deeper expressions are an
 * error, which keeps recursion within the smallest stack.
 */
export const maxEvaluationDepth = 600;

/** Enforces the step, depth and size limits of one HCL evaluation. */
export class Budget {
  readonly limits: HclLimits;
  #left: number;
  #depth = 0;

  constructor(limits: HclLimits) {
    this.limits = limits;
    this.#left = limits.steps;
  }

  readonly charge = (steps: number): void => {
    this.#left -= steps;
    if (this.#left < 0) {
      throw new LimitError(
        'Evaluation takes too long',
        `The expressions of this file need more than ${this.limits.steps} steps. Make them produce fewer or smaller values.`,
      );
    }
  };

  get used(): number {
    return this.limits.steps - this.#left;
  }

  enter(): void {
    if (++this.#depth > maxEvaluationDepth) {
      throw new LimitError(
        'Expression nested too deeply',
        `An expression may be nested ${maxEvaluationDepth} levels deep at most. Split it with local values.`,
      );
    }
  }

  leave(): void {
    this.#depth--;
  }

  /** Checks a string's length against the limit and charges for it. */
  chargeText(length: number): void {
    if (length > this.limits.stringLength) {
      throw new LimitError(
        'String too long',
        `An expression may produce a string of ${this.limits.stringLength} characters at most.`,
      );
    }
    this.charge(length >> 4);
  }

  /** Checks a collection's length against the limit and charges for it. */
  chargeElements(count: number): void {
    if (count > this.limits.collectionLength) {
      throw new LimitError(
        'Collection too large',
        `An expression may produce a collection of ${this.limits.collectionLength} elements at most.`,
      );
    }
    this.charge(count);
  }
}
