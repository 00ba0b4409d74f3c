// SPDX-License-Identifier: MPL-2.0
// Operations on Vault tokens.

import { AppError, type Secret } from '#base';
import { hasVaultReason } from './error-reason.ts';
import {
  numberOrZero,
  stringOrEmpty,
  stringsOrEmpty,
  type VaultAuth,
  type VaultCaller,
} from './vault-client.ts';

/** Whether Vault definitively rejected a request, so that retrying can't help. */
export function isVaultRejection(error: unknown): boolean {
  return ['denied', 'invalid', 'not-found'].includes(AppError.from(error).code);
}

/** Whether Vault rejected a JWT login because it does not know the key that signed the JWT. */
export function isUnknownKeyError(error: unknown): boolean {
  return AppError.from(error).code === 'invalid' && hasVaultReason(error, 'unknown-key');
}

/** The result of a Vault token lookup. */
export interface VaultTokenInfo {
  /** The token role that it was created from, or empty. */
  readonly role: string;
  readonly policies: readonly string[];
  /** Policies inherited from its entity. */
  readonly identityPolicies: readonly string[];
  /** 0 means that it never expires. */
  readonly ttlSeconds: number;
  readonly creationTtlSeconds: number;
  readonly renewable: boolean;
}

function tokenInfoOf(data: Readonly<Record<string, unknown>>): VaultTokenInfo {
  return {
    role: stringOrEmpty(data['role']),
    policies: stringsOrEmpty(data['policies']),
    identityPolicies: stringsOrEmpty(data['identity_policies']),
    ttlSeconds: numberOrZero(data['ttl']),
    creationTtlSeconds: numberOrZero(data['creation_ttl']),
    renewable: data['renewable'] === true,
  };
}

/** Looks up the caller's own Vault token. */
export async function lookUpSelf(
  vault: VaultCaller,
  token: Secret,
  options: Omit<OwnToken, 'token'> = {},
): Promise<VaultTokenInfo> {
  return tokenInfoOf((await vault.call({ ...options, path: 'auth/token/lookup-self', token })).data);
}

/** Looks up the Vault token `of`, authenticating with `token`. */
export async function lookUpToken(
  vault: VaultCaller,
  { token, of }: { readonly token: Secret; readonly of: Secret },
): Promise<VaultTokenInfo> {
  const body = { token: of.reveal() };
  return tokenInfoOf((await vault.call({ path: 'auth/token/lookup', token, body })).data);
}

interface OwnToken {
  readonly token: Secret;
  /** Empty for the configured namespace. */
  readonly namespace?: string;
  readonly signal?: AbortSignal;
}

/** Renews the caller's own Vault token. A periodic token gets its period regardless of `incrementSeconds`. */
export async function renewSelf(
  vault: VaultCaller,
  of: OwnToken & { readonly incrementSeconds?: number },
): Promise<VaultAuth> {
  const { incrementSeconds, ...call } = of;
  const body = incrementSeconds === undefined ? {} : { increment: incrementSeconds };
  return authIn(await vault.call({ ...call, path: 'auth/token/renew-self', body }), 'renewed no token');
}

/** Unwraps a response-wrapped Vault token. This works only once per wrapping token. */
export async function unwrapAuth(vault: VaultCaller, of: OwnToken): Promise<VaultAuth> {
  return authIn(
    await vault.call({ ...of, path: 'sys/wrapping/unwrap', body: {} }),
    'returned no token when unwrapping',
  );
}

/** Parameters of a login with Vault's JWT auth method. */
export interface JwtLogin {
  /** Mount path of the auth method, such as `jwt-nomad`. */
  readonly mount: string;
  /** Empty for the auth method's default role. */
  readonly role: string;
  readonly jwt: string;
  readonly namespace?: string;
  readonly signal?: AbortSignal;
}

/** Logs in to Vault with a JWT and returns the new token. */
export async function loginByJwt(vault: VaultCaller, login: JwtLogin): Promise<VaultAuth> {
  const { mount, role, jwt, ...call } = login;
  const body = { ...(role === '' ? {} : { role }), jwt };
  return authIn(
    await vault.call({ ...call, path: `auth/${mount}/login`, body }),
    'returned no token for the login',
  );
}

/** Parameters for creating a response-wrapped Vault token. */
export interface ChildTokenRequest {
  /** The token role. It may be empty only for a root token. */
  readonly role: string;
  readonly body: object;
  /** TTL of the wrapping token. */
  readonly wrapSeconds: number;
  readonly namespace: string;
}

/**
 * Creates a response-wrapped Vault token. Returns the wrapping token and the accessor with which the new token can be
 * revoked.
 */
export async function createWrappedToken(
  vault: VaultCaller,
  token: Secret,
  { role, ...call }: ChildTokenRequest,
): Promise<{ readonly wrapping: Secret; readonly accessor: string }> {
  const path = role === '' ? 'auth/token/create' : `auth/token/create/${encodeURIComponent(role)}`;
  const { wrap } = await vault.call({ ...call, path, token });
  if (!wrap)
    throw new AppError('invalid', 'Vault returned Secret with nil WrapInfo: the response is not wrapped');
  if (wrap.wrappedAccessor === '')
    throw new AppError(
      'invalid',
      'Vault returned WrapInfo without WrappedAccessor: nothing could revoke the token',
    );
  return { wrapping: wrap.token, accessor: wrap.wrappedAccessor };
}

/** Revokes a Vault token by its accessor. Succeeds if the token no longer exists. */
export async function revokeByAccessor(vault: VaultCaller, token: Secret, accessor: string): Promise<void> {
  try {
    await vault.call({ path: 'auth/token/revoke-accessor', token, body: { accessor } });
  } catch (error) {
    if (!hasVaultReason(error, 'unknown-accessor')) throw error;
  }
}

/** Revokes the caller's own Vault token. */
export async function revokeSelf(vault: VaultCaller, of: OwnToken): Promise<void> {
  await vault.call({ ...of, path: 'auth/token/revoke-self', body: {} });
}

/** Returns a Vault token's capabilities on a path, such as `read`, `update` or `root`. */
export async function vaultCapabilities(
  vault: VaultCaller,
  token: Secret,
  path: string,
): Promise<readonly string[]> {
  // `path` is what versions below 0.11 read.
  const body = { paths: [path], path };
  const { data } = await vault.call({ path: 'sys/capabilities-self', token, body });
  return stringsOrEmpty(data[path] ?? data['capabilities']);
}

/** The version, seal state and identity of a Vault cluster. */
export interface VaultStatus {
  readonly version: string;
  readonly sealed: boolean;
  readonly clusterId: string;
  readonly clusterName: string;
}

/** Reads `sys/seal-status`, which needs no token. */
export async function vaultStatus(vault: VaultCaller, signal?: AbortSignal): Promise<VaultStatus> {
  const { data } = await vault.call({ path: 'sys/seal-status', ...(signal ? { signal } : {}) });
  return {
    version: stringOrEmpty(data['version']),
    sealed: data['sealed'] === true,
    clusterId: stringOrEmpty(data['cluster_id']),
    clusterName: stringOrEmpty(data['cluster_name']),
  };
}

function authIn(answer: { readonly auth: VaultAuth | undefined }, otherwise: string): VaultAuth {
  if (answer.auth) return answer.auth;
  throw new AppError('invalid', `Vault ${otherwise}`);
}
