// SPDX-License-Identifier: MPL-2.0
// ACL objects: policies, tokens, roles, auth methods and binding rules.

import {
  any,
  bool,
  bytes,
  duration,
  list,
  map,
  opt,
  ptr,
  type Static,
  str,
  struct,
  time,
  uint,
} from '../schema.ts';

/**
 * The workloads that an ACL policy is attached to: a namespace, job, group and task. Each field requires the one before
 * it, and '' matches any.
 */
export const JobACL = struct('JobACL', { Namespace: str, JobID: str, Group: str, Task: str });
/** The workloads that a policy is attached to. */
export interface JobACL extends Static<typeof JobACL> {}

/** A named set of ACL rules. */
export const ACLPolicy = struct('ACLPolicy', {
  Name: str,
  Description: str,
  /** HCL or JSON text */
  Rules: str,
  /** `Rules` in parsed form. Only set in responses. */
  RulesJSON: opt(any),
  JobACL: ptr(JobACL),
  Hash: bytes,
  CreateIndex: uint,
  ModifyIndex: uint,
});
export interface ACLPolicy extends Static<typeof ACLPolicy> {}

/** An ACL policy as it appears in lists, without its rules. */
export const ACLPolicyListStub = struct('ACLPolicyListStub', {
  Name: str,
  Description: str,
  JobACL: ptr(JobACL),
  Hash: bytes,
  CreateIndex: uint,
  ModifyIndex: uint,
});
export interface ACLPolicyListStub extends Static<typeof ACLPolicyListStub> {}

/** A reference from an ACL token to a role, by ID or name. */
export const ACLTokenRoleLink = struct('ACLTokenRoleLink', { ID: str, Name: str });
export interface ACLTokenRoleLink extends Static<typeof ACLTokenRoleLink> {}

const tokenFields = {
  AccessorID: str,
  /** Returned only when the token is created. */
  SecretID: str,
  Name: str,
  /** `client` or `management`. */
  Type: str,
  Policies: list(str),
  Roles: list(ACLTokenRoleLink),
  /** Whether the token is valid in all regions. */
  Global: bool,
  Hash: bytes,
  CreateTime: time,
  /** Serai only: when its secret was last replaced, if ever. */
  RotateTime: opt(time),
  /** Null if the token never expires. */
  ExpirationTime: ptr(time),
} as const;
/** An ACL token, with its secret and the policies and roles that it grants. */
export const ACLToken = struct('ACLToken', {
  ...tokenFields,
  /** 0: none was given */
  ExpirationTTL: duration,
  CreateIndex: uint,
  ModifyIndex: uint,
});
export interface ACLToken extends Static<typeof ACLToken> {}
/** An ACL token as the HTTP API returns it, with the TTL as a string such as "8h0m0s", or '' if it has none. */
export const ACLTokenResponse = struct('ACLToken', {
  ...tokenFields,
  ExpirationTTL: str,
  CreateIndex: uint,
  ModifyIndex: uint,
  /** Serai only, in the response to a write: risks of the token's policies. */
  Warnings: opt(list(str)),
});
export interface ACLTokenResponse extends Static<typeof ACLTokenResponse> {}

/** An ACL token as it appears in lists, without its secret. */
export const ACLTokenListStub = struct('ACLTokenListStub', {
  AccessorID: str,
  Name: str,
  Type: str,
  Policies: list(str),
  Roles: list(ACLTokenRoleLink),
  Global: bool,
  Hash: bytes,
  CreateTime: time,
  RotateTime: opt(time),
  ExpirationTime: ptr(time),
  CreateIndex: uint,
  ModifyIndex: uint,
});
export interface ACLTokenListStub extends Static<typeof ACLTokenListStub> {}

/** A one-time token, which can be exchanged once for the ACL token that created it. */
export const OneTimeToken = struct('OneTimeToken', {
  OneTimeSecretID: str,
  AccessorID: str,
  ExpiresAt: time,
  CreateIndex: uint,
  ModifyIndex: uint,
});
export interface OneTimeToken extends Static<typeof OneTimeToken> {}

/** A reference from an ACL role to a policy, by name. */
export const ACLRolePolicyLink = struct('ACLRolePolicyLink', { Name: str });
export interface ACLRolePolicyLink extends Static<typeof ACLRolePolicyLink> {}

