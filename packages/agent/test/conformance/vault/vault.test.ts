// SPDX-License-Identifier: MPL-2.0
// Runs the suite against the last Vault release with an open source license.

import { test } from 'node:test';
import { peerProgram } from '../../e2e/stage/peers.ts';
import { VaultProgram } from '../../e2e/stage/vault-program.ts';
import { vaultSuite } from './vault-suite.ts';

const program = peerProgram('vault');
if (program === undefined) test('Vault', { skip: 'Vault is not installed' });
else
  vaultSuite('Vault', async (scope) => {
    const vault = await VaultProgram.start(scope, program);
    return { vault: vault.client(), token: vault.root };
  });
