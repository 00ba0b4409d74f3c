// SPDX-License-Identifier: MPL-2.0
// Routes for auth methods, binding rules and logins.

import {
  ACLAuthMethod,
  ACLAuthMethodResponse,
  ACLAuthMethodStub,
  ACLBindingRule,
  ACLBindingRuleListStub,
  ACLTokenResponse,
} from '../objects/acl.ts';
import {
  ACL_DeleteAuthMethods,
  ACL_DeleteBindingRules,
  ACL_GetAuthMethod,
  ACL_GetBindingRule,
  ACL_ListAuthMethods,
  ACL_ListBindingRules,
  ACL_Login,
  ACL_OIDCAuthURL,
  ACL_OIDCCompleteAuth,
  ACL_UpsertAuthMethods,
  ACL_UpsertBindingRules,
} from '../rpc/acl-login.ts';
import { list, str, struct } from '../schema.ts';
import {
  body,
  emptyResponse,
  json,
  noBody,
  read,
  remove,
  route,
  type Security,
  smallBodyBytes,
  write,
} from './route.ts';

/** Request body that exchanges a JWT for an ACL token. */
export const ACLLoginBody = struct('', { AuthMethodName: str, LoginToken: str });
/** Request body that starts an OIDC login. */
export const OIDCAuthURLBody = struct('', { AuthMethodName: str, RedirectURI: str, ClientNonce: str });
/** The response that starts an OIDC login, with the identity provider URL to open in the browser. */
export const OIDCAuthURLResponse = struct('ACLOIDCAuthURLResponse', { AuthURL: str });
/** Request body that completes an OIDC login with the provider's authorization code. */
export const OIDCCompleteAuthBody = struct('', {
  AuthMethodName: str,
  ClientNonce: str,
  State: str,
  Code: str,
  RedirectURI: str,
  Iss: str,
});

const reads: Security = {
  callers: 'user',
  bodyLimitBytes: 0,
  rate: 'read',
  audit: 'read',
};
const manages: Security = {
  callers: 'user',
  bodyLimitBytes: smallBodyBytes,
  rate: 'write',
  audit: 'critical',
};
/** Security settings for login routes, whose callers have no token yet. */
const logsIn: Security = { ...manages, callers: 'anyone', rate: 'expensive' };
const reading = {
  methods: read,
  query: {},
  request: noBody,
  blocking: true,
  paginated: false,
  security: reads,
} as const;
const changing = {
  methods: write,
  query: {},
  blocking: false,
  paginated: false,
  security: manages,
} as const;
const deleting = {
  ...changing,
  methods: remove,
  request: noBody,
  response: emptyResponse,
  security: { ...manages, bodyLimitBytes: 0 },
} as const;

/** HTTP route declarations for managing ACL auth methods. */
export const aclAuthMethodRoutes = {
  list: route({
    ...reading,
    name: 'acl-auth-methods.list',
    by: ACL_ListAuthMethods,
    path: '/v1/acl/auth-methods',
    response: json(list(ACLAuthMethodStub)),
    security: { ...reads, callers: 'anyone' },
  }),
  create: route({
    ...changing,
    name: 'acl-auth-methods.create',
    by: ACL_UpsertAuthMethods,
    path: '/v1/acl/auth-method',
    request: body(ACLAuthMethod),
    response: json(ACLAuthMethodResponse),
  }),
  get: route({
    ...reading,
    name: 'acl-auth-methods.get',
    by: ACL_GetAuthMethod,
    path: '/v1/acl/auth-method/:name',
    response: json(ACLAuthMethodResponse),
  }),
  put: route({
    ...changing,
    name: 'acl-auth-methods.put',
    by: ACL_UpsertAuthMethods,
    path: '/v1/acl/auth-method/:name',
    request: body(ACLAuthMethod),
    response: json(ACLAuthMethodResponse),
  }),
  delete: route({
    ...deleting,
    name: 'acl-auth-methods.delete',
    by: ACL_DeleteAuthMethods,
    path: '/v1/acl/auth-method/:name',
  }),
} as const;

/** HTTP route declarations for managing ACL binding rules. */
export const aclBindingRuleRoutes = {
  list: route({
    ...reading,
    name: 'acl-binding-rules.list',
    by: ACL_ListBindingRules,
    path: '/v1/acl/binding-rules',
    response: json(list(ACLBindingRuleListStub)),
  }),
  create: route({
    ...changing,
    name: 'acl-binding-rules.create',
    by: ACL_UpsertBindingRules,
    path: '/v1/acl/binding-rule',
    request: body(ACLBindingRule),
    response: json(ACLBindingRule),
  }),
  get: route({
    ...reading,
    name: 'acl-binding-rules.get',
    by: ACL_GetBindingRule,
    path: '/v1/acl/binding-rule/:id',
    response: json(ACLBindingRule),
  }),
  put: route({
    ...changing,
    name: 'acl-binding-rules.put',
    by: ACL_UpsertBindingRules,
    path: '/v1/acl/binding-rule/:id',
    request: body(ACLBindingRule),
    response: json(ACLBindingRule),
  }),
  delete: route({
    ...deleting,
    name: 'acl-binding-rules.delete',
    by: ACL_DeleteBindingRules,
    path: '/v1/acl/binding-rule/:id',
  }),
} as const;

/** HTTP route declarations for JWT and OIDC login. */
export const loginRoutes = {
  jwt: route({
    ...changing,
    name: 'login.jwt',
    by: ACL_Login,
    path: '/v1/acl/login',
    request: body(ACLLoginBody),
    response: json(ACLTokenResponse),
    security: logsIn,
  }),
  oidcAuthUrl: route({
    ...changing,
    name: 'login.oidc-auth-url',
    by: ACL_OIDCAuthURL,
    path: '/v1/acl/oidc/auth-url',
    request: body(OIDCAuthURLBody),
    response: json(OIDCAuthURLResponse),
    security: logsIn,
  }),
  oidcCompleteAuth: route({
    ...changing,
    name: 'login.oidc-complete-auth',
    by: ACL_OIDCCompleteAuth,
    path: '/v1/acl/oidc/complete-auth',
    request: body(OIDCCompleteAuthBody),
    response: json(ACLTokenResponse),
    security: logsIn,
  }),
} as const;
