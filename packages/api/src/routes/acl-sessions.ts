// SPDX-License-Identifier: MPL-2.0
// Routes by which a browser signs in and out.

import { UISession } from '../objects/acl-session.ts';
import { ACL_CreateSession, ACL_EndSession, ACL_ListSessions } from '../rpc/acl-session.ts';
import { list, ptr, str, struct } from '../schema.ts';
import { ACLLoginBody, OIDCCompleteAuthBody } from './acl-login.ts';
import { route, routeGroup } from './declare.ts';
import { forward, listed } from './forward.ts';
import { body, json, remove, type Security, smallBodyBytes } from './route.ts';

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

/** HTTP route declarations for web UI sessions. */
export const aclSessionRoutes = routeGroup('acl-sessions', {
  /** Answers with a cookie, whose value no script can read. */
  create: route({
    by: ACL_CreateSession,
    path: '/v1/acl/session',
    request: body(UISignInBody),
    response: json(UISession),
    security: signsIn,
  }),
  list: forward({
    by: ACL_ListSessions,
    path: '/v1/acl/sessions',
    response: json(list(UISession)),
    blocking: true,
    result: (reply) => listed(reply.Sessions),
  }),
  /** Signs this browser out. */
  leave: route({
    by: ACL_EndSession,
    methods: remove,
    path: '/v1/acl/session',
    security: { audit: 'critical' },
  }),
  end: forward({
    by: ACL_EndSession,
    methods: remove,
    path: '/v1/acl/session/:id',
    security: { audit: 'critical' },
    args: ({ params }) => ({ ID: params.id }),
  }),
});
