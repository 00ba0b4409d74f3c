// SPDX-License-Identifier: MPL-2.0
// Finds the changes in the logs that no later change replaces.

import type { Change } from '../contract.ts';

/** Tracks the last change of each key in the embedded storage engine's logs. Changes are numbered from 0, in log order. */
export class LogSurvey {
  /** By key, the number of its last change. */
  readonly newest: Map<string, number> = new Map();
  /** By number, whether a later change replaces this one. */
  readonly obsolete: boolean[] = [];

  /** Adds the changes of the next batch. */
  add(changes: readonly Change[]): void {
    const { newest, obsolete } = this;
    for (const { key } of changes) {
      const earlier = newest.get(key);
      if (earlier !== undefined) obsolete[earlier] = true;
      newest.set(key, obsolete.length);
      obsolete.push(false);
    }
  }
}
