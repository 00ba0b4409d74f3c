// SPDX-License-Identifier: MPL-2.0
// Consul ACL login: the JWT is verified as for the region's own auth methods, and binding rules grant permissions.

import {
  type CatalogGrants,
  type CatalogLink,
  type NodeIdentity,
  parseDuration,
  type ServiceIdentity,
} from '@serai/api';
import { parseNameTemplate } from '#acl';
import { AppError, rejected500 } from '#base';
import { catalogGrant, catalogGrantByName, catalogGrantsOf, type StateReader } from '#state';
import { selects } from '../../acl/login/bindings.ts';
import { type MappedClaims, mapClaims } from '../../acl/login/claims.ts';
import type { JwksCache } from '../../acl/login/jwks-cache.ts';
import { verifyJwt } from '../../acl/login/verify-jwt.ts';
import type { CatalogContext } from '../context.ts';
import { jwtConfig } from './jwt-config.ts';
import { createToken, type StoredToken } from './token-writes.ts';

/** Verifies a JWT against a Consul auth method, and creates a token with what its binding rules grant. */
export async function logIn(
  context: CatalogContext,
  given: { readonly method: string; readonly bearerToken: string },
  keySets: JwksCache,
): Promise<StoredToken> {
  const state = context.store.snapshot();
  const method = catalogGrant(state, 'auth-method', given.method);
  if (!method)
    throw new AppError('denied', `auth method ${JSON.stringify(given.method)} not found: ACL not found`);
  const known = jwtConfig(method);
  const config = known.Config;
  if (!config) throw rejected500(`auth method ${JSON.stringify(given.method)} has no configuration`);
  let mapped: MappedClaims;
  try {
    mapped = mapClaims(await verifyJwt(given.bearerToken, config, { clock: context.clock, keySets }), known);
  } catch (error) {
    const { message, code } = AppError.from(error);
    context.log.warn('authentication failed', { auth_method: given.method, reason: message });
    if (code === 'unavailable') throw error;
    throw new AppError('denied', `Permission denied: ${message}`);
  }
  const grants = bound(state, given.method, mapped, context.options.datacenter);
  if (!grants) {
    context.log.warn('authentication failed', {
      auth_method: given.method,
      reason: 'no binding rule matched',
    });
    throw new AppError('denied', 'Permission denied');
  }
  const lifeNs = method.MaxTokenTTL ? (parseDuration(method.MaxTokenTTL) ?? 0) : 0;
  const made = await createToken(context, {
    ...grants,
    AccessorID: '',
    secret: '',
    Description: 'token created via login',
    AuthMethod: given.method,
    Local: method.TokenLocality !== 'global',
    ...(lifeNs > 0 ? { ExpirationTime: new Date(context.clock.nowMs() + lifeNs / 1e6).toISOString() } : {}),
  });
  context.log.info('logged in', { auth_method: given.method, accessor_id: made.token.AccessorID });
  return made;
}

/** Applies the binding rules to a login's claims, which are never evaluated. Returns undefined if none matches. */
function bound(
  state: StateReader,
  method: string,
  mapped: MappedClaims,
  datacenter: string,
): CatalogGrants | undefined {
  const services: ServiceIdentity[] = [];
  const nodes: NodeIdentity[] = [];
  const roles: CatalogLink[] = [];
  const lower = Object.fromEntries(
    Object.entries(mapped.value).map(([name, text]) => [name, text.toLowerCase()]),
  );
  for (const rule of catalogGrantsOf(state, 'binding-rule')) {
    if (rule.AuthMethod !== method || !selects(rule.Selector, mapped)) continue;
    const name = parseNameTemplate(rule.BindName)(lower);
    if (name === undefined) continue;
    const role = rule.BindType === 'role' ? catalogGrantByName(state, 'role', name) : undefined;
    if (role) roles.push({ ID: role.ID, Name: role.Name });
    else if (rule.BindType === 'service' && /^[a-z0-9_-]+$/.test(name)) services.push({ ServiceName: name });
    else if (rule.BindType === 'node' && /^[a-z0-9_-]+$/.test(name))
      nodes.push({ NodeName: name, Datacenter: datacenter });
  }
  if (services.length + nodes.length + roles.length === 0) return undefined;
  return {
    ...(services.length > 0 ? { ServiceIdentities: services } : {}),
    ...(nodes.length > 0 ? { NodeIdentities: nodes } : {}),
    ...(roles.length > 0 ? { Roles: roles } : {}),
  };
}
