// SPDX-License-Identifier: MPL-2.0
// Re-encrypts OIDC client secrets during replication, since each region has its own root key.

import type { ACLAuthMethod } from '@serai/api';
import type { Sealer } from '#secrets';
import type { GlobalAcl, StateReader } from '#state';
import { clientSecretPurpose } from '../../keyring/sealed-fields.ts';

/** Decrypts the OIDC client secrets of auth methods for replication. Only management tokens may receive the result. */
export function withDecryptedSecrets(methods: readonly ACLAuthMethod[], sealer: Sealer): ACLAuthMethod[] {
  return methods.map((method) => withSecret(method, opened(method, sealer)));
}

/** Encrypts replicated OIDC client secrets. An unchanged secret keeps its ciphertext, so that it doesn't look like a change. */
export function withEncryptedSecrets(
  acl: Partial<GlobalAcl>,
  { state, sealer }: { readonly state: StateReader; readonly sealer: Sealer },
): Partial<GlobalAcl> {
  if (!acl.authMethods) return acl;
  const authMethods = acl.authMethods.map((method) => {
    const secret = method.Config?.OIDCClientSecret ?? '';
    const known = state.get('aclAuthMethods', method.Name);
    if (secret === '') return method;
    if (known && opened(known, sealer) === secret)
      return withSecret(method, known.Config?.OIDCClientSecret ?? '');
    return withSecret(method, sealer.seal(secret, clientSecretPurpose(method.Name)));
  });
  return { ...acl, authMethods };
}

function opened({ Name, Config }: ACLAuthMethod, sealer: Sealer): string {
  const sealed = Config?.OIDCClientSecret ?? '';
  return sealed === '' ? '' : sealer.open(sealed, clientSecretPurpose(Name));
}

const withSecret = (method: ACLAuthMethod, secret: string): ACLAuthMethod => ({
  ...method,
  Config: method.Config && { ...method.Config, OIDCClientSecret: secret },
});
