// SPDX-License-Identifier: MPL-2.0
// Creates, updates, clones and deletes Consul ACL tokens.

import { type CatalogToken, consulAnonymousTokenId, parseDuration } from '@serai/api';
import { AppError, rejected500 } from '#base';
import {
  bootstrapCatalogAcl,
  type CatalogTokenRow,
  catalogGrant,
  catalogTokenByHash,
  deleteCatalogToken,
  issuedBy,
  type NewCatalogToken,
  putCatalogToken,
  secretHash,
} from '#state';
import { contentHash } from '../../core/content-hash.ts';
import type { CatalogContext } from '../context.ts';
import { managementPolicy, tokenById } from './built-in.ts';
import { uuid, validateGrants } from './validate.ts';

/** Minimum lifetime in milliseconds of an expiring Consul ACL token. Shorter ones are rejected. */
export const minCatalogTokenTtlMs = 60_000;
/** Maximum lifetime in milliseconds of an expiring Consul ACL token. Longer ones are rejected. */
export const maxCatalogTokenTtlMs = 24 * 3_600_000;

/** The placeholder that Consul's API returns instead of a token's secret. */
export const hiddenSecret = '<hidden>';

/** Returns the associated data (AEAD) that binds a Consul ACL token's encrypted secret to its accessor ID. */
export const secretPurpose = (accessorId: string): string => `catalog token ${accessorId}`;

/** Converts a stored Consul token to its API form, with the given secret or placeholder. */
export function catalogTokenResponse(
  { SecretHash: _, SealedSecret: _sealed, Issuers: _issuers, ...row }: CatalogTokenRow,
  secret: string,
): CatalogToken {
  return { ...row, SecretID: secret };
}

/** A Consul ACL token that was just stored, with the index of the write. */
export interface StoredToken {
  readonly token: CatalogToken;
  readonly index: number;
}

type Context = Pick<CatalogContext, 'store' | 'writes' | 'clock' | 'random' | 'options' | 'keyring'>;

/** Creates a Consul ACL token, or updates the one with this accessor ID. */
export async function setToken(
  context: Context,
  given: CatalogToken,
  { ttl, issuer }: { readonly ttl: string; readonly issuer: string },
): Promise<StoredToken> {
  const state = context.store.snapshot();
  const existing = given.AccessorID === '' ? undefined : tokenById(state, given.AccessorID);
  const grants = validateGrants(state, given);
  const nowMs = context.clock.nowMs();
  const common = { Description: given.Description, ...grants };
  if (!existing) {
    checkNew(given);
    const expires = expiryOf(given.ExpirationTime, ttl, nowMs);
    return await createToken(context, {
      ...common,
      ...issuedBy(state, issuer),
      AccessorID: given.AccessorID,
      secret: given.SecretID,
      Local: given.Local,
      ...(expires === undefined ? {} : { ExpirationTime: expires }),
    });
  }
  if (!['', hiddenSecret].includes(given.SecretID) && secretHash(given.SecretID) !== existing.SecretHash)
    throw rejected500('Changing a tokens SecretID is not permitted');
  if (given.Local !== existing.Local) throw rejected500(`Cannot toggle local mode of ${existing.AccessorID}`);
  const { Policies: _p, Roles: _r, ServiceIdentities: _s, NodeIdentities: _n, ...kept } = existing;
  const row = { ...kept, ...common };
  return await write(context, { ...row, Hash: contentHash(common) }, '');
}

function checkNew({ AccessorID: accessor, SecretID: secret }: CatalogToken): void {
  if (accessor !== '' && !uuid.test(accessor))
    throw rejected500('Invalid Token: AccessorID is not a valid UUID');
  if (secret !== '' && !uuid.test(secret)) throw rejected500('Invalid Token: SecretID is not a valid UUID');
}

function expiryOf(time: string | undefined, ttl: string, nowMs: number): string | undefined {
  if (ttl !== '' && time !== undefined)
    throw rejected500('Token Expiration TTL and Expiration Time cannot both be set');
  const lifeNs = ttl === '' ? undefined : parseDuration(ttl);
  if (ttl !== '' && lifeNs === undefined)
    throw rejected500(`Token Expiration TTL '${ttl}' is not a duration`);
  if (lifeNs !== undefined && lifeNs < 0) throw rejected500(`Token Expiration TTL '${ttl}' should be > 0`);
  const atMs = lifeNs ? nowMs + lifeNs / 1e6 : time === undefined ? undefined : Date.parse(time);
  if (atMs === undefined) return undefined;
  const least = '1m0s';
  const most = '24h0m0s';
  const was = `(was ${Math.round((atMs - nowMs) / 1000)}s)`;
  if (atMs - nowMs < minCatalogTokenTtlMs)
    throw rejected500(`ExpirationTime cannot be less than ${least} in the future ${was}`);
  if (atMs - nowMs > maxCatalogTokenTtlMs)
    throw rejected500(`ExpirationTime cannot be more than ${most} in the future ${was}`);
  return new Date(atMs).toISOString();
}

/** The fields of a Consul ACL token to create. */
export interface NewToken
  extends Omit<NewCatalogToken, 'SecretHash' | 'SealedSecret' | 'CreateTime' | 'Hash'> {
  /** '' generates one. */
  readonly secret: string;
}

