// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rejoinHint } from './up.ts';

test('however a server ends the connection, joining again is named; not when nobody listens', () => {
  for (const reason of ['EOF', 'read ECONNRESET', 'write EPIPE'])
    assert.match(rejoinHint(`rpc error: ${reason}`), /rejoin with/);
  assert.equal(rejoinHint('rpc error: failed to get conn: connection refused'), '');
});
