// SPDX-License-Identifier: MPL-2.0
// Enforces the resource limits of one policy run.

import { maxPolicyCalls, maxPolicyDepth, maxPolicyOutput, maxPolicySteps, maxPolicyText } from '../limits.ts';
import { PolicyError } from '../policy-error.ts';
import { formatPrintArguments } from '../value/format.ts';
import type { Value } from '../value/value.ts';

/** Tracks the steps, nesting depth, call depth and printed output of one Sentinel policy run against their limits. */
export class RunBudget {
  #steps = maxPolicySteps;
  #depth = 0;
  #calls = 0;
  #output = '';

  get output(): string {
    return this.#output;
  }

  charge(steps: number, at: number): void {
    this.#steps -= steps;
    if (this.#steps < 0)
      throw new PolicyError(
        at,
        `the policy needs more than ${maxPolicySteps} steps: check for an infinite loop`,
      );
  }

  /** Enters one nesting level. Errors end the whole run, so `leave` is needed only on a normal return. */
  enter(at: number): void {
    if (++this.#depth > maxPolicyDepth)
      throw new PolicyError(at, `the evaluation is nested more than ${maxPolicyDepth} levels deep`);
    this.charge(1, at);
  }
  leave(): void {
    this.#depth -= 1;
  }

  enterCall(at: number): void {
    if (++this.#calls > maxPolicyCalls)
      throw new PolicyError(at, `function calls are nested more than ${maxPolicyCalls} levels deep`);
  }
  leaveCall(): void {
    this.#calls -= 1;
  }

  /** Charges for creating a string of this length, and enforces the string size limit. */
  chargeText(length: number, at: number): void {
    if (length > maxPolicyText)
      throw new PolicyError(at, `the policy creates a string of more than ${maxPolicyText} characters`);
    this.charge(length >> 4, at);
  }

  print(values: readonly Value[], at: number): void {
    const left = maxPolicyOutput - this.#output.length;
    if (left <= 0) return;
    const text = formatPrintArguments(values, left, { charge: (steps) => this.charge(steps, at) });
    this.#output += text.length < left ? `${text}\n` : `${text.slice(0, left)}…\n`;
  }
}
