// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { VaultClusterOptions } from './options.ts';
import { sharedVaults } from './shared-vaults.ts';

function shared(tls: object) {
  const server = { address: 'https://vault.test', namespace: '', tls: { serverName: '', ...tls } };
  return sharedVaults([{ name: 'default', server } as VaultClusterOptions]);
}
const isShared = (tls: object): boolean => shared(tls).length === 1;

test("clients get a Vault without the server's certificate and key", () => {
  assert.deepEqual(shared({ certificate: { cert: 'certificate', key: 'key' } }), shared({}));
});

// maxSharedCaBytes
test('clients get no Vault with a CA above 8 KiB or without verification', () => {
  assert.equal(isShared({ ca: 'x'.repeat(8_192) }), true);
  for (const tls of [{ ca: 'x'.repeat(8_193) }, { skipVerify: true }]) assert.equal(isShared(tls), false);
});
