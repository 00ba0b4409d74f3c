// SPDX-License-Identifier: MPL-2.0
// The steps of `serai vault setup` that let Vault verify workload identities, also after a root key rotation.

import { AppError } from '#base';
import {
  keptJwtSettings,
  keptJwtSettingsOf,
  vaultKeySyncName,
  vaultPublicKeys,
} from '../servers/key-sync.ts';
import { stringOrEmpty, stringsOrEmpty } from '../vault-client.ts';
import type { SetupStep, VaultAdmin, VaultFields, VaultSetup } from './setup-step.ts';

const what = 'keys that verify identities';
/** Lifetime in seconds of the token with which the servers update their keys in Vault. */
const syncTokenSeconds = 60;

/** Returns the name of the Vault policy with which the servers update the keys of an auth method. */
export const keySyncPolicyName = (mount: string): string =>
  `${vaultKeySyncName}-${mount.replaceAll('/', '-')}`.toLowerCase();

/**
 * Yields the steps of `serai vault setup` that give Vault's JWT auth method the region's public keys, or the URL that
 * serves them.
 */
export async function* vaultKeySteps(vault: VaultAdmin, setup: VaultSetup): AsyncIterable<SetupStep> {
  const { mount, role, keys } = setup;
  const path = `auth/${mount}/config`;
  const found = (await vault.read(path)) ?? {};
  const url = stringOrEmpty(found['jwks_url']) || stringOrEmpty(found['oidc_discovery_url']);
  const defaultRole = stringOrEmpty(found['default_role']) || role;
  const warning =
    defaultRole === role
      ? {}
      : {
          warning: `Tasks that name no role keep using ${defaultRole}. Set vault { role = "${role}" } in a job to use this one.`,
        };
  if (keys.kind === 'auto' && url !== '') {
    const hasRole = stringOrEmpty(found['default_role']) !== '';
    const unset = `The auth method has no default role: set vault { role = "${role}" } in jobs, or create_from_role on clients.`;
    yield {
      what: `${what} (from ${url})`,
      lacks: '',
      write: undefined,
      ...(hasRole ? warning : { warning: unset }),
    };
    return;
  }
  const caPem =
    keys.kind === 'url' && (keys.caPem || (keys.url === url && stringOrEmpty(found['jwks_ca_pem'])));
  const wanted =
    keys.kind === 'url'
      ? { jwks_url: keys.url, ...(caPem ? { jwks_ca_pem: caPem } : {}), default_role: defaultRole }
      : { jwt_validation_pubkeys: vaultPublicKeys(keys.jwks), default_role: defaultRole };
  const kept = keptJwtSettingsOf(found);
  const step = await vault.step(what, { path, body: { ...kept, ...wanted } }, wanted);
  const note = replacedKeys(found, { url, wanted });
  const write = (): Promise<unknown> => step.write().catch((error: unknown) => explainKeys(error, setup));
  yield { ...step, ...warning, ...(note === '' ? {} : { note }), write };
  if (keys.kind !== 'url') yield* syncSteps(vault, mount);
}

/** Describes the keys that Vault trusts now and won't trust after the write. */
function replacedKeys(
  found: VaultFields,
  { url, wanted }: { readonly url: string; readonly wanted: VaultFields },
): string {
  const kept = stringsOrEmpty(wanted['jwt_validation_pubkeys']);
  const dropped = stringsOrEmpty(found['jwt_validation_pubkeys']).filter(
    (each) => !kept.includes(each.trim()),
  );
  const replaced =
    url !== '' && url !== wanted['jwks_url']
      ? `Vault no longer fetches keys from ${url}.`
      : dropped.length > 0
        ? `Removed ${dropped.length} of the public keys stored in Vault.`
        : '';
  return (
    replaced &&
    `${replaced} If another cluster or region used this auth method, its tasks can no longer log in: give each its own -auth-path.`
  );
}

/** Yields the policy and role with which the servers copy new keys to Vault. */
async function* syncSteps(vault: VaultAdmin, mount: string): AsyncIterable<SetupStep> {
  const name = keySyncPolicyName(mount);
  const parameters = ['jwt_validation_pubkeys', ...keptJwtSettings].map((each) => `    "${each}" = []\n`);
  const policy = `path "auth/${mount}/config" {
  capabilities = ["read", "update"]
  allowed_parameters = {
${parameters.join('')}  }
}
`;
  yield await vault.step(`policy ${name}`, { path: `sys/policies/acl/${name}`, body: { policy } });
  const checked = {
    role_type: 'jwt',
    bound_audiences: [vaultKeySyncName],
    bound_subject: vaultKeySyncName,
    user_claim: 'sub',
  };
  // Vault before 1.2 reads the names without `token_`.
  const token = Object.entries({
    policies: [name],
    ttl: syncTokenSeconds,
    max_ttl: syncTokenSeconds,
  }).flatMap(
    ([key, value]) =>
      [
        [key, value],
        [`token_${key}`, value],
      ] as const,
  );
  const target = {
    path: `auth/${mount}/role/${vaultKeySyncName}`,
    body: { ...checked, ...Object.fromEntries(token) },
  };
  yield await vault.roleStep(
    `role ${vaultKeySyncName}, with which the servers update those keys`,
    target,
    checked,
  );
}

function explainKeys(error: unknown, { keys }: VaultSetup): never {
  const { code, message } = AppError.from(error);
  if (code !== 'invalid' || keys.kind !== 'url') throw error;
  throw new AppError(
    code,
    `Vault can't get the keys of this cluster from ${keys.url}: it must reach that URL without a client certificate, and trust its CA (-jwks-ca-file). With -fixed-keys instead, Vault needs no access to the cluster (${message})`,
    { cause: error },
  );
}
