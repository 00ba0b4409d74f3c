// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AppError, seededRandom } from '#base';
import { addSealingKey } from './server-keys.ts';

test("another server's reason for refusing a sealing key reaches the caller", async (t) => {
  const refusal = new AppError('unsupported', 'no file', { reason: 'sealing-key-external' });
  const context = {
    servers: { members: [], livePeers: [{ name: 'b', region: 'global' }] },
    keyring: { changeSealingKeys: (change: (old: string) => Promise<void>) => change('old') },
    calls: { to: () => ({ call: () => Promise.reject(refusal) }) },
    random: seededRandom(1),
    verifyNames: () => true,
  };
  await assert.rejects(addSealingKey(context as never, t.signal), {
    message: 'server b did not take the new key: no file',
    reasonCode: 'sealing-key-external',
  });
});
