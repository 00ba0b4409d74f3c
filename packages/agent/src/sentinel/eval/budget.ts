// SPDX-License-Identifier: MPL-2.0
// What is left of what a run may use.

import { PolicyFault } from '../fault.ts';
import { maxPolicyCalls, maxPolicyDepth, maxPolicyOutput, maxPolicySteps, maxPolicyText } from '../limits.ts';
import { printed } from '../value/text.ts';
import type { Value } from '../value/value.ts';

export class Budget {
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
      throw new PolicyFault(at, `the policy needs more than ${maxPolicySteps} steps: does a loop end?`);
  }

  /** Nobody catches what a policy throws: only those who come back must leave. */
  enter(at: number): void {
    if (++this.#depth > maxPolicyDepth)
      throw new PolicyFault(at, `the evaluation goes more than ${maxPolicyDepth} levels deep`);
    this.charge(1, at);
  }
  leave(): void {
    this.#depth -= 1;
  }

  enterCall(at: number): void {
    if (++this.#calls > maxPolicyCalls)
      throw new PolicyFault(at, `functions call each other more than ${maxPolicyCalls} levels deep`);
  }
  leaveCall(): void {
    this.#calls -= 1;
  }

  /** Before or after a text of this length is made. */
  chargeText(length: number, at: number): void {
    if (length > maxPolicyText)
      throw new PolicyFault(at, `the policy makes a text of more than ${maxPolicyText} characters`);
    this.charge(length >> 4, at);
  }

  print(values: readonly Value[], at: number): void {
    const left = maxPolicyOutput - this.#output.length;
    if (left <= 0) return;
    const text = printed(values, left, { charge: (steps) => this.charge(steps, at) });
    this.#output += text.length < left ? `${text}\n` : `${text.slice(0, left)}…\n`;
  }
}
