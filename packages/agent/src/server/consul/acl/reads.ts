// SPDX-License-Identifier: MPL-2.0
// CatalogACL.Read, CatalogACL.List, CatalogACL.Explain

import {
  CatalogACL_Explain,
  CatalogACL_List,
  CatalogACL_Read,
  type CatalogLink,
  consulAnonymousTokenId,
  type ReplyOf,
  type RequestOf,
} from '@serai/api';
import { AppError } from '#base';
import { type AccessLevel, allows, namedResources, type Resource, unnamedResources } from '#consul';
import {
  type CatalogTokenRow,
  catalogGrant,
  catalogGrantByName,
  catalogGrantsOf,
  type StateReader,
} from '#state';
import { type Endpoint, endpoint } from '../../core/endpoint.ts';
import { query } from '../../core/query.ts';
import type { CatalogContext } from '../context.ts';
import { builtInPolicies, policyById, policyByName, tokenById } from './built-in.ts';
import { explainService } from './explain-service.ts';
import { type CatalogAuthContext, requireAclPermission } from './require-permission.ts';
import { catalogTokenResponse, hiddenSecret, readableSecret } from './token-writes.ts';

/** Returns the endpoints that read, list and explain Consul ACL objects. */
export function catalogAclReads(context: CatalogContext & CatalogAuthContext): readonly Endpoint[] {
  return [
    endpoint(CatalogACL_Read, (args, rpc) => {
      const isSelf = args.Kind === 'token' && args.ID === 'self';
      const level = isSelf ? 'deny' : requireAclPermission(context, args.AuthToken, 'read');
      return query(context, { args, rpc }, (snapshot, watch) => {
        watch.table('catalogTokens', 'catalogGrants');
        return {
          index: snapshot.tableIndex('catalogTokens', 'catalogGrants'),
          value: isSelf
            ? { ...nothing, Token: own(context, args.AuthToken) }
            : one(context, snapshot, { args, level }),
        };
      });
    }),
    endpoint(CatalogACL_List, (args, rpc) => {
      requireAclPermission(context, args.AuthToken, 'read');
      return query(context, { args, rpc }, (snapshot, watch) => {
        watch.table('catalogTokens', 'catalogGrants');
        return {
          index: snapshot.tableIndex('catalogTokens', 'catalogGrants'),
          value: listed(snapshot, args),
        };
      });
    }),
    endpoint(CatalogACL_Explain, (args) => explain(context, args)),
  ];
}

const nothing = { Token: null, Policy: null, Role: null, AuthMethod: null, BindingRule: null };

/** Returns the caller's own token, which needs no permission. */
function own(context: CatalogAuthContext, secret: string): ReplyOf<typeof CatalogACL_Read>['Token'] {
  if (!context.catalogTokenResolver.options.enabled)
    throw new AppError('unauthenticated', 'ACL support disabled');
  const { token } = context.catalogTokenResolver.resolve(secret);
  if (!token) throw new AppError('denied', 'ACL not found');
  return catalogTokenResponse(token, secret || 'anonymous');
}

function one(
  context: CatalogContext,
  state: StateReader,
  { args, level }: { readonly args: RequestOf<typeof CatalogACL_Read>; readonly level: AccessLevel },
): Omit<ReplyOf<typeof CatalogACL_Read>, 'Index' | 'LastContact' | 'KnownLeader' | 'NextToken'> {
  const { Kind: kind, ID: id, Name: name } = args;
  switch (kind) {
    case 'token': {
      const row = tokenById(state, id);
      const secret = row && (allows(level, 'write') ? readableSecret(context, row) : hiddenSecret);
      return {
        ...nothing,
        Token: row ? catalogTokenResponse(withNames(state, row), secret ?? hiddenSecret) : null,
      };
    }
    case 'policy':
      return { ...nothing, Policy: (id === '' ? policyByName(state, name) : policyById(state, id)) ?? null };
    case 'role': {
      const role = id === '' ? catalogGrantByName(state, 'role', name) : catalogGrant(state, 'role', id);
      return { ...nothing, Role: role ?? null };
    }
    case 'auth-method':
      return { ...nothing, AuthMethod: catalogGrant(state, 'auth-method', name || id) ?? null };
    case 'binding-rule':
      return { ...nothing, BindingRule: catalogGrant(state, 'binding-rule', id) ?? null };
    default:
      throw new AppError('invalid', `unknown kind of ACL object ${JSON.stringify(kind)}`);
  }
}

/** Refreshes a token's links, since policies and roles may have been renamed or deleted. */
function withNames<T extends Pick<CatalogTokenRow, 'Policies' | 'Roles'>>(state: StateReader, row: T): T {
  const links = (
    given: readonly CatalogLink[] | null | undefined,
    find: (id: string) => CatalogLink | undefined,
  ) =>
    (given ?? []).flatMap(({ ID }) => {
      const found = find(ID);
      return found ? [{ ID, Name: found.Name }] : [];
    });
  const Policies = links(row.Policies, (id) => policyById(state, id));
  const Roles = links(row.Roles, (id) => catalogGrant(state, 'role', id));
  return { ...row, ...(row.Policies ? { Policies } : {}), ...(row.Roles ? { Roles } : {}) };
}

