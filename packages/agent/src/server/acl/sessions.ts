// SPDX-License-Identifier: MPL-2.0
// Web UI sessions. A browser holds a cookie instead of an ACL token and has that token's permissions. A session ends
// when its token does, when it expires, or when it is revoked.

import {
  ACL_CreateSession,
  ACL_EndSession,
  ACL_ListSessions,
  isSessionSecret,
  sessionSecret,
  type UISession,
} from '@serai/api';
import { AppError } from '#base';
import {
  aclToken,
  endBrowserSession,
  putBrowserSession,
  type SessionRow,
  type StateReader,
  secretHash,
} from '#state';
import { sealWithSecret } from '../authz/sealed-secret.ts';
import { findSession } from '../authz/session-secret.ts';
import type { CoreContext } from '../core/context.ts';
import type { Endpoint } from '../core/endpoint.ts';
import { query } from '../core/query.ts';
import { aclEndpoint } from './acl-endpoint.ts';
import { callerGrants, permissionDeniedError } from './caller-grants.ts';

/** Maximum lifetime of a web UI session, in milliseconds. */
const sessionTtlMs = 12 * 3_600_000;
const secretBytes = 32;
/** Maximum stored length of a session's user agent and address, in characters. */
const maxBrowser = 200;

/** Returns the RPC endpoints that create, list and end web UI sessions. */
export function sessionEndpoints(context: CoreContext): readonly Endpoint[] {
  const { clock, random, store, writes: loop } = context;
  return [
    aclEndpoint(context, ACL_CreateSession, async (args, rpc) => {
      const { token } = callerGrants(store.snapshot(), rpc);
      // A session can't create another one, which would extend its lifetime.
      if (!token || isSessionSecret(args.AuthToken)) throw permissionDeniedError();
      const nowMs = clock.nowMs();
      const tokenEndsMs = rpc.guard.caller.expiresMs ?? Infinity;
      const Secret = sessionSecret(Buffer.from(random.bytes(secretBytes)).toString('base64url'));
      const row = {
        ID: random.uuid(),
        SecretHash: secretHash(Secret),
        AccessorID: token.AccessorID,
        SealedSecret: sealWithSecret(args.AuthToken, Secret, context),
        TokenHash: secretHash(args.AuthToken),
        Created: new Date(nowMs).toISOString(),
        Expires: new Date(Math.min(nowMs + sessionTtlMs, tokenEndsMs)).toISOString(),
        Address: args.Address.slice(0, maxBrowser),
        Browser: args.Browser.slice(0, maxBrowser),
      };
      const { index, result } = await loop.write('begin session', (tx) => putBrowserSession(tx, row));
      return { Secret, Session: toApiSession(store.snapshot(), result, Secret), Index: index };
    }),
    aclEndpoint(context, ACL_ListSessions, (args, rpc) =>
      query(context, { args, rpc }, (state, watch) => {
        watch.table('aclSessions', 'aclTokens');
        const { management, token } = callerGrants(state, rpc);
        const rows = management
          ? [...state.list('aclSessions')]
          : token
            ? state.byIndex('aclSessions', 'token', token.AccessorID)
            : [];
        const Sessions = rows
          .filter(({ Expires }) => Date.parse(Expires) > clock.nowMs())
          .map((row) => toApiSession(state, row, args.AuthToken))
          .sort((a, b) => (a.Created < b.Created ? 1 : -1));
        return { index: state.tableIndex('aclSessions', 'aclTokens'), value: { Sessions } };
      }),
    ),
    aclEndpoint(context, ACL_EndSession, async (args, rpc) => {
      const state = store.snapshot();
      const row = args.ID === '' ? findSession(state, args.AuthToken) : byId(state, args.ID);
      const { management, token } = callerGrants(state, rpc);
      if (!management && (!token || (row && row.AccessorID !== token.AccessorID)))
        throw permissionDeniedError();
      if (!row) throw new AppError('not-found', 'session not found');
      const { index } = await loop.write('end session', (tx) => endBrowserSession(tx, row.SecretHash));
      return { Index: index };
    }),
  ];
}

function byId(state: StateReader, id: string): SessionRow | undefined {
  for (const row of state.list('aclSessions')) if (row.ID === id) return row;
  return undefined;
}

function toApiSession(state: StateReader, row: SessionRow, secret: string): UISession {
  const { ID, AccessorID, Created, Expires, Address, Browser } = row;
  return {
    ID,
    AccessorID,
    TokenName: aclToken(state, AccessorID)?.Name ?? '',
    Created,
    Expires,
    Address,
    Browser,
    Current: row === findSession(state, secret),
  };
}
