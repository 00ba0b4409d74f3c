// SPDX-License-Identifier: MPL-2.0
// CatalogACL.*: Consul-compatible tokens, policies, roles and auth methods. The handlers authorize each call with these
// same tokens.

import {
  CatalogAuthMethod,
  CatalogBindingRule,
  CatalogLink,
  CatalogPolicy,
  CatalogRole,
  CatalogToken,
} from '../objects/catalog-acl.ts';
import { open, openWrites, returnsSecret } from '../permissions/access.ts';
import { any, bool, int, list, map, opt, ptr, str, struct, time } from '../schema.ts';
import { method, queryMeta, queryOptions, writeMeta, writeRequest } from './method.ts';

const one = {
  Token: ptr(CatalogToken),
  Policy: ptr(CatalogPolicy),
  Role: ptr(CatalogRole),
  AuthMethod: ptr(CatalogAuthMethod),
  BindingRule: ptr(CatalogBindingRule),
} as const;

/**
 * RPC that creates the first Consul ACL management token. BootstrapSecret is a UUID that the operator chose, or '' to
 * generate one.
 */
export const CatalogACL_Bootstrap = method('CatalogACL.Bootstrap', openWrites, {
  request: struct('CatalogACLBootstrapRequest', { BootstrapSecret: str, ...writeRequest }),
  reply: struct('CatalogACLTokenResponse', { Token: ptr(CatalogToken), ...writeMeta }),
});
/**
 * RPC that writes one Consul ACL token, policy, role, auth method or binding rule. Op is set, delete (which needs only
 * the ID) or clone. ExpirationTTL is a duration for a new token. Warnings report rules that probably match something
 * unintended.
 */
export const CatalogACL_Apply = method('CatalogACL.Apply', openWrites, {
  request: struct('CatalogACLApplyRequest', { Op: str, ...one, ExpirationTTL: str, ...writeRequest }),
  reply: struct('CatalogACLApplyResponse', { ...one, Warnings: list(str), ...writeMeta }),
});
/**
 * RPC that reads a Consul ACL object by ID or name, or returns null. Kind is token, policy, role, auth-method or
 * binding-rule. The token `self` is the caller's.
 */
export const CatalogACL_Read = method('CatalogACL.Read', returnsSecret(open), {
  request: struct('CatalogACLReadRequest', { Kind: str, ID: str, Name: str, ...queryOptions }),
  reply: struct('CatalogACLReadResponse', { ...one, ...queryMeta }),
});
/**
 * RPC that lists Consul ACL objects of one kind, such as tokens or policies. Tokens can be filtered by policy, role or
 * auth method, and binding rules by auth method.
 */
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
/** RPC that exchanges a bearer token that a Consul auth method accepts for a Consul ACL token. */
export const CatalogACL_Login = method('CatalogACL.Login', openWrites, {
  request: struct('CatalogACLLoginRequest', { AuthMethod: str, BearerToken: str, ...writeRequest }),
  reply: struct('CatalogACLLoginResponse', { Token: ptr(CatalogToken), ...writeMeta }),
});
/** RPC that deletes the caller's Consul ACL token, which must have come from a login. */
export const CatalogACL_Logout = method('CatalogACL.Logout', openWrites, {
  request: struct('CatalogACLLogoutRequest', { ...writeRequest }),
  reply: struct('CatalogACLLogoutResponse', { ...writeMeta }),
});
/**
 * RPC that returns the permissions of the caller's Consul ACL token, for agents that authorize locally. Rights holds
 * the parsed policy rules.
 */
export const CatalogACL_Rights = method('CatalogACL.Rights', open, {
  request: struct('CatalogACLRightsRequest', { ...queryOptions }),
  reply: struct('CatalogACLRightsResponse', {
    /** False if ACLs are disabled, in which case everything is allowed. */
    Enabled: bool,
    Management: bool,
    /** The decision when no rule matches: `deny` or `allow`. */
    DefaultPolicy: str,
    Rights: any,
    /** For a region token or a task: `read` or `write` for the services of jobs, by namespace. Rules don't apply to those. */
    JobNamespaces: opt(map(str)),
    /** '' : the catalog has no token for the caller */
    AccessorID: str,
    /** The token's description. */
    Description: str,
    ExpirationTime: ptr(time),
    ...queryMeta,
  }),
});
/**
 * RPC that explains whether a Consul ACL token has access to a resource. An AccessorID of '' means the caller's token.
 */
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
    /** The granted level: `deny`, `read`, `list` or `write`. */
    Level: str,
    AccessorID: str,
    Description: str,
    Policies: list(CatalogLink),
    /** The deciding rule, or '' if no rule matches. */
    Rule: str,
    Policy: str,
    Line: int,
    /** A rule that would allow the access, or '' if it is allowed. */
    Remedy: str,
    /** What the decision does not cover, if anything. */
    Note: opt(str),
    ...queryMeta,
  }),
});
