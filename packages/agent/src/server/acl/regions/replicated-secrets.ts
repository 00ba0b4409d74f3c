// SPDX-License-Identifier: MPL-2.0
// Client secrets of auth methods on their way to another region: each region has them sealed with its own root key.

import type { ACLAuthMethod } from '@serai/api';
import type { Sealer } from '#secrets';
import type { GlobalAcl, StateReader } from '#state';
import { clientSecretPurpose } from '../../keyring/sealed-fields.ts';

/** As it is sent to whoever shows a management token of this region; on its way it is as safe as that token. */
export function withOpenSecrets(methods: readonly ACLAuthMethod[], sealer: Sealer): ACLAuthMethod[] {
  return methods.map((method) => withSecret(method, opened(method, sealer)));
}

/** As it is kept here. A secret that is known stays as it is: sealed again it would look like a change. */
export function withSealedSecrets(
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
