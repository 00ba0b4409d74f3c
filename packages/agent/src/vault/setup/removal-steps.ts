// SPDX-License-Identifier: MPL-2.0
// The steps of `serai vault setup -destroy`.

import { AppError, type Secret } from '#base';
import { vaultKeySyncName } from '../servers/key-sync.ts';
import { stringOrEmpty, stringsOrEmpty, type VaultCaller } from '../vault-client.ts';
import { keySyncPolicyName } from './key-steps.ts';
import { type SetupStep, VaultAdmin, type VaultFields, type VaultSetup } from './setup-step.ts';

/**
 * Yields the steps that delete Vault's auth method and policies for workload identity. The tasks' policy is kept
 * while it has rules for another auth method, such as another cluster's.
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
  const methods = (await vault.read('sys/auth')) ?? {};
  const method = methods[`${mount}/`] as VaultFields | undefined;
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
  } else {
    const warning = `Vault has no auth method ${mount}, so no token is revoked. If the cluster uses another one, pass -auth-path.`;
    yield { what: `auth method ${mount}`, lacks: '', write: undefined, warning };
  }
  for (const name of [role, keySyncPolicyName(mount)]) {
    const path = `sys/policies/acl/${name}`;
    const found = await vault.read(path);
    if (!found) continue;
    const sharing = methodsNamedIn(stringOrEmpty(found['policy']), methods).filter((each) => each !== mount);
    const warning = `Kept the policy ${name}, because it has rules for the auth method ${sharing.join(', ')}.`;
    yield sharing.length === 0
      ? step(`policy ${name}`, path)
      : { what: `policy ${name}`, lacks: '', write: undefined, warning };
  }
}

/** Returns the mount paths of the auth methods whose accessor a policy's templated paths use. */
function methodsNamedIn(policy: string, methods: VaultFields): string[] {
  return Object.entries(methods)
    .filter(([, method]) =>
      policy.includes(`.aliases.${stringOrEmpty((method as VaultFields | null)?.['accessor'])}.`),
    )
    .map(([path]) => path.replace(/\/$/, ''));
}
