// SPDX-License-Identifier: MPL-2.0
// From what a user asks for to the row of a token, and back to what is shown of it.

import { type ACLToken, type ACLTokenRoleLink, zeroTime } from '@serai/api';
import { AppError, type Clock, type Random } from '#base';
import { checkTokenTtl, formatErrors, type TtlRange, validateAclToken } from '#model';
import type { Sealer } from '#secrets';
import { type AclTokenRow, aclToken, type NewAclToken, rolesOf, type StateReader, secretHash } from '#state';
import { contentHash } from '../core/content-hash.ts';
import type { AclOptions } from '../core/options.ts';
import { tokenSecretPurpose } from '../keyring/sealed-fields.ts';

export interface TokenDependencies {
  readonly keyring: Sealer;
  readonly options: { readonly acl: AclOptions };
  readonly clock: Clock;
  readonly random: Random;
}

/** A row that may be stored, and the secret of a new one. */
export interface AdmittedToken {
  readonly row: NewAclToken;
  /** '' : the token is there already */
  readonly secret: string;
}

export const ttlRange = ({ minTokenTtlMs, maxTokenTtlMs }: AclOptions): TtlRange => ({
  min: minTokenTtlMs * 1e6,
  max: maxTokenTtlMs * 1e6,
});

/**
 * An accessor ID means a change of that token.
 * @throws AppError `invalid` in Nomad's words
 */
export function admitToken(
  token: ACLToken,
  place: { readonly at: number; readonly state: StateReader },
  dependencies: TokenDependencies,
): AdmittedToken {
  const existing = token.AccessorID === '' ? undefined : aclToken(place.state, token.AccessorID);
  if (token.AccessorID !== '' && !existing) {
    throw new AppError('invalid', `cannot find token ${token.AccessorID}`);
  }
  const errors = [...validateAclToken(token)];
  if (existing) errors.push(...changesOf(token, existing));
  const { clock, random, options } = dependencies;
  const createMs = clock.nowMs();
  const expires = existing ? existing : expiryOf(token, createMs);
  if (!existing) errors.push(...wrongExpiry(token, expires.ExpirationTime, { createMs, acl: options.acl }));
  if (errors.length > 0) {
    throw new AppError('invalid', `token ${place.at} invalid: ${formatErrors(errors)}`);
  }
  const secret = existing ? '' : random.uuid();
  const { SecretID: _, CreateIndex: _created, ModifyIndex: _modified, ...fields } = token;
  const AccessorID = existing?.AccessorID ?? random.uuid();
  const row = {
    ...fields,
    AccessorID,
    SecretHash: existing?.SecretHash ?? secretHash(secret),
    CreateTime: existing?.CreateTime ?? new Date(createMs).toISOString(),
    ExpirationTime: expires.ExpirationTime,
    ExpirationTTL: expires.ExpirationTTL,
    ...sealedSecret(existing, { AccessorID, secret }, dependencies),
  };
  return { row: { ...row, Hash: hashOf(row) }, secret };
}

/** What is kept of a secret so that it can be read again: nothing, unless the configuration asks for it. */
export function sealedSecret(
  existing: AclTokenRow | undefined,
  made: { readonly AccessorID: string; readonly secret: string },
  { options, keyring }: Pick<TokenDependencies, 'options' | 'keyring'>,
): Pick<AclTokenRow, 'SealedSecret'> {
  if (existing) return existing.SealedSecret === undefined ? {} : { SealedSecret: existing.SealedSecret };
  if (!options.acl.readableSecrets) return {};
  return { SealedSecret: keyring.seal(made.secret, tokenSecretPurpose(made.AccessorID)) };
}

/** For a management token, where the configuration allows it; '' otherwise. */
export function readableSecret(
  { AccessorID, SealedSecret }: AclTokenRow,
  { options, keyring }: Pick<TokenDependencies, 'options' | 'keyring'>,
): string {
  if (!options.acl.readableSecrets || SealedSecret === undefined) return '';
  return keyring.open(SealedSecret, tokenSecretPurpose(AccessorID));
}

/** What makes two tokens the same; neither the secret nor anything made of it. */
export function hashOf({ SecretHash: _, SealedSecret: _sealed, ...content }: NewAclToken): string {
  return contentHash(content);
}

function changesOf(token: ACLToken, existing: AclTokenRow): string[] {
  const errors: string[] = [];
  const { ExpirationTTL: ttl, ExpirationTime: time } = token;
  if (token.Global !== existing.Global) errors.push('cannot toggle global mode');
  if (ttl !== 0 && ttl !== existing.ExpirationTTL) errors.push('cannot update expiration TTL');
  if (time !== null && time !== zeroTime && !sameTime(time, existing.ExpirationTime))
    errors.push('cannot update expiration time');
  return errors;
}

const sameTime = (a: string, b: string | null): boolean => b !== null && Date.parse(a) === Date.parse(b);

type Expiry = Pick<AclTokenRow, 'ExpirationTime' | 'ExpirationTTL'>;

function expiryOf({ ExpirationTTL, ExpirationTime }: ACLToken, createMs: number): Expiry {
  if (ExpirationTTL > 0) {
    const atMs = createMs + Math.round(ExpirationTTL / 1e6);
    return { ExpirationTTL, ExpirationTime: new Date(atMs).toISOString() };
  }
  return { ExpirationTTL: 0, ExpirationTime: ExpirationTime === zeroTime ? null : ExpirationTime };
}

function wrongExpiry(
  token: ACLToken,
  expires: string | null,
  of: { readonly createMs: number; readonly acl: AclOptions },
): string[] {
  if (token.ExpirationTTL < 0) {
    return [`token expiration TTL '${token.ExpirationTTL / 1e9}s' should not be negative`];
  }
  if (expires === null) return [];
  const ttl = (Date.parse(expires) - of.createMs) * 1e6;
  return [checkTokenTtl(ttl, ttlRange(of.acl)) ?? []].flat();
}

/** As the API shows it. `secret` only where the caller has it already, or gets it for the first time. */
export function shownToken(
  { SecretHash: _, SealedSecret: _sealed, ...row }: AclTokenRow,
  secret = '',
): ACLToken {
  return { ...row, SecretID: secret };
}

/** Roles that are gone are left out; those that are there have their present names. */
export function currentRoles(
  state: StateReader,
  row: Pick<AclTokenRow, 'Roles'>,
): readonly ACLTokenRoleLink[] | null {
  if (!row.Roles) return null;
  return rolesOf(state, row).map(({ ID, Name }) => ({ ID, Name }));
}
