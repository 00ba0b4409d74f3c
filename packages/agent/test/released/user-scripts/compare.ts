// SPDX-License-Identifier: MPL-2.0
// Runs user scripts with today's CLI and agents, with a subtest that compares each outcome with the recording.

import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { differences } from './differences.ts';
import { play } from './play.ts';
import { recordedOutcomes, type UserScript } from './scripts.ts';

export async function compareWithRecording(t: TestContext, scripts: readonly UserScript[]): Promise<void> {
  const recorded = recordedOutcomes();
  await play(t, 'current', scripts, ({ name, outcome, log }) =>
    t.test(name, () => {
      const expected = differences[name]?.today ?? recorded[name];
      const message = `expected ${JSON.stringify(expected)}, but got ${JSON.stringify(outcome)}\n${log}`;
      assert.deepEqual(outcome, expected, message);
    }),
  );
}
