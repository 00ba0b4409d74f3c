// SPDX-License-Identifier: MPL-2.0
// The steps of `serai vault setup -destroy`.

import { AppError, type Secret } from '#base';
import { vaultKeySyncName } from '../servers/key-sync.ts';
import { stringsOrEmpty, type VaultCaller } from '../vault-client.ts';
import { keySyncPolicyName } from './key-steps.ts';
import { type SetupStep, VaultAdmin, type VaultFields, type VaultSetup } from './setup-step.ts';

/**
 * Yields the steps that delete Vault's auth method and policies for workload identity.
 * @throws AppError before the first step if the auth method also serves something else
 */
export async function* identityRemoval(
  caller: VaultCaller,
  token: Secret,
  { mount, role }: Pick<VaultSetup, 'mount' | 'role'>,
): AsyncIterable<SetupStep> {
  const vault = new VaultAdmin(caller, token);
  const step = (what: string, path: string): SetupStep => ({
    what,
    lacks: 'would be deleted',
    done: 'deleted',
    write: async () => void (await caller.call({ path, method: 'DELETE', token })),
  });
  const method = (await vault.read('sys/auth'))?.[`${mount}/`] as VaultFields | undefined;
  if (method) {
    if (method['type'] !== 'jwt')
      throw new AppError('invalid', `auth method ${mount} is not of type jwt: check -auth-path`);
    const roles = stringsOrEmpty((await vault.read(`auth/${mount}/role`, 'LIST'))?.['keys']);
    const others = roles.filter((name) => name !== role.toLowerCase() && name !== vaultKeySyncName);
    if (others.length > 0)
      throw new AppError(
        'invalid',
        `auth method ${mount} has other roles (${others.join(', ')}), so nothing was deleted: delete them first`,
      );
    yield step(`auth method ${mount}`, `sys/auth/${mount}`);
  }
  for (const name of [role, keySyncPolicyName(mount)]) {
    const path = `sys/policies/acl/${name}`;
    if (await vault.read(path)) yield step(`policy ${name}`, path);
  }
}
