// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { FakeTerminal } from '#testing';
import { NoSessionError } from '../../exec/attach.ts';
import { leavesInput, runWithInput } from './run-input.ts';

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

test('only a project of 0.4.0 leaves piped input unread, with a warning, unless it is asked for', async () => {
  for (const [stdinIsPiped, isAsked, isOld, expected] of [
    [true, false, true, true],
    [true, true, true, false],
    [true, false, false, false],
    [false, false, true, false],
  ] as const) {
    const ui = new FakeTerminal();
    const leaves = await leavesInput({ ui, stdinIsPiped }, { isAsked, readsPipe: async () => !isOld });
    assert.deepEqual([leaves, /gets no input/.test(ui.all)], [expected, expected]);
  }
});
