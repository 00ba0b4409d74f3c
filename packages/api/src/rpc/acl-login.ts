// SPDX-License-Identifier: MPL-2.0
// ACL.* RPCs for auth methods, binding rules and logins.

import {
  ACLAuthMethod,
  ACLAuthMethodStub,
  ACLBindingRule,
  ACLBindingRuleListStub,
  ACLToken,
} from '../objects/acl.ts';
import { globalManagementWrite, open, openWrites, readsShared } from '../permissions/access.ts';
import { bool, list, opt, ptr, str, struct } from '../schema.ts';
import {
  GenericRequest,
  GenericResponse,
  method,
  queryMeta,
  queryOptions,
  writeMeta,
  writeRequest,
} from './method.ts';

/** RPC that lists the ACL auth methods. */
export const ACL_ListAuthMethods = method(
  'ACL.ListAuthMethods',
  { ...open, rate: 'list' },
  {
    request: GenericRequest,
    reply: struct('ACLAuthMethodListResponse', { AuthMethods: list(ACLAuthMethodStub), ...queryMeta }),
  },
);
/** RPC that returns one ACL auth method. */
export const ACL_GetAuthMethod = method('ACL.GetAuthMethod', readsShared('management'), {
  request: struct('ACLAuthMethodGetRequest', { MethodName: str, ...queryOptions }),
  reply: struct('ACLAuthMethodGetResponse', { AuthMethod: ptr(ACLAuthMethod), ...queryMeta }),
});
/** RPC that creates or updates ACL auth methods. */
export const ACL_UpsertAuthMethods = method('ACL.UpsertAuthMethods', globalManagementWrite, {
  request: struct('ACLAuthMethodUpsertRequest', { AuthMethods: list(ACLAuthMethod), ...writeRequest }),
  reply: struct('ACLAuthMethodUpsertResponse', { AuthMethods: list(ACLAuthMethod), ...writeMeta }),
});
/** RPC that deletes ACL auth methods. */
export const ACL_DeleteAuthMethods = method('ACL.DeleteAuthMethods', globalManagementWrite, {
  request: struct('ACLAuthMethodDeleteRequest', { Names: list(str), Cascade: opt(bool), ...writeRequest }),
  reply: GenericResponse,
});

/** RPC that lists the ACL binding rules. */
export const ACL_ListBindingRules = method('ACL.ListBindingRules', readsShared('management', 'list'), {
  request: GenericRequest,
  reply: struct('ACLBindingRulesListResponse', {
    ACLBindingRules: list(ACLBindingRuleListStub),
    ...queryMeta,
  }),
});
/** RPC that returns one ACL binding rule. */
export const ACL_GetBindingRule = method('ACL.GetBindingRule', readsShared('management', 'list'), {
  request: struct('ACLBindingRuleRequest', { ACLBindingRuleID: str, ...queryOptions }),
  reply: struct('ACLBindingRuleResponse', { ACLBindingRule: ptr(ACLBindingRule), ...queryMeta }),
});
/** RPC that creates or updates ACL binding rules. */
export const ACL_UpsertBindingRules = method('ACL.UpsertBindingRules', globalManagementWrite, {
  request: struct('ACLBindingRulesUpsertRequest', { ACLBindingRules: list(ACLBindingRule), ...writeRequest }),
  reply: struct('ACLBindingRulesUpsertResponse', { ACLBindingRules: list(ACLBindingRule), ...writeMeta }),
});
/** RPC that deletes ACL binding rules. */
export const ACL_DeleteBindingRules = method('ACL.DeleteBindingRules', globalManagementWrite, {
  request: struct('ACLBindingRulesDeleteRequest', { ACLBindingRuleIDs: list(str), ...writeRequest }),
  reply: GenericResponse,
});

const loginReply = struct('ACLLoginResponse', { ACLToken: ptr(ACLToken), ...writeMeta });
/** Exchanges a JWT from an identity provider for an ACL token. */
export const ACL_Login = method(
  'ACL.Login',
  { ...openWrites, global: 'by-auth-method' },
  {
    request: struct('ACLLoginRequest', { AuthMethodName: str, LoginToken: str, ...writeRequest }),
    reply: loginReply,
  },
);
/** Starts an OIDC login and returns the provider URL to open in the browser. */
export const ACL_OIDCAuthURL = method(
  'ACL.OIDCAuthURL',
  { ...openWrites, global: 'by-auth-method' },
  {
    request: struct('ACLOIDCAuthURLRequest', {
      AuthMethodName: str,
      RedirectURI: str,
      ClientNonce: str,
      ...writeRequest,
    }),
    reply: struct('ACLOIDCAuthURLResponse', { AuthURL: str }),
  },
);
/** Completes an OIDC login with the parameters that the provider sent to RedirectURI. */
export const ACL_OIDCCompleteAuth = method(
  'ACL.OIDCCompleteAuth',
  { ...openWrites, global: 'by-auth-method' },
  {
    request: struct('ACLOIDCCompleteAuthRequest', {
      AuthMethodName: str,
      ClientNonce: str,
      State: str,
      Code: str,
      RedirectURI: str,
      Iss: str,
      ...writeRequest,
    }),
    reply: loginReply,
  },
);