function listed(
  state: StateReader,
  args: RequestOf<typeof CatalogACL_List>,
): Omit<ReplyOf<typeof CatalogACL_List>, 'Index' | 'LastContact' | 'KnownLeader' | 'NextToken'> {
  const { Kind: kind, PolicyID: policy, RoleID: role, AuthMethodName: method } = args;
  const empty = { Tokens: null, Policies: null, Roles: null, AuthMethods: null, BindingRules: null };
  const links = (given: readonly CatalogLink[] | null | undefined, id: string): boolean =>
    id === '' || (given ?? []).some(({ ID }) => ID === id);
  switch (kind) {
    case 'token': {
      const anonymous = tokenById(state, consulAnonymousTokenId);
      const rows = new Map(
        [...(anonymous ? [anonymous] : []), ...state.list('catalogTokens')].map((each) => [
          each.AccessorID,
          each,
        ]),
      );
      const found = [...rows.values()].filter(
        (each) =>
          links(each.Policies, policy) &&
          links(each.Roles, role) &&
          (method === '' || each.AuthMethod === method),
      );
      return {
        ...empty,
        Tokens: found.map((each) => catalogTokenResponse(withNames(state, each), hiddenSecret)),
      };
    }
    case 'policy':
      return { ...empty, Policies: [...builtInPolicies, ...catalogGrantsOf(state, 'policy')] };
    case 'role':
      return {
        ...empty,
        Roles: catalogGrantsOf(state, 'role').filter((each) => links(each.Policies, policy)),
      };
    case 'auth-method':
      return { ...empty, AuthMethods: catalogGrantsOf(state, 'auth-method') };
    case 'binding-rule': {
      const rules = catalogGrantsOf(state, 'binding-rule');
      return { ...empty, BindingRules: rules.filter((each) => method === '' || each.AuthMethod === method) };
    }
    default:
      throw new AppError('invalid', `unknown kind of ACL object ${JSON.stringify(kind)}`);
  }
}

const named: readonly string[] = namedResources;
const whole: readonly string[] = unnamedResources;

/** Explains an access decision for the caller's token or, with `acl:read`, for any token. */
function explain(
  context: CatalogContext & CatalogAuthContext,
  args: RequestOf<typeof CatalogACL_Explain>,
): ReplyOf<typeof CatalogACL_Explain> {
  const { Resource: resource, Access: access, AccessorID: accessor } = args;
  const { catalogTokenResolver } = context;
  if (!catalogTokenResolver.options.enabled) throw new AppError('unauthenticated', 'ACL support disabled');
  if (!named.includes(resource) && !whole.includes(resource))
    throw new AppError(
      'invalid',
      `${JSON.stringify(resource)} is not one of ${[...named, ...whole].join(', ')}`,
    );
  if (!['read', 'list', 'write'].includes(access))
    throw new AppError('invalid', `${JSON.stringify(access)} is not one of read, list, write`);
  const state = context.store.snapshot();
  if (accessor !== '') requireAclPermission(context, args.AuthToken, 'read');
  const row = accessor === '' ? undefined : tokenById(state, accessor);
  const ofRegion = accessor === '' || row ? undefined : context.authorizer.byAccessor(accessor);
  if (accessor !== '' && !row && !ofRegion)
    throw new AppError('denied', 'token does not exist: ACL not found');
  const caller = row
    ? catalogTokenResolver.ofToken(state, row)
    : ofRegion
      ? catalogTokenResolver.ofPrincipal(ofRegion)
      : catalogTokenResolver.resolve(args.AuthToken);
  const { name, fields } =
    resource === 'service' ? explainService(state, caller, args) : { name: args.Name, fields: {} };
  const { rule, ...decided } = caller.authorizer.decide(resource as Resource, name);
  // A task reads its job's keys without a rule.
  const level = resource === 'key' ? caller.authorizer.key(name) : decided.level;
  const allowed = allows(level, access as Exclude<AccessLevel, 'deny'>);
  const implicitRule = level === decided.level ? '' : "a task reads its job's keys";
  const wanted = named.includes(resource)
    ? `${resource} ${JSON.stringify(name)} { policy = "${access}" }`
    : `${resource} = "${access}"`;
  return {
    Allowed: allowed,
    Level: level,
    AccessorID: caller.principal.id,
    Description: caller.principal.name,
    Policies: caller.ruleSets.map((each) => ({ ID: '', Name: each.name })),
    Rule: caller.management ? 'global-management' : (rule?.block ?? implicitRule),
    Policy: rule?.policy ?? '',
    Line: rule?.line ?? 0,
    Remedy: allowed ? '' : wanted,
    ...fields,
    Index: state.index,
    LastContact: 0,
    KnownLeader: true,
    NextToken: '',
  };
}