/** A named set of ACL policies that tokens can link to. */
export const ACLRole = struct('ACLRole', {
  ID: str,
  Name: str,
  Description: str,
  Policies: list(ACLRolePolicyLink),
  Hash: bytes,
  CreateIndex: uint,
  ModifyIndex: uint,
});
export interface ACLRole extends Static<typeof ACLRole> {}

const authMethodConfig = {
  /** PEM; checked instead of any JWKS */
  JWTValidationPubKeys: list(str),
  JWKSURL: str,
  OIDCDiscoveryURL: str,
  OIDCClientID: str,
  /** Never included in a response. */
  OIDCClientSecret: str,
  OIDCScopes: list(str),
  OIDCDisableUserInfo: bool,
  BoundAudiences: list(str),
  BoundIssuer: list(str),
  AllowedRedirectURIs: list(str),
  DiscoveryCaPem: list(str),
  JWKSCACert: str,
  SigningAlgs: list(str),
} as const;
const claimMappings = {
  /** Maps claims to their names in selectors. */
  ClaimMappings: map(str),
  ListClaimMappings: map(str),
} as const;
/** The OIDC or JWT settings of an auth method. */
export const ACLAuthMethodConfig = struct('ACLAuthMethodConfig', {
  ...authMethodConfig,
  ExpirationLeeway: duration,
  NotBeforeLeeway: duration,
  ClockSkewLeeway: duration,
  ...claimMappings,
});
export interface ACLAuthMethodConfig extends Static<typeof ACLAuthMethodConfig> {}

const authMethodFields = {
  Name: str,
  /** OIDC or JWT */
  Type: str,
  /** Whether a login creates `local` or `global` tokens. */
  TokenLocality: str,
} as const;
const authMethodTail = {
  Hash: bytes,
  CreateTime: time,
  ModifyTime: time,
  CreateIndex: uint,
  ModifyIndex: uint,
} as const;
/** An identity provider whose users can log in to get an ACL token. */
export const ACLAuthMethod = struct('ACLAuthMethod', {
  ...authMethodFields,
  MaxTokenTTL: duration,
  /** Whether a login that names no method uses this one. At most one method is the default. */
  Default: bool,
  /** The template for token names, with `${auth_method_type}`, `${auth_method_name}` and `${value.…}`. */
  TokenNameFormat: str,
  Config: ptr(ACLAuthMethodConfig),
  ...authMethodTail,
});
export interface ACLAuthMethod extends Static<typeof ACLAuthMethod> {}
/** An auth method as the HTTP API returns it, with durations as strings. */
export const ACLAuthMethodResponse = struct('ACLAuthMethod', {
  ...authMethodFields,
  MaxTokenTTL: str,
  Default: bool,
  TokenNameFormat: str,
  Config: ptr(
    struct('ACLAuthMethodConfig', {
      ...authMethodConfig,
      ExpirationLeeway: str,
      NotBeforeLeeway: str,
      ClockSkewLeeway: str,
      ...claimMappings,
    }),
  ),
  ...authMethodTail,
});
export interface ACLAuthMethodResponse extends Static<typeof ACLAuthMethodResponse> {}

/** An auth method as it appears in lists, without its configuration. */
export const ACLAuthMethodStub = struct('ACLAuthMethodStub', {
  Name: str,
  Type: str,
  Default: bool,
  Hash: bytes,
  CreateIndex: uint,
  ModifyIndex: uint,
});
export interface ACLAuthMethodStub extends Static<typeof ACLAuthMethodStub> {}

/** A binding rule: what a login through an auth method is granted if the selector matches. */
export const ACLBindingRule = struct('ACLBindingRule', {
  ID: str,
  Description: str,
  AuthMethod: str,
  /** '': always */
  Selector: str,
  /** `role`, `policy` or `management`. */
  BindType: str,
  /** May contain `${value.<name>}`. */
  BindName: str,
  Hash: bytes,
  CreateTime: time,
  ModifyTime: time,
  CreateIndex: uint,
  ModifyIndex: uint,
});
export interface ACLBindingRule extends Static<typeof ACLBindingRule> {}

/** The summary of an ACL binding rule that lists return. */
export const ACLBindingRuleListStub = struct('ACLBindingRuleListStub', {
  ID: str,
  Description: str,
  AuthMethod: str,
  Hash: bytes,
  CreateIndex: uint,
  ModifyIndex: uint,
});
export interface ACLBindingRuleListStub extends Static<typeof ACLBindingRuleListStub> {}
