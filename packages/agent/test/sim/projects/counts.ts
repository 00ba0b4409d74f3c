// SPDX-License-Identifier: MPL-2.0
// Adds up what runs with projects have done, so that runs in which nothing works can't pass.

import { actionSpecs } from './actions.ts';
import { actions } from './steps.ts';

/** Number of attempts from which an action must have had its intended outcome in a quarter of them. */
const minAttempts = 20;

export class Counts {
  readonly #outcomes = new Map<string, Map<string, number>>();

  add(counts: ReadonlyMap<string, number>): void {
    for (const [key, count] of counts) {
      const [what = '', outcome = ''] = key.split(': ');
      const own = this.#outcomes.get(what) ?? new Map<string, number>();
      this.#outcomes.set(what, own.set(outcome, (own.get(outcome) ?? 0) + count));
    }
  }

  get lines(): string[] {
    return [...this.#outcomes]
      .map(
        ([what, own]) =>
          `${what.padEnd(26)}${[...own]
            .sort((a, b) => b[1] - a[1])
            .map(([outcome, count]) => `${count} ${outcome}`)
            .join(', ')}`,
      )
      .sort();
  }

  /** The actions that have too rarely had their intended outcome. */
  get ineffective(): string[] {
    return actions.filter((action) => {
      const own = this.#outcomes.get(action);
      const attempts = own?.values().reduce((sum, count) => sum + count) ?? 0;
      return (
        attempts >= minAttempts &&
        (own?.get(actionSpecs[action].isBad ? 'failed' : 'succeeded') ?? 0) < attempts / 4
      );
    });
  }
}
