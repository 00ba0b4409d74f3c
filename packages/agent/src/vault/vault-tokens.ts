// SPDX-License-Identifier: MPL-2.0
// Operations on Vault tokens.

import { AppError, type Secret } from '#base';
import { numberOf, textOf, textsOf, type VaultAuth, type VaultCaller } from './vault-client.ts';

/** Whether Vault definitively rejected a request, so that retrying can't help. */
export function isVaultRefusal(error: unknown): boolean {
  return ['denied', 'invalid', 'not-found'].includes(AppError.from(error).code);
}

export interface VaultTokenFacts {
  /** of the token role that it was made from; '' : none */
  readonly role: string;
  readonly policies: readonly string[];
  /** of the entity behind it: they count as well */
  readonly identityPolicies: readonly string[];
  /** Seconds; 0: without end. */
  readonly ttlSeconds: number;
  readonly creationTtlSeconds: number;
  readonly renewable: boolean;
}

function factsOf(data: Readonly<Record<string, unknown>>): VaultTokenFacts {
  return {
    role: textOf(data['role']),
    policies: textsOf(data['policies']),
    identityPolicies: textsOf(data['identity_policies']),
    ttlSeconds: numberOf(data['ttl']),
    creationTtlSeconds: numberOf(data['creation_ttl']),
    renewable: data['renewable'] === true,
  };
}

export async function lookUpSelf(vault: VaultCaller, token: Secret): Promise<VaultTokenFacts> {
  return factsOf((await vault.call({ path: 'auth/token/lookup-self', token })).data);
}

/** Looks up the Vault token `of`, authenticating with `token`. */
export async function lookUpToken(
  vault: VaultCaller,
  { token, of }: { readonly token: Secret; readonly of: Secret },
): Promise<VaultTokenFacts> {
  const body = { token: of.reveal() };
  return factsOf((await vault.call({ path: 'auth/token/lookup', token, body })).data);
}

interface OwnToken {
  readonly token: Secret;
  /** '' : that of the server's options */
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
    'had no token in what was wrapped',
  );
}

export interface JwtLogin {
  /** where the auth method is: `jwt-nomad` */
  readonly mount: string;
  /** '' : the method's own default */
  readonly role: string;
  readonly jwt: string;
  readonly namespace?: string;
  readonly signal?: AbortSignal;
}

export async function loginByJwt(vault: VaultCaller, login: JwtLogin): Promise<VaultAuth> {
  const { mount, role, jwt, ...call } = login;
  const body = { ...(role === '' ? {} : { role }), jwt };
  return authIn(
    await vault.call({ ...call, path: `auth/${mount}/login`, body }),
    'gave no token for a login',
  );
}

export interface ChildToken {
  /** '' : made by a root token without one */
  readonly role: string;
  readonly body: object;
  /** how long the wrapped token can be fetched */
  readonly wrapSeconds: number;
  readonly namespace: string;
}

/**
 * Creates a response-wrapped Vault token. Returns the wrapping token and the accessor with which the new token can be
 * revoked.
 */
export async function createWrapped(
  vault: VaultCaller,
  token: Secret,
  { role, ...call }: ChildToken,
): Promise<{ readonly wrapping: Secret; readonly accessor: string }> {
  const path = role === '' ? 'auth/token/create' : `auth/token/create/${encodeURIComponent(role)}`;
  const { wrap } = await vault.call({ ...call, path, token });
  if (!wrap)
    throw new AppError('invalid', 'Vault returned Secret with nil WrapInfo: its answer is not wrapped');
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
    if (!/invalid accessor/.test(AppError.from(error).message)) throw error;
  }
}

export async function revokeSelf(vault: VaultCaller, of: OwnToken): Promise<void> {
  await vault.call({ ...of, path: 'auth/token/revoke-self', body: {} });
}

/** What a token may do at a path: `read`, `update`, `root`, … */
export async function capabilitiesOf(
  vault: VaultCaller,
  token: Secret,
  path: string,
): Promise<readonly string[]> {
  // `path` is what versions below 0.11 read.
  const body = { paths: [path], path };
  const { data } = await vault.call({ path: 'sys/capabilities-self', token, body });
  return textsOf(data[path] ?? data['capabilities']);
}

export interface VaultStatus {
  readonly version: string;
  readonly sealed: boolean;
  readonly clusterId: string;
  readonly clusterName: string;
}

export async function vaultStatus(vault: VaultCaller, signal?: AbortSignal): Promise<VaultStatus> {
  const { data } = await vault.call({ path: 'sys/seal-status', ...(signal ? { signal } : {}) });
  return {
    version: textOf(data['version']),
    sealed: data['sealed'] === true,
    clusterId: textOf(data['cluster_id']),
    clusterName: textOf(data['cluster_name']),
  };
}

function authIn(answer: { readonly auth: VaultAuth | undefined }, otherwise: string): VaultAuth {
  if (answer.auth) return answer.auth;
  throw new AppError('invalid', `vault ${otherwise}`);
}
