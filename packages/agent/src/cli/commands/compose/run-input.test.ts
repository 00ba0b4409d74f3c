// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { FakeTerminal } from '#testing';
import { NoSessionError } from '../../exec/attach.ts';
import { runWithInput } from './run-input.ts';

test('a run does without a session only if it is given no input', async ({ signal }) => {
  let nowMs = 0;
  const clock = { monotonicMs: () => (nowMs += 100), sleep: () => setImmediate() } as never;
  const run = (input: PassThrough, command: () => unknown = () => {}): Promise<number> =>
    runWithInput(
      { ui: new FakeTerminal(), clock, signal, stdinIsPiped: true },
      { input, isTty: false },
      async (attaches) => {
        if (attaches) throw new NoSessionError('denied');
        await command();
        return 3;
      },
    );
  assert.deepEqual([await run(new PassThrough().end()), await run(new PassThrough())], [3, 3]);
  await assert.rejects(run(new PassThrough().end('dump'), assert.fail), /was not run/);
  const slow = new PassThrough();
  await assert.rejects(
    run(slow, () => once(slow.end('dump'), 'end')),
    /did not get its input/,
  );
});
