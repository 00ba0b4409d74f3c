// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { systemClock } from '#base';
import { FakeTerminal } from '#testing';
import { dispatch } from '../../run.ts';

test('no step is shown before the servers have stored the lockout', async (t) => {
  const ui = new FakeTerminal();
  const shown: string[] = [];
  const server = createServer((_, response) => {
    const Pending = shown.push(ui.out) === 1 ? ['Revoke', 'Replace'] : [];
    response.end(JSON.stringify({ Name: 'm', Holder: 'client/m', Pending }));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close().closeAllConnections());
  await dispatch(['node', 'revoke', '-stolen', 'm'], {
    ui,
    env: { NOMAD_ADDR: `http://127.0.0.1:${(server.address() as AddressInfo).port}` },
    cwd: '/',
    signal: t.signal,
    stdinIsPiped: false,
    clock: systemClock,
    readInput: () => assert.fail('reads no file'),
    readBytes: () => assert.fail('reads no file'),
  });
  assert.deepEqual([...shown, ui.out], ['', '', '==> Revoke\n==> Replace\nm is locked out.\n']);
});
