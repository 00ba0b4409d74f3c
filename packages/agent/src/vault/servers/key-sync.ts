// SPDX-License-Identifier: MPL-2.0
// Copies a region's public keys into Vault's JWT auth method, so that Vault can verify workload identities without
// reaching an agent. The servers log in with a JWT of their own, to a role that may change nothing but those keys.

import { createPublicKey, type JsonWebKey } from 'node:crypto';
import { AppError, type Secret } from '#base';
import { hasVaultReason } from '../error-reason.ts';
import { stringOrEmpty, stringsOrEmpty, type VaultCaller } from '../vault-client.ts';
import { isUnknownKeyError, isVaultRejection, loginByJwt, revokeSelf } from '../vault-tokens.ts';

/**
 * The name of the Vault role with which servers update their keys, and the subject and audience of their JWT. No task
 * can get this subject, because those of workload identities contain colons.
 */
export const vaultKeySyncName = 'serai-key-sync';

/** The settings of Vault's JWT auth method that a write must repeat, because it resets those that it omits. */
export const keptJwtSettings = ['default_role', 'bound_issuer', 'jwt_supported_algs'] as const;

/**
 * Picks the settings of Vault's JWT auth method that are set in its current configuration and that an update must
 * repeat, because Vault resets omitted ones.
 */
export function keptJwtSettingsOf(
  config: Readonly<Record<string, unknown>>,
): Readonly<Record<string, unknown>> {
  return Object.fromEntries(keptJwtSettings.flatMap((name) => (config[name] ? [[name, config[name]]] : [])));
}

/** Converts a region's RSA public keys to the PEM format of Vault's `jwt_validation_pubkeys`. */
export function vaultPublicKeys(jwks: readonly JsonWebKey[]): readonly string[] {
  return jwks
    .filter(({ kty }) => kty === 'RSA')
    .map((key) =>
      createPublicKey({ key, format: 'jwk' }).export({ type: 'spki', format: 'pem' }).toString().trim(),
    );
}

/**
 * A request to copy the region's workload identity public keys into Vault's JWT auth method: its mount path, the keys,
 * and the JWTs with which the servers try to log in.
 */
export interface VaultKeySync {
  readonly mount: string;
  readonly pems: readonly string[];
  /** One JWT per root key, since Vault may know only an older one. */
  readonly jwts: Iterable<string>;
  readonly signal: AbortSignal;
}

/**
 * Makes the keys of a Vault auth method equal to the region's. Returns `not-set-up` if `serai vault setup` has not
 * enabled this. @throws AppError if Vault is unavailable, or accepts none of the region's keys
 */
export async function syncVaultKeys(
  vault: VaultCaller,
  sync: VaultKeySync,
): Promise<'written' | 'unchanged' | 'not-set-up'> {
  const { mount, pems, signal } = sync;
  const token = await logIn(vault, sync);
  if (!token) return 'not-set-up';
  try {
    const call = { path: `auth/${mount}/config`, token, signal };
    const { data } = await vault.call(call);
    if (stringOrEmpty(data['jwks_url']) || stringOrEmpty(data['oidc_discovery_url'])) return 'not-set-up';
    const known = stringsOrEmpty(data['jwt_validation_pubkeys']).map((each) => each.trim());
    if (known.length === pems.length && pems.every((each) => known.includes(each))) return 'unchanged';
    const kept = keptJwtSettingsOf(data);
    await vault.call({ ...call, body: { ...kept, jwt_validation_pubkeys: pems } });
    return 'written';
  } finally {
    // It expires within a minute anyway.
    await revokeSelf(vault, { token, signal }).catch(() => {});
  }
}

/**
 * Whether Vault does not reject the key that signed `jwt`, which no role for tasks accepts. An unknown key makes a Vault
 * with a JWKS URL fetch the keys again, and so forget withdrawn ones. @throws AppError if Vault is unavailable
 */
export async function trustsSigningKey(
  vault: VaultCaller,
  login: { readonly mount: string; readonly jwt: string; readonly signal: AbortSignal },
): Promise<boolean> {
  try {
    const { token } = await loginByJwt(vault, { ...login, role: '' });
    await revokeSelf(vault, { token, signal: login.signal }).catch(() => {});
    return true;
  } catch (error) {
    if (!isVaultRejection(error)) throw error;
    return !isUnknownKeyError(error);
  }
}

async function logIn(vault: VaultCaller, { mount, jwts, signal }: VaultKeySync): Promise<Secret | undefined> {
  let unknownKey: unknown;
  for (const jwt of jwts) {
    try {
      return (await loginByJwt(vault, { mount, role: vaultKeySyncName, jwt, signal })).token;
    } catch (error) {
      if (isUnknownKeyError(error)) unknownKey = error;
      else if (isNotSetUp(error)) return undefined;
      else throw error;
    }
  }
  if (unknownKey === undefined) return undefined;
  throw new AppError('invalid', "Vault knows none of this region's root keys: run `serai vault setup`", {
    cause: unknownKey,
  });
}

/** Whether a login failed because the auth method or the role does not exist. */
function isNotSetUp(error: unknown): boolean {
  const { code } = AppError.from(error);
  return isVaultRejection(error) && (code !== 'invalid' || hasVaultReason(error, 'login-not-set-up'));
}
