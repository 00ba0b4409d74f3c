// SPDX-License-Identifier: MPL-2.0
// ACL.ListTokens, ACL.GetToken, ACL.ResolveToken, ACL.UpsertTokens, ACL.DeleteTokens.

import {
  ACL_DeleteTokens,
  ACL_GetToken,
  ACL_ListTokens,
  ACL_ResolveToken,
  ACL_UpsertTokens,
  ACLTokenListStub,
  isSessionSecret,
} from '@serai/api';
import { accessorToken, paginate } from '#model';
import {
  type AclTokenRow,
  aclPolicy,
  aclToken,
  aclTokenForSecret,
  deleteAclTokens,
  deleteReferenced,
  isTokenExpired,
  type StateReader,
  secretHash,
  upsertAclTokens,
  withoutTokenSecrets,
  withSecretsOf,
} from '#state';
import { findSession } from '../authz/session-secret.ts';
import { cascadeOf } from '../core/cascade.ts';
import type { Endpoint } from '../core/endpoint.ts';
import { query } from '../core/query.ts';
import { aclEndpoint, requireAclObjects } from './acl-endpoint.ts';
import { callerGrants } from './caller-grants.ts';
import type { AclContext } from './context.ts';
import { offBoardPerson } from './off-boarding.ts';
import { rawExecWarnings } from './raw-exec.ts';
import { admitToken, currentRoles, readableTokenSecret, secretForCreator, toApiToken } from './token.ts';

/** Returns the risks of a token's policies, including those of its roles. */
const tokenWarnings = (state: StateReader, policies: readonly string[]): string[] => [
  ...[...new Set(policies)]
    .filter((name) => !aclPolicy(state, name))
    .map(
      (name) => `Policy ${JSON.stringify(name)} does not exist, so it grants nothing until it is created.`,
    ),
  ...rawExecWarnings(state, 'This token', policies),
];

/** Returns the RPC endpoints that read and write ACL tokens. */
export function aclTokenEndpoints(context: AclContext): readonly Endpoint[] {
  return [
    listEndpoint(context),
    ...readEndpoints(context),
    aclEndpoint(context, ACL_UpsertTokens, async (args, { guard }) => {
      const tokens = requireAclObjects(args.Tokens, 'token');
      const readBackBy = args.ReadsSecrets ? args.AuthToken : undefined;
      const snapshot = context.store.snapshot();
      const admitted = tokens.map((token, at) =>
        admitToken(token, { at, state: snapshot, readBackBy, issuer: guard.caller.id }, context),
      );
      const { index, result } = await context.writes.write('upsert ACL tokens', (tx) =>
        upsertAclTokens(
          tx,
          admitted.map(({ row }) => withSecretsOf(aclToken(tx, row.AccessorID) ?? row, row)),
        ),
      );
      // The response includes the secrets of new tokens.
      const Tokens = result.map((row, i) => toApiToken(row, admitted[i]?.secret));
      const Warnings = Tokens.flatMap(({ AccessorID }) =>
        tokenWarnings(context.store.snapshot(), context.authorizer.byAccessor(AccessorID)?.policies ?? []),
      );
      return { Tokens, Index: index, ...(Warnings.length > 0 && { Warnings }) };
    }),
    aclEndpoint(context, ACL_DeleteTokens, async (args, { guard, signal }) => {
      const { User: user } = args;
      const ids = user ? [] : requireAclObjects(args.AccessorIDs, 'token');
      const cascade = cascadeOf(context, args, guard);
      if (user && cascade)
        return {
          Index: await offBoardPerson(
            context,
            { name: user, hadFullAccess: args.FullAccess },
            { cascade, by: guard.caller, signal },
          ),
        };
      const { index } = await context.writes.write('delete ACL tokens', (tx) =>
        user ? deleteReferenced(tx, { kind: 'user', name: user }) : deleteAclTokens(tx, ids, cascade),
      );
      return { Index: index };
    }),
  ];
}

function listEndpoint(context: AclContext): Endpoint {
  return aclEndpoint(context, ACL_ListTokens, (args, rpc) =>
    query(context, { args, rpc }, (snapshot, watch) => {
      watch.table('aclTokens');
      const page = paginate<ACLTokenListStub>(stubs(snapshot, args), {
        perPage: args.PerPage,
        nextToken: args.NextToken,
        filter: args.Filter,
        schema: ACLTokenListStub,
        reverse: args.Reverse,
        tokenizer: accessorToken,
      });
      const value = { Tokens: page.items, NextToken: page.nextToken };
      return { index: snapshot.tableIndex('aclTokens'), value };
    }),
  );
}

function* stubs(
  state: StateReader,
  args: { readonly Prefix: string; readonly GlobalOnly: boolean },
): Generator<ACLTokenListStub> {
  for (const row of state.list('aclTokens', { prefix: args.Prefix })) {
    if (!args.GlobalOnly || row.Global) yield stub(state, row);
  }
}

function stub(state: StateReader, row: AclTokenRow): ACLTokenListStub {
  const {
    ExpirationTTL: _ttl,
    Issuers: _issuers,
    Login: _login,
    ServerID: _server,
    ...shown
  } = withoutTokenSecrets(row);
  return { ...shown, Roles: currentRoles(state, row) };
}

function readEndpoints(context: AclContext): readonly Endpoint[] {
  return [
    aclEndpoint(context, ACL_GetToken, (args, rpc) =>
      query(context, { args, rpc }, (snapshot, watch) => {
        watch.row('aclTokens', args.AccessorID).table('aclRoles');
        const caller = callerGrants(snapshot, rpc);
        const own = caller.token?.AccessorID === args.AccessorID;
        if (!own) rpc.guard.demand({ on: 'management' });
        const row = aclToken(snapshot, args.AccessorID);
        const stored = (of: AclTokenRow): string =>
          readableTokenSecret(of, context) || (args.ReadsSecrets ? secretForCreator(of, args.AuthToken) : '');
        const secret = own ? shownSecret(args.AuthToken) : row && stored(row);
        const Token = row ? toApiToken({ ...row, Roles: currentRoles(snapshot, row) }, secret) : null;
        return { index: row?.ModifyIndex ?? snapshot.tableIndex('aclTokens'), value: { Token } };
      }),
    ),
    aclEndpoint(context, ACL_ResolveToken, (args, rpc) =>
      query(context, { args, rpc }, (snapshot, watch) => {
        watch.table('aclTokens', 'aclRoles', 'aclSessions');
        const found = tokenOf(snapshot, args.SecretID);
        const row = found && !isTokenExpired(found, context.clock.nowMs()) ? found : undefined;
        const Token = row
          ? toApiToken({ ...row, Roles: currentRoles(snapshot, row) }, shownSecret(args.SecretID))
          : null;
        return { index: snapshot.tableIndex('aclTokens', 'aclRoles'), value: { Token } };
      }),
    ),
  ];
}

/** Hides a web UI session secret, which only its cookie may contain. */
const shownSecret = (secret: string): string => (isSessionSecret(secret) ? '' : secret);

/** Finds the token for a token or session secret. A session's token carries the session's expiration time. */
function tokenOf(state: StateReader, secret: string): AclTokenRow | undefined {
  const session = findSession(state, secret);
  if (!session) return aclTokenForSecret(state, secretHash(secret));
  const token = aclToken(state, session.AccessorID);
  return token && { ...token, ExpirationTime: session.Expires };
}