/** Creates a Consul ACL token and returns it with its secret, which is normally not shown again. */
export async function createToken(context: Context, { secret, ...given }: NewToken): Promise<StoredToken> {
  const SecretID = secret === '' ? context.random.uuid() : secret;
  if (catalogTokenByHash(context.store.snapshot(), secretHash(SecretID)))
    throw rejected500('Invalid Token: SecretID is already in use');
  const AccessorID = given.AccessorID === '' ? context.random.uuid() : given.AccessorID;
  const readable = context.options.acl.readableSecrets;
  const row: NewCatalogToken = {
    ...given,
    AccessorID,
    SecretHash: secretHash(SecretID),
    ...(readable ? { SealedSecret: context.keyring.seal(SecretID, secretPurpose(AccessorID)) } : {}),
    CreateTime: context.clock.nowIso(),
    Hash: contentHash(given),
  };
  return await write(context, row, SecretID);
}

async function write(context: Context, row: NewCatalogToken, secret: string): Promise<StoredToken> {
  const nowMs = context.clock.nowMs();
  const { index, result } = await context.writes.write('catalog token', (tx) =>
    putCatalogToken(tx, row, nowMs),
  );
  return {
    token: catalogTokenResponse(result, secret === '' ? readableSecret(context, result) : secret),
    index,
  };
}

/**
 * Returns a Consul ACL token's secret for an API response if the server is configured to reveal stored secrets, and
 * otherwise a placeholder.
 */
export function readableSecret(
  { options, keyring }: Pick<Context, 'options' | 'keyring'>,
  { AccessorID, SealedSecret }: CatalogTokenRow,
): string {
  if (AccessorID === consulAnonymousTokenId) return 'anonymous';
  if (!options.acl.readableSecrets || SealedSecret === undefined) return hiddenSecret;
  return keyring.open(SealedSecret, secretPurpose(AccessorID));
}

/** Creates a Consul ACL token with the same permissions and expiration as an existing one. */
export async function cloneToken(
  context: Context,
  given: CatalogToken,
  issuer: string,
): Promise<StoredToken> {
  const existing = tokenById(context.store.snapshot(), given.AccessorID);
  if (!existing) throw tokenMissing();
  if (existing.AuthMethod !== undefined)
    throw rejected500('Cannot clone a token created from an auth method');
  const { Policies, Roles, ServiceIdentities, NodeIdentities, Local, ExpirationTime } = existing;
  const defined = { Policies, Roles, ServiceIdentities, NodeIdentities, ExpirationTime };
  const kept = Object.fromEntries(Object.entries(defined).filter(([, value]) => value !== undefined));
  const Description = given.Description || existing.Description;
  return await createToken(context, {
    ...kept,
    ...issuedBy(context.store.snapshot(), issuer),
    Description,
    Local,
    AccessorID: '',
    secret: '',
  });
}

/** Creates Consul's error for an unknown token accessor. */
export const tokenMissing = (): AppError => new AppError('denied', 'token does not exist: ACL not found');

/** Deletes a Consul ACL token, unless it is the anonymous token or the caller's own. */
export async function removeToken(
  context: Context,
  accessorId: string,
  callerId: string,
): Promise<{ readonly index: number }> {
  if (!uuid.test(accessorId)) throw rejected500('Accessor ID is missing or an invalid UUID');
  if (accessorId === consulAnonymousTokenId)
    throw rejected500('Delete operation not permitted on the anonymous token');
  if (accessorId === callerId)
    throw rejected500("Deletion of the request's authorization token is not permitted");
  return await context.writes.write('delete catalog token', (tx) => deleteCatalogToken(tx, accessorId));
}

/** Creates the configured Consul `initial_management` token if the Consul-compatible ACLs are not bootstrapped yet. */
export async function makeInitialToken(
  context: Context & Pick<CatalogContext, 'catalogTokenResolver' | 'log'>,
): Promise<void> {
  const { enabled, initialManagement } = context.catalogTokenResolver.options;
  const secret = initialManagement?.reveal() ?? '';
  if (!enabled || secret === '' || catalogGrant(context.store.snapshot(), 'bootstrap', '')) return;
  const { token } = await bootstrapToken(context, secret, { resetIndex: 0, authorized: true });
  context.log.info('initial management token of the catalog created', { accessor_id: token.AccessorID });
}

/**
 * Bootstraps the Consul-compatible ACLs by creating their first management token. An empty `secret` generates one; a
 * configured one need not be a UUID.
 */
export async function bootstrapToken(
  context: Context,
  secret: string,
  how: { readonly resetIndex: number; readonly authorized: boolean },
): Promise<StoredToken> {
  const SecretID = secret === '' ? context.random.uuid() : secret;
  const { ID, Name } = managementPolicy;
  const given = {
    AccessorID: context.random.uuid(),
    Description: 'Bootstrap Token (Global Management)',
    Policies: [{ ID, Name }],
    Local: false,
  };
  const row = {
    ...given,
    SecretHash: secretHash(SecretID),
    CreateTime: context.clock.nowIso(),
    Hash: contentHash(given),
  };
  const nowMs = context.clock.nowMs();
  const { index, result } = await context.writes.write('bootstrap catalog ACLs', (tx) =>
    bootstrapCatalogAcl(tx, row, { ...how, nowMs }),
  );
  return { token: catalogTokenResponse(result, SecretID), index };
}
