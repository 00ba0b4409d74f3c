// SPDX-License-Identifier: MPL-2.0
// ACL.Login, ACL.OIDCAuthURL and ACL.OIDCCompleteAuth exchange an external identity for an ACL token.

import {
  ACL_Login,
  ACL_OIDCAuthURL,
  ACL_OIDCCompleteAuth,
  type ACLAuthMethod,
  ACLToken,
  make,
  type ReplyOf,
} from '@serai/api';
import { refusedBy } from '#audit';
import { AppError } from '#base';
import { authMethod, bindingRulesOf, upsertAclTokens } from '#state';
import type { Endpoint } from '../../core/endpoint.ts';
import { clientSecretPurpose } from '../../keyring/sealed-fields.ts';
import { aclEndpoint } from '../acl-endpoint.ts';
import type { AclContext } from '../context.ts';
import { admitToken, toApiToken } from '../token.ts';
import { applyBindingRules, fillClaimTemplate, selects } from './bindings.ts';
import { type Claims, mapClaims } from './claims.ts';
import { JwksCache } from './jwks-cache.ts';
import { oidcAuthUrl, oidcClaims, requireAuthMethodConfig } from './oidc.ts';
import { ProviderHealth } from './provider-health.ts';
import { verifyJwt } from './verify-jwt.ts';

/** Returns the RPC endpoints for JWT and OIDC login. */
export function loginEndpoints(context: AclContext): readonly Endpoint[] {
  const { clock, random, keyring: sealer } = context;
  const keySets = new JwksCache({ clock });
  const oidc = { clock, random, sealer };
  const health = new ProviderHealth(context);
  const proving = { log: context.log, health };
  return [
    aclEndpoint(context, ACL_Login, async (args) => {
      const method = methodOf(context, args.AuthMethodName, 'JWT');
      if (args.LoginToken === '') throw new AppError('invalid', 'missing login token');
      const config = requireAuthMethodConfig(method);
      const claims = await proven(proving, method, verifyJwt(args.LoginToken, config, { clock, keySets }));
      return logIn(context, method, claims);
    }),
    aclEndpoint(context, ACL_OIDCAuthURL, async (args) => {
      const method = methodOf(context, args.AuthMethodName, 'OIDC');
      const start = { redirectUri: args.RedirectURI, clientNonce: args.ClientNonce };
      const AuthURL = await oidcAuthUrl(method, start, oidc).catch((error: unknown) => {
        health.failed(method, error);
        throw error;
      });
      return { AuthURL };
    }),
    aclEndpoint(context, ACL_OIDCCompleteAuth, async (args) => {
      const method = methodOf(context, args.AuthMethodName, 'OIDC');
      const sealed = method.Config?.OIDCClientSecret ?? '';
      const back = {
        redirectUri: args.RedirectURI,
        clientNonce: args.ClientNonce,
        state: args.State,
        code: args.Code,
        issuer: args.Iss,
        clientSecret: sealed === '' ? '' : sealer.open(sealed, clientSecretPurpose(method.Name)),
      };
      return logIn(context, method, await proven(proving, method, oidcClaims(method, back, oidc)));
    }),
  ];
}

function methodOf({ store }: AclContext, name: string, type: 'JWT' | 'OIDC'): ACLAuthMethod {
  const method = authMethod(store.snapshot(), name);
  if (!method) throw new AppError('invalid', `auth-method ${JSON.stringify(name)} not found`);
  if (method.Type !== type) throw new AppError('invalid', `unsupported auth-method type: ${method.Type}`);
  return method;
}

/** Awaits verification. Any failure other than an unreachable provider becomes `unauthenticated`. */
async function proven(
  { log, health }: Pick<AclContext, 'log'> & { readonly health: ProviderHealth },
  method: ACLAuthMethod,
  work: Promise<Claims>,
): Promise<Claims> {
  try {
    const claims = await work;
    health.clear(method.Name);
    return claims;
  } catch (error) {
    const { message, code } = AppError.from(error);
    log.warn('authentication failed', { auth_method: method.Name, reason: message });
    health.failed(method, error);
    if (code === 'unavailable') throw error;
    throw new AppError('unauthenticated', `unable to validate provided token: ${message}`);
  }
}

async function logIn(
  context: AclContext,
  method: ACLAuthMethod,
  claims: Claims,
): Promise<ReplyOf<typeof ACL_Login>> {
  const { store, writes, log } = context;
  const state = store.snapshot();
  const mapped = mapClaims(claims, method);
  const bound = applyBindingRules(state, bindingRulesOf(state, method.Name), mapped);
  const Users = ['sub', 'email', 'preferred_username'].flatMap((claim) =>
    typeof claims[claim] === 'string' ? claims[claim].slice(0, maxNameLength) : [],
  );
  if (!bound) {
    log.warn('authentication failed', { auth_method: method.Name, reason: 'no binding rule matched' });
    const rule = refusedBy(`no binding rule of ${method.Name} matches ${Users.join(', ')}`);
    throw new AppError('invalid', 'no role or policy bindings matched', rule);
  }
  const token = make(ACLToken, {
    Name: tokenName(method, mapped.value),
    Type: bound.management ? 'management' : 'client',
    Policies: bound.policies,
    Roles: bound.roles,
    Global: method.TokenLocality === 'global',
    ExpirationTTL: method.MaxTokenTTL,
  });
  // The secret is returned once and never stored in readable form.
  const { row: admitted, secret } = admitToken(token, { at: 0, state }, context);
  const { SealedSecret: _, ...unsealed } = admitted;
  const matched = bindingRulesOf(state, method.Name).filter(({ Selector }) => selects(Selector, mapped));
  const row = { ...unsealed, Login: { Method: method.Name, Rules: matched.map(({ ID }) => ID), Users } };
  const { index, result } = await writes.write('log in', (tx) => upsertAclTokens(tx, [row]));
  log.info('logged in', { auth_method: method.Name, accessor_id: row.AccessorID });
  const [made] = result;
  return { ACLToken: made ? toApiToken(made, secret) : null, Index: index };
}

/** Maximum length of a login token's name, in characters. */
const maxNameLength = 256;

function tokenName(method: ACLAuthMethod, values: Readonly<Record<string, string>>): string {
  const known = { auth_method_type: method.Type, auth_method_name: method.Name };
  const name = fillClaimTemplate(method.TokenNameFormat, values, known);
  return (name || `${method.Type}-${method.Name}`).slice(0, maxNameLength);
}
