// SPDX-License-Identifier: MPL-2.0
// ACL.* RPCs for web UI sessions. Not in Nomad.

import { UISession } from '../objects/acl-session.ts';
import { readsShared, writes } from '../permissions/access.ts';
import { list, ptr, str, struct } from '../schema.ts';
import { GenericRequest, GenericResponse, method, queryMeta, writeMeta, writeRequest } from './method.ts';

/**
 * Creates a web UI session for the caller's token. Secret is returned only this once, to the agent that sets the
 * cookie.
 */
export const ACL_CreateSession = method('ACL.CreateSession', writes('none', 'none'), {
  request: struct('ACLSessionCreateRequest', { Address: str, Browser: str, ...writeRequest }),
  reply: struct('ACLSessionCreateResponse', { Secret: str, Session: ptr(UISession), ...writeMeta }),
});
/** Lists the web UI sessions of the caller's token, or all of them for a management token. */
export const ACL_ListSessions = method('ACL.ListSessions', readsShared('none', 'list'), {
  request: GenericRequest,
  reply: struct('ACLSessionListResponse', { Sessions: list(UISession), ...queryMeta }),
});
/** Ends a web UI session. An ID of '' means the caller's own. */
export const ACL_EndSession = method('ACL.EndSession', writes('none', 'none'), {
  request: struct('ACLSessionEndRequest', { ID: str, ...writeRequest }),
  reply: GenericResponse,
});
