// SPDX-License-Identifier: MPL-2.0
// The steps in Vault that the lockouts of a machine, a person and a team have in common.

import { requestVaultRecheck } from '#state';
import { jwtAddress } from '#vault';
import type { KeyringContext } from '../keyring/context.ts';
import { VaultKeyPublisher } from '../vault/key-publisher.ts';
import type { OperationRun } from './kind.ts';

type Run = Pick<OperationRun<KeyringContext, unknown, unknown>, 'context' | 'signal' | 'needsPerson'>;

/** The step that removes the withdrawn signing keys from Vault. */
export const vaultKeysStep = {
  description: 'Make Vault reject the old workload identities',
  run: ({ context, signal }: Run): Promise<void> => new VaultKeyPublisher(context).enforce(signal),
};

/** The step that waits for a person with a Vault token. It comes last, so that it delays nothing else. */
export const vaultTokensStep = {
  description: 'Revoke the Vault tokens',
  run: async ({ context, needsPerson }: Run): Promise<void> => {
    await needsPerson(
      `revoke the affected jobs' Vault tokens, with VAULT_ADDR=${jwtAddress(context.vaults.all)} and a VAULT_TOKEN`,
    );
    await context.writes.write('recheck Vault tokens', requestVaultRecheck);
  },
};
