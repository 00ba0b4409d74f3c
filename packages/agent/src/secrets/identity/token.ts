// SPDX-License-Identifier: MPL-2.0
// Signs and verifies JSON Web Tokens (RFC 7519) with EdDSA or RS256. The key decides the algorithm, never the token's
// header.

import { createPublicKey, type JsonWebKey, sign, verify } from 'node:crypto';
import { type BoundedCache, boundedCache } from '#base';
import type { PublicSigningKey, SigningKey } from '../root-key.ts';
import type { WorkloadClaims } from './claims.ts';

/** Maximum length in characters of a workload identity token. Longer strings are not treated as one. */
const maxTokenLength = 16_384;
/** Tolerated clock skew in seconds. */
const leewaySeconds = 30;

/** Maximum number of verified workload identity tokens remembered per key. The least recently used is evicted. */
const maxVerifiedTokens = 10_000;

type Claims = Readonly<Record<string, unknown>>;

/**
 * Claims of the tokens whose signature a key has verified. Each blocking query of a task is authorized again after
 * every change, and a signature check costs a hundred times as much as the rest.
 */
const verifiedTokens = new WeakMap<PublicSigningKey, BoundedCache<Claims>>();

const encoded = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url');

/** Signs claims and returns the JWT. */
export function signToken(claims: object, by: SigningKey): string {
  const text = `${encoded({ alg: by.algorithm, kid: by.id, typ: 'JWT' })}.${encoded(claims)}`;
  const signature = sign(by.algorithm === 'RS256' ? 'sha256' : null, Buffer.from(text), by.key);
  return `${text}.${signature.toString('base64url')}`;
}

/** What a JWT is verified against. */
export interface JwtVerifyOptions {
  readonly key: (keyId: string) => PublicSigningKey | undefined;
  readonly nowMs: number;
  /** Must be among the token's audiences. */
  readonly audience: string;
}

/** The result of verifying a workload identity token. */
export type TokenVerification =
  | { readonly kind: 'valid'; readonly claims: WorkloadClaims }
  /** `reason` is for the log, and is never returned to the caller. */
  | { readonly kind: 'refused'; readonly reason: string };

/** Whether a string has the form of a JWT. ACL secrets are UUIDs, which never do. */
export function looksLikeToken(text: string): boolean {
  return text.length <= maxTokenLength && /^[\w-]+\.[\w-]+\.[\w-]+$/.test(text);
}

/** Returns a JWT's key ID and claims without verifying it, or undefined if it is malformed. Never grant anything because of them. */
export function readUnverifiedJwt(
  token: string,
): { readonly keyId: string; readonly claims: Claims } | undefined {
  const [header, claims] = looksLikeToken(token) ? token.split('.', 2).map(parsed) : [];
  return header && claims && { keyId: String(header['kid']), claims };
}

/** Verifies a workload identity token. */
export function verifyToken(token: string, rules: JwtVerifyOptions): TokenVerification {
  const claims = verifyJwt(token, rules);
  if (typeof claims === 'string') return { kind: 'refused', reason: claims };
  const names = ['nomad_namespace', 'nomad_job_id', 'nomad_allocation_id'];
  return names.every((name) => typeof claims[name] === 'string')
    ? { kind: 'valid', claims: claims as unknown as WorkloadClaims }
    : { kind: 'refused', reason: 'it names no workload' };
}

/** Verifies a JWT's signature, audience and expiry. Returns its claims, or the reason for rejection as a string. */
export function verifyJwt(token: string, rules: JwtVerifyOptions): Claims | string {
  if (!looksLikeToken(token)) return 'it is not a JWT';
  const header = parsed(token.slice(0, token.indexOf('.')));
  if (!header) return 'it is not readable';
  const keyId = header['kid'];
  const key = typeof keyId === 'string' ? rules.key(keyId) : undefined;
  if (!key) return 'its key is unknown';
  if (header['alg'] !== key.algorithm) return "its algorithm does not match its key's";
  const claims = signedClaims(token, key);
  return typeof claims === 'string' ? claims : (wrongClaim(claims, rules) ?? claims);
}

/** Returns the claims if `key` signed the token, or else the reason for rejection. */
function signedClaims(token: string, key: PublicSigningKey): Claims | string {
  const verified = verifiedTokens.get(key) ?? boundedCache<Claims>(maxVerifiedTokens);
  const known = verified.get(token);
  if (known) return known;
  const [head = '', body = '', signature = ''] = token.split('.');
  const claims = parsed(body);
  if (!claims) return 'it is not readable';
  const genuine = verify(
    key.algorithm === 'RS256' ? 'sha256' : null,
    Buffer.from(`${head}.${body}`),
    createPublicKey({ key: key.jwk as JsonWebKey, format: 'jwk' }),
    Buffer.from(signature, 'base64url'),
  );
  if (!genuine) return 'its signature is wrong';
  verifiedTokens.set(key, verified.set(token, claims));
  return claims;
}

function wrongClaim(claims: Claims, rules: JwtVerifyOptions): string | undefined {
  const nowSeconds = rules.nowMs / 1000;
  const { exp, nbf, aud } = claims;
  if (exp !== undefined && !(typeof exp === 'number' && exp + leewaySeconds > nowSeconds))
    return 'it has expired';
  if (!(typeof nbf === 'number' && nbf - leewaySeconds <= nowSeconds)) return 'it is not valid yet';
  // Identities from Nomad up to 1.6 have no audience, and are only for the cluster. Ours always have one.
  // A single audience may be a string (RFC 7519), as in those from later versions.
  const isForUs = aud === undefined || [aud].flat().includes(rules.audience);
  return isForUs ? undefined : 'it is for another audience';
}

function parsed(part: string): Readonly<Record<string, unknown>> | undefined {
  try {
    const value: unknown = JSON.parse(Buffer.from(part, 'base64url').toString());
    return typeof value === 'object' && value !== null && !Array.isArray(value)
      ? (value as Record<string, unknown>)
      : undefined;
  } catch {
    return undefined;
  }
}
