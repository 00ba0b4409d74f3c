// SPDX-License-Identifier: MPL-2.0
// Session.*

import { type CatalogSession, parseDuration, Session_Apply, Session_List, Session_Renew } from '@serai/api';
import { rejected500 } from '#base';
import { allows } from '#consul';
import { catalogNodeKey, createSession, endSession } from '#state';
import { type Endpoint, endpoint } from '../core/endpoint.ts';
import { query } from '../core/query.ts';
import type { CatalogContext } from './context.ts';
import { visible } from './permissions.ts';
import { requireSessionWrite, sessionAccess, withOwner } from './session-access.ts';

/** Minimum TTL in milliseconds of a Consul session. Shorter ones are rejected. */
export const minSessionTtlMs = 10_000;
/** Maximum TTL in milliseconds of a Consul session. Longer ones are rejected. */
export const maxSessionTtlMs = 24 * 3_600_000;

/** Returns the endpoints that create, renew, destroy and list Consul sessions. */
export function sessionEndpoints(context: CatalogContext): readonly Endpoint[] {
  return [
    endpoint(Session_Apply, async (args) => {
      const caller = context.catalogTokenResolver.permissions(args.AuthToken);
      const session = withOwner(caller, args.Session);
      const nowMs = context.clock.nowMs();
      if (args.Op === 'destroy') {
        if (session.ID === '') throw rejected500('Must provide ID');
        const known = context.store.snapshot().get('catalogSessions', session.ID);
        if (known) requireSessionWrite(caller, known);
        const { index } = await context.writes.write('end session', (tx) =>
          endSession(tx, session.ID, nowMs),
        );
        return { ID: session.ID, Index: index };
      }
      checkSession(session);
      requireSessionWrite(caller, session);
      const ID = context.random.uuid();
      const { index } = await context.writes.write('session', (tx) => createSession(tx, { ...session, ID }));
      return { ID, Index: index };
    }),
    endpoint(Session_Renew, (args) => {
      const state = context.store.snapshot();
      const session = state.get('catalogSessions', args.SessionID);
      if (!session) return { Session: null, Index: state.index };
      requireSessionWrite(context.catalogTokenResolver.permissions(args.AuthToken), session);
      context.sessions.renew(session);
      return { Session: session, Index: session.ModifyIndex };
    }),
    reads(context),
  ];
}

function checkSession({ Node: node, Behavior: behavior, TTL, LockDelay: delay }: CatalogSession): void {
  if (node === '') throw rejected500('Must provide Node');
  if (behavior !== 'release' && behavior !== 'delete')
    throw rejected500(`Invalid Behavior setting '${behavior}'`);
  if (delay < 0) throw rejected500('Invalid LockDelay: it must not be negative');
  if (TTL === '') return;
  const ttl = parseDuration(TTL);
  if (ttl === undefined) throw rejected500(`Session TTL '${TTL}' invalid: time: invalid duration ${TTL}`);
  if (ttl !== 0 && (ttl / 1e6 < minSessionTtlMs || ttl / 1e6 > maxSessionTtlMs))
    throw rejected500(`Invalid Session TTL '${ttl}', must be between [10s=24h0m0s]`);
}

function reads(context: CatalogContext): Endpoint {
  return endpoint(Session_List, (args, rpc) => {
    const caller = context.catalogTokenResolver.permissions(args.AuthToken);
    return query(context, { args, rpc }, (snapshot, watch) => {
      const node = catalogNodeKey(args.Node);
      if (args.SessionID !== '') watch.row('catalogSessions', args.SessionID);
      else if (args.Node !== '') watch.index('catalogSessions', 'node', node);
      else watch.table('catalogSessions');
      const one = args.SessionID === '' ? undefined : snapshot.get('catalogSessions', args.SessionID);
      const found =
        args.SessionID !== ''
          ? one
            ? [one]
            : []
          : args.Node !== ''
            ? snapshot.byIndex('catalogSessions', 'node', node)
            : [...snapshot.list('catalogSessions')];
      const Sessions = visible(found, (each) => allows(sessionAccess(caller, each), 'read'));
      return { index: snapshot.tableIndex('catalogSessions'), value: { Sessions } };
    });
  });
}
