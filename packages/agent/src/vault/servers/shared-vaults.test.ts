// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { VaultClusterOptions } from './options.ts';
import { sharedVaults } from './shared-vaults.ts';

function isShared(tls: object): boolean {
  const server = { address: 'https://vault.test', namespace: '', tls: { serverName: '', ...tls } };
  return sharedVaults([{ name: 'default', server } as VaultClusterOptions]).length === 1;
}

// maxSharedCaBytes
test('clients get no Vault with a CA above 8 KiB, with a client certificate or without verification', () => {
  assert.equal(isShared({ ca: 'x'.repeat(8_192) }), true);
  for (const tls of [{ ca: 'x'.repeat(8_193) }, { certificate: 'x' }, { skipVerify: true }])
    assert.equal(isShared(tls), false);
});
