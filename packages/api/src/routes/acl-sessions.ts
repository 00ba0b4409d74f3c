// SPDX-License-Identifier: MPL-2.0
// Routes by which a browser signs in and out.

import { UISession } from '../objects/acl-session.ts';
import { ACL_CreateSession, ACL_EndSession, ACL_ListSessions } from '../rpc/acl-session.ts';
import { list, ptr, str, struct } from '../schema.ts';
import { ACLLoginBody, OIDCCompleteAuthBody } from './acl-login.ts';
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

/** Body of a web UI sign-in, with one credential: an ACL token, a one-time token, or a JWT or OIDC login. */
export const UISignInBody = struct('', {
  SecretID: str,
  OneTimeSecretID: str,
  JWT: ptr(ACLLoginBody),
  OIDC: ptr(OIDCCompleteAuthBody),
  /** The path prefix under which a proxy serves the agent, without a trailing slash. Empty if there is none. */
  Root: str,
});

/** Security settings for sign-in routes, whose callers are not authenticated yet. */
const signsIn: Security = {
  callers: 'anyone',
  bodyLimitBytes: smallBodyBytes,
  rate: 'expensive',
  audit: 'critical',
};
const own: Security = { callers: 'user', bodyLimitBytes: 0, rate: 'write', audit: 'critical' };

/** HTTP route declarations for web UI sessions. */
export const aclSessionRoutes = {
  /** Answers with a cookie, whose value no script can read. */
  create: route({
    name: 'acl-sessions.create',
    by: ACL_CreateSession,
    methods: write,
    path: '/v1/acl/session',
    query: {},
    request: body(UISignInBody),
    response: json(UISession),
    blocking: false,
    paginated: false,
    security: signsIn,
  }),
  list: route({
    name: 'acl-sessions.list',
    by: ACL_ListSessions,
    methods: read,
    path: '/v1/acl/sessions',
    query: {},
    request: noBody,
    response: json(list(UISession)),
    blocking: true,
    paginated: false,
    security: { ...own, rate: 'read', audit: 'read' },
  }),
  /** Signs this browser out. */
  leave: route({
    name: 'acl-sessions.leave',
    by: ACL_EndSession,
    methods: remove,
    path: '/v1/acl/session',
    query: {},
    request: noBody,
    response: emptyResponse,
    blocking: false,
    paginated: false,
    security: own,
  }),
  end: route({
    name: 'acl-sessions.end',
    by: ACL_EndSession,
    methods: remove,
    path: '/v1/acl/session/:id',
    query: {},
    request: noBody,
    response: emptyResponse,
    blocking: false,
    paginated: false,
    security: own,
  }),
} as const;
