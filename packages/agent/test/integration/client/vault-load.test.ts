// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { vaultLoad } from '../../bench/vault/vault-load.ts';

test('renewals of leases that expire together are spread out, and a recovering Vault gets no request spike', async () => {
  const { start, usual, sealed, after } = await vaultLoad(1_200);
  assert.ok(start >= 20, `${start} calls a second at the start`);
  assert.ok(usual <= start / 2, `${usual} calls in one second`);
  assert.ok(sealed <= start * 1.5 && after <= start * 1.5, `${sealed} and ${after} calls in one second`);
});
