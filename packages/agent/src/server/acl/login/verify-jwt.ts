// SPDX-License-Identifier: MPL-2.0
// Verifies a login JWT: signature, algorithm, issuer, audience and validity period.

import { createPublicKey, type KeyObject } from 'node:crypto';
import type { ACLAuthMethodConfig } from '@serai/api';
import type { JWK } from 'jose';
import type { Clock } from '#base';
import { signingAlgorithms } from './auth-method-config.ts';
import type { Claims } from './claims.ts';
import type { JwksCache } from './jwks-cache.ts';
import { discoverOidcProvider } from './oidc.ts';

/** Maximum length of a login JWT, in characters. */
const maxLoginTokenLength = 32_768;
/** Allowed clock skew when the auth method sets none, in nanoseconds. */
const defaultClockSkew = 60e9;

/** Services needed to verify a login JWT. */
interface JwtDependencies {
  readonly clock: Clock;
  readonly keySets: JwksCache;
}

/** Verifies a login JWT against an auth method and returns its claims. @throws Error with a message for the user */
export async function verifyJwt(
  token: string,
  config: ACLAuthMethodConfig,
  dependencies: JwtDependencies,
): Promise<Claims> {
  if (token.length > maxLoginTokenLength) throw new Error('it is too long');
  const { decodeProtectedHeader } = await import('jose');
  const { alg = '', kid } = decodeProtectedHeader(token);
  const allowed = (config.SigningAlgs ?? []).length > 0 ? config.SigningAlgs : signingAlgorithms;
  if (!allowed?.includes(alg)) throw new Error(`its algorithm ${JSON.stringify(alg)} is not allowed`);
  const { keys, issuer } = await keysOf(config, { alg, kid }, dependencies);
  const claims = await claimsOf(token, keys, alg);
  const issuers = (config.BoundIssuer ?? []).length > 0 ? config.BoundIssuer : issuer === '' ? [] : [issuer];
  checkClaims(claims, { config, issuers: issuers ?? [], nowMs: dependencies.clock.nowMs() });
  return claims;
}

interface KeySelector {
  readonly alg: string;
  readonly kid: string | undefined;
}

/** Returns the verification keys: the static ones, else those of the JWKS URL, else those from OIDC discovery. */
async function keysOf(
  config: ACLAuthMethodConfig,
  wanted: KeySelector,
  { clock, keySets }: JwtDependencies,
): Promise<{ keys: readonly (JWK | KeyObject)[]; issuer: string }> {
  const pems = config.JWTValidationPubKeys ?? [];
  if (pems.length > 0) return { keys: pems.map((pem) => createPublicKey(pem)), issuer: '' };
  const provider = config.JWKSURL === '' ? await discoverOidcProvider(config, { clock }) : undefined;
  const source = provider
    ? { url: provider.jwks_uri ?? '', ca: config.DiscoveryCaPem ?? [] }
    : { url: config.JWKSURL, ca: config.JWKSCACert === '' ? [] : [config.JWKSCACert] };
  const issuer = provider?.issuer ?? '';
  const known = matchingKeys((await keySets.get(source)).keys, wanted);
  if (known.length > 0) return { keys: known, issuer };
  return { keys: matchingKeys((await keySets.get(source, { again: true })).keys, wanted), issuer };
}

/** Selects the asymmetric signing keys that match the token's algorithm and key ID. */
function matchingKeys(keys: readonly JWK[], { alg, kid }: KeySelector): readonly JWK[] {
  return keys.filter(
    (key) =>
      key.kty !== 'oct' &&
      (key.use === undefined || key.use === 'sig') &&
      (key.alg === undefined || key.alg === alg) &&
      (kid === undefined || key.kid === undefined || key.kid === kid),
  );
}

async function claimsOf(token: string, keys: readonly (JWK | KeyObject)[], alg: string): Promise<Claims> {
  const { compactVerify } = await import('jose');
  for (const key of keys) {
    try {
      const { payload } = await compactVerify(token, key, { algorithms: [alg] });
      const claims: unknown = JSON.parse(new TextDecoder().decode(payload));
      if (typeof claims === 'object' && claims !== null && !Array.isArray(claims)) return claims as Claims;
    } catch {
      // Try the next key.
    }
  }
  throw new Error('its signature does not match any key of this auth method');
}

function checkClaims(
  claims: Claims,
  by: { readonly config: ACLAuthMethodConfig; readonly issuers: readonly string[]; readonly nowMs: number },
): void {
  const { config, issuers, nowMs } = by;
  const { iss, aud, exp, nbf, iat } = claims;
  if (typeof iss !== 'string' || !issuers.includes(iss)) throw new Error('its issuer ("iss") is not allowed');
  const audiences: readonly unknown[] = Array.isArray(aud) ? aud : [aud];
  if (!(config.BoundAudiences ?? []).some((each) => audiences.includes(each))) {
    throw new Error('its audience ("aud") is not allowed');
  }
  const skew = config.ClockSkewLeeway === 0 ? defaultClockSkew : Math.max(0, config.ClockSkewLeeway);
  const leeway = (own: number): number => (skew + Math.max(0, own)) / 1e9;
  const now = nowMs / 1000;
  if (typeof exp !== 'number') throw new Error('it never expires ("exp" is missing)');
  if (now >= exp + leeway(config.ExpirationLeeway)) throw new Error('it has expired');
  for (const start of [nbf, iat]) {
    if (start === undefined) continue;
    if (typeof start !== 'number' || now < start - leeway(config.NotBeforeLeeway)) {
      throw new Error('it is not valid yet');
    }
  }
}
