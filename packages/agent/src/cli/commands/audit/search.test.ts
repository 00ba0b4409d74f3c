// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { systemClock } from '#base';
import { FakeTerminal } from '#testing';
import { dispatch } from '../../run.ts';

test('the answer of a 0.6.0 server, which ignores the filters, is not shown', async (t) => {
  const page = { Calls: [{ Operation: 'job.register', TokenName: 'bob' }], Silent: [] };
  await using server = createServer((_, response) => response.end(JSON.stringify(page)));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const ui = new FakeTerminal();
  const code = await dispatch(['audit', 'search', '-user=alice'], {
    ui,
    cwd: '/',
    signal: t.signal,
    stdinIsPiped: false,
    env: { NOMAD_ADDR: `http://127.0.0.1:${(server.address() as AddressInfo).port}` },
    clock: systemClock,
    readInput: () => assert.fail('reads no file'),
    readBytes: () => assert.fail('reads no file'),
  });
  assert.deepEqual([code, ui.out], [1, '']);
  assert.match(ui.err, /too old/);
});
