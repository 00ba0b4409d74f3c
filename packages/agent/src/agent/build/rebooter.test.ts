// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readBootId } from '#supervisor';
import { noRebooter, rebootOnce } from './rebooter.ts';

test('a repeated request does not reboot a machine that has booted since', async (t) => {
  const reboot = t.mock.fn(async () => 'it is inhibited');
  assert.equal(await rebootOnce({ ...noRebooter, reboot }, 'an earlier boot'), '');
  assert.equal(reboot.mock.callCount(), 0);
  assert.equal(await rebootOnce({ ...noRebooter, reboot }, readBootId()), 'it is inhibited');
});
