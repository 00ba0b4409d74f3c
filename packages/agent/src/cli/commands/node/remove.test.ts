// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Node_Remove } from '@serai/api';
import { AppError, systemClock } from '#base';
import { FakeRpc, FakeTerminal, testHttp } from '#testing';
import { dispatch } from '../../run.ts';

test('a removal goes on after an election', async (t) => {
  const rpc = new FakeRpc();
  let attempts = 0;
  rpc.on(Node_Remove, ({ DryRun }) => {
    if (!DryRun && ++attempts < 3) throw new AppError('unavailable', 'No cluster leader');
    return { ID: 'n1', Name: 'm1', Effects: [], Index: 1 };
  });
  const http = await testHttp(t, { dependencies: { rpc } });
  const ui = new FakeTerminal();
  const code = await dispatch(['node', 'remove', '-yes', 'm1'], {
    ui,
    cwd: '/',
    signal: t.signal,
    stdinIsPiped: false,
    env: { NOMAD_ADDR: `http://127.0.0.1:${http.port}` },
    clock: Object.create(systemClock, { sleep: { value: async () => {} } }),
    readInput: () => assert.fail('reads no file'),
    readBytes: () => assert.fail('reads no file'),
  });
  assert.deepEqual([code, attempts], [0, 3], ui.err);
  assert.match(ui.out, /Machine m1 is removed/);
});
