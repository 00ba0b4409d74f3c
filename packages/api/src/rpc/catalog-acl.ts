// SPDX-License-Identifier: MPL-2.0
// CatalogACL.*: Consul's tokens and what they are made of. Who may call is decided by these tokens themselves: the handlers ask.

import {
  CatalogAuthMethod,
  CatalogBindingRule,
  CatalogLink,
  CatalogPolicy,
  CatalogRole,
  CatalogToken,
} from '../objects/catalog-acl.ts';
import { open, openWrites } from '../rights/access.ts';
import { any, bool, int, list, ptr, str, struct, time } from '../schema.ts';
import { method, queryMeta, queryOptions, writeMeta, writeRequest } from './method.ts';

const one = {
  Token: ptr(CatalogToken),
  Policy: ptr(CatalogPolicy),
  Role: ptr(CatalogRole),
  AuthMethod: ptr(CatalogAuthMethod),
  BindingRule: ptr(CatalogBindingRule),
} as const;

/** The first token. BootstrapSecret: a UUID of the operator's own; '' : one is made. */
export const CatalogACL_Bootstrap = method('CatalogACL.Bootstrap', openWrites, {
  request: struct('CatalogACLBootstrapRequest', { BootstrapSecret: str, ...writeRequest }),
  reply: struct('CatalogACLTokenResponse', { Token: ptr(CatalogToken), ...writeMeta }),
});
/**
 * Op: set, delete, clone. The one object that is there is meant, for delete by its ID alone. ExpirationTTL: of a new token, a duration.
 * Warnings: rules that match something else than their author will have meant.
 */
export const CatalogACL_Apply = method('CatalogACL.Apply', openWrites, {
  request: struct('CatalogACLApplyRequest', { Op: str, ...one, ExpirationTTL: str, ...writeRequest }),
  reply: struct('CatalogACLApplyResponse', { ...one, Warnings: list(str), ...writeMeta }),
});
/** Kind: token, policy, role, auth-method, binding-rule. By ID or by name; the token `self` is the caller's. null: there is none. */
export const CatalogACL_Read = method('CatalogACL.Read', open, {
  request: struct('CatalogACLReadRequest', { Kind: str, ID: str, Name: str, ...queryOptions }),
  reply: struct('CatalogACLReadResponse', { ...one, ...queryMeta }),
});
/** Tokens may be those of a policy, a role or an auth method, and binding rules those of an auth method. */
export const CatalogACL_List = method(
  'CatalogACL.List',
  { ...open, rate: 'list' },
  {
    request: struct('CatalogACLListRequest', {
      Kind: str,
      PolicyID: str,
      RoleID: str,
      AuthMethodName: str,
      ...queryOptions,
    }),
    reply: struct('CatalogACLListResponse', {
      Tokens: list(CatalogToken),
      Policies: list(CatalogPolicy),
      Roles: list(CatalogRole),
      AuthMethods: list(CatalogAuthMethod),
      BindingRules: list(CatalogBindingRule),
      ...queryMeta,
    }),
  },
);
/** With what an auth method takes for a proof. */
export const CatalogACL_Login = method('CatalogACL.Login', openWrites, {
  request: struct('CatalogACLLoginRequest', { AuthMethod: str, BearerToken: str, ...writeRequest }),
  reply: struct('CatalogACLLoginResponse', { Token: ptr(CatalogToken), ...writeMeta }),
});
/** Ends the token of the request, which a login has made. */
export const CatalogACL_Logout = method('CatalogACL.Logout', openWrites, {
  request: struct('CatalogACLLogoutRequest', { ...writeRequest }),
  reply: struct('CatalogACLLogoutResponse', { ...writeMeta }),
});
/** What the token of the request may do, for agents that answer by themselves. Rights: policies as their rules were read. */
export const CatalogACL_Rights = method('CatalogACL.Rights', open, {
  request: struct('CatalogACLRightsRequest', { ...queryOptions }),
  reply: struct('CatalogACLRightsResponse', {
    /** false: everybody may do everything */
    Enabled: bool,
    Management: bool,
    /** deny or allow, where no rule speaks of it */
    DefaultPolicy: str,
    Rights: any,
    /** '' : the catalog has no token for the caller */
    AccessorID: str,
    /** The token's description. */
    Description: str,
    ExpirationTime: ptr(time),
    ...queryMeta,
  }),
});
/** Why somebody may do something or not. AccessorID: whose token; '' : the caller's. */
export const CatalogACL_Explain = method('CatalogACL.Explain', open, {
  request: struct('CatalogACLExplainRequest', {
    Resource: str,
    Name: str,
    Access: str,
    AccessorID: str,
    ...queryOptions,
  }),
  reply: struct('CatalogACLExplainResponse', {
    Allowed: bool,
    /** what it has: deny, read, list or write */
    Level: str,
    AccessorID: str,
    Description: str,
    Policies: list(CatalogLink),
    /** the rule that decided; '' : none speaks of it */
    Rule: str,
    Policy: str,
    Line: int,
    /** a rule that would allow it; '' when it is allowed */
    Remedy: str,
    ...queryMeta,
  }),
});
