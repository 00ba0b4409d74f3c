// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '#base';
import { FakeTerminal } from '#testing';
import { dispatch } from '../run.ts';

test('fmt -check checks standard input too', async (t) => {
  const check = (input: string): Promise<number> =>
    dispatch(['fmt', '-check', '-'], {
      ui: new FakeTerminal(),
      clock: systemClock,
      env: {},
      cwd: '/',
      signal: t.signal,
      stdinIsPiped: true,
      readInput: async () => input,
      readBytes: () => assert.fail('reads no bytes'),
    });
  assert.equal(await check('a = 1\n'), 0);
  assert.equal(await check('a=  1\n'), 1);
});
