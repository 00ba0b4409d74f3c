// SPDX-License-Identifier: MPL-2.0
// `npm run conformance vault`: runs the suite against your own Vault. Set VAULT_ADDR and VAULT_TOKEN, or set
// VAULT_PROGRAM to the path of a binary. The life cycle scenarios need VAULT_PROGRAM and PostgreSQL.

import { systemClock, systemRandom } from '#base';
import { vaultOf } from '../../../src/vault/vault-environment.ts';
import { VaultProgram } from '../../e2e/stage/vault-program.ts';
import { lifeCycleSuite } from './life-cycle.ts';
import { vaultSuite } from './vault-suite.ts';

const { VAULT_PROGRAM: program = '', VAULT_ADDR: address = 'the vault' } = process.env;

vaultSuite(program || address, async (scope) => {
  if (program !== '') {
    const vault = await VaultProgram.start(scope, program);
    return { vault: vault.client(), token: vault.root };
  }
  const { caller: vault, token } = vaultOf(process.env, { clock: systemClock, random: systemRandom });
  return { vault, token };
});

lifeCycleSuite(program);
