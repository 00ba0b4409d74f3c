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
import { route, routeGroup } from './declare.ts';
import { forward, found, listed } from './forward.ts';
import { flag } from './query.ts';
import { body, json, remove, type Security, smallBodyBytes } from './route.ts';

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

const manages: Security = {
  callers: 'user',
  bodyLimitBytes: smallBodyBytes,
  rate: 'write',
  audit: 'critical',
};
/** Security settings for login routes, whose callers have no token yet. */
const logsIn: Security = { ...manages, callers: 'anyone', rate: 'expensive' };

/** HTTP route declarations for managing ACL auth methods. */
export const aclAuthMethodRoutes = routeGroup('acl-auth-methods', {
  list: forward({
    by: ACL_ListAuthMethods,
    path: '/v1/acl/auth-methods',
    response: json(list(ACLAuthMethodStub)),
    blocking: true,
    security: { callers: 'anyone', audit: 'read' },
    result: (reply) => listed(reply.AuthMethods),
  }),
  create: route({
    by: ACL_UpsertAuthMethods,
    path: '/v1/acl/auth-method',
    request: body(ACLAuthMethod),
    response: json(ACLAuthMethodResponse),
    security: { audit: 'critical' },
  }),
  get: route({
    by: ACL_GetAuthMethod,
    path: '/v1/acl/auth-method/:name',
    response: json(ACLAuthMethodResponse),
    blocking: true,
  }),
  put: route({
    by: ACL_UpsertAuthMethods,
    path: '/v1/acl/auth-method/:name',
    request: body(ACLAuthMethod),
    response: json(ACLAuthMethodResponse),
    security: { audit: 'critical' },
  }),
  delete: forward({
    by: ACL_DeleteAuthMethods,
    methods: remove,
    path: '/v1/acl/auth-method/:name',
    query: { cascade: flag },
    security: { audit: 'critical' },
    args: ({ params, query }) => ({ Names: [params.name], Cascade: query.cascade }),
  }),
});

/** HTTP route declarations for managing ACL binding rules. */
export const aclBindingRuleRoutes = routeGroup('acl-binding-rules', {
  list: forward({
    by: ACL_ListBindingRules,
    path: '/v1/acl/binding-rules',
    response: json(list(ACLBindingRuleListStub)),
    blocking: true,
    result: (reply) => listed(reply.ACLBindingRules),
  }),
  create: route({
    by: ACL_UpsertBindingRules,
    path: '/v1/acl/binding-rule',
    request: body(ACLBindingRule),
    response: json(ACLBindingRule),
    security: { audit: 'critical' },
  }),
  get: forward({
    by: ACL_GetBindingRule,
    path: '/v1/acl/binding-rule/:id',
    response: json(ACLBindingRule),
    blocking: true,
    args: ({ params }) => ({ ACLBindingRuleID: params.id }),
    result: (reply) => found(reply.ACLBindingRule, 'ACL binding rule not found'),
  }),
  put: route({
    by: ACL_UpsertBindingRules,
    path: '/v1/acl/binding-rule/:id',
    request: body(ACLBindingRule),
    response: json(ACLBindingRule),
    security: { audit: 'critical' },
  }),
  delete: forward({
    by: ACL_DeleteBindingRules,
    methods: remove,
    path: '/v1/acl/binding-rule/:id',
    security: { audit: 'critical' },
    args: ({ params }) => ({ ACLBindingRuleIDs: [params.id] }),
  }),
});

/** HTTP route declarations for JWT and OIDC login. */
export const loginRoutes = routeGroup('login', {
  jwt: route({
    by: ACL_Login,
    path: '/v1/acl/login',
    request: body(ACLLoginBody),
    response: json(ACLTokenResponse),
    security: logsIn,
  }),
  oidcAuthUrl: forward({
    by: ACL_OIDCAuthURL,
    path: '/v1/acl/oidc/auth-url',
    request: body(OIDCAuthURLBody),
    response: json(OIDCAuthURLResponse),
    security: logsIn,
    args: ({ body }) => body,
  }),
  oidcCompleteAuth: route({
    by: ACL_OIDCCompleteAuth,
    path: '/v1/acl/oidc/complete-auth',
    request: body(OIDCCompleteAuthBody),
    response: json(ACLTokenResponse),
    security: logsIn,
  }),
});
