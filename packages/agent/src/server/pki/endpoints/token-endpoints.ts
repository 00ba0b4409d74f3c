// SPDX-License-Identifier: MPL-2.0
// Pki.CreateJoinToken, Pki.ListJoinTokens, Pki.DeleteJoinToken.

import { type JoinTokenStub, Pki_CreateJoinToken, Pki_DeleteJoinToken, Pki_ListJoinTokens } from '@serai/api';
import { AppError } from '#base';
import {
  createJoinToken,
  defaultJoinTokenTtlMs,
  formatJoinToken,
  type JoinRole,
  joinSecretHash,
  maxJoinTokenTtlMs,
  rootPin,
} from '#pki';
import { apiAllowFrom, createJoinTokenRow, deleteJoinToken, type JoinTokenRow } from '#state';
import { type Args, type Endpoint, endpoint, type Reply } from '../../core/endpoint.ts';
import { queryMetaAt } from '../../core/query.ts';
import type { PkiContext } from '../context.ts';
import { checkContextGrant } from '../context-grant.ts';
import { requirePki } from './require-pki.ts';

/** Maximum number of machines that can join with one join token. */
const maxJoinTokenUses = 1_000;
/** Maximum length of a join token's node pool and node name pattern, in characters. */
const maxTextLength = 128;

/** Returns the RPC endpoints that create, list and delete join tokens. */
export function joinTokenEndpoints(context: PkiContext): readonly Endpoint[] {
  return [
    endpoint(Pki_CreateJoinToken, (args, { guard }) => create(context, args, guard.caller.id)),
    endpoint(Pki_ListJoinTokens, () => {
      const snapshot = context.store.snapshot();
      const nowMs = context.clock.nowMs();
      const Tokens = [...snapshot.list('joinTokens')]
        .filter((each) => Date.parse(each.Expires) > nowMs)
        .map(stub);
      return { Tokens, ...queryMetaAt(snapshot.tableIndex('joinTokens')) };
    }),
    endpoint(Pki_DeleteJoinToken, async ({ ID }) => {
      const { index } = await context.writes.write('delete join token', (tx) => deleteJoinToken(tx, ID));
      context.log.info('join token deleted', { token_id: ID });
      return { Index: index };
    }),
  ];
}

async function create(
  context: PkiContext,
  args: Args<typeof Pki_CreateJoinToken>,
  createdBy: string,
): Promise<Reply<typeof Pki_CreateJoinToken>> {
  const pki = requirePki(context);
  const { clock, random, writes, options } = context;
  const role = roleOf(args.Role);
  const ttlMs = args.TTL === 0 ? defaultJoinTokenTtlMs : args.TTL / 1e6;
  if (ttlMs < 1_000 || ttlMs > maxJoinTokenTtlMs) {
    throw new AppError('invalid', 'the TTL of a join token must be between 1 second and 24 hours');
  }
  const uses = args.Uses === 0 ? 1 : args.Uses;
  if (uses < 1 || uses > maxJoinTokenUses) {
    throw new AppError('invalid', `a join token must have 1 to ${maxJoinTokenUses} uses`);
  }
  if (args.NodePool.length > maxTextLength || args.NodeName.length > maxTextLength) {
    throw new AppError('invalid', `node pool and node name must have at most ${maxTextLength} characters`);
  }
  if (role === 'server' && args.NodePool !== '') {
    throw new AppError('invalid', 'a join token for servers cannot have a node pool');
  }
  const networks = apiAllowFrom(context.store.snapshot());
  const limit = `It works only from ${networks.join(', ')}, because of "serai network limit-api"`;
  const Warnings = [...checkGrant(context, { ...args, Uses: uses }), ...(networks.length > 0 ? [limit] : [])];
  const root = pki.servedRoot;
  if (!root) throw new AppError('unavailable', 'the CA of this cluster is not ready yet');
  const token = createJoinToken(role, rootPin(root.CertificatePEM), random);
  const nowMs = clock.nowMs();
  const row = {
    ID: token.id,
    Role: role,
    Region: options.region,
    NodePool: args.NodePool,
    NodeName: args.NodeName,
    Expires: new Date(nowMs + ttlMs).toISOString(),
    UsesLeft: uses,
    Created: new Date(nowMs).toISOString(),
    CreatedBy: createdBy,
    ...(args.Grant ? { Grant: args.Grant } : {}),
    ...(args.Ingress && role === 'client' && { Ingress: true }),
    Hash: joinSecretHash(token.secret),
  };
  const { index, result } = await writes.write('create join token', (tx) => createJoinTokenRow(tx, row));
  context.log.info('join token created', {
    token_id: token.id,
    role,
    uses,
    expires: row.Expires,
    created_by: createdBy,
    ...(args.Grant ? { grant: JSON.stringify(args.Grant) } : {}),
  });
  return {
    Token: formatJoinToken(token).reveal(),
    Stub: stub(result),
    ...(Warnings.length > 0 && { Warnings }),
    Index: index,
  };
}

/** Validates the fields that distinguish an invitation for a CLI context from an agent's token, and returns warnings. */
function checkGrant(context: PkiContext, args: Args<typeof Pki_CreateJoinToken>): readonly string[] {
  if ((args.Role === 'cli') !== (args.Grant !== undefined))
    throw new AppError(
      'invalid',
      'a join token has a grant if and only if it is for the role cli: see "serai context invite"',
    );
  if (!args.Grant) return [];
  if (args.Uses !== 1 || args.NodePool !== '' || args.NodeName !== '')
    throw new AppError('invalid', 'an invitation can be used only once, and has no node pool or node name');
  return checkContextGrant(context, args.Grant);
}

function roleOf(role: string): JoinRole {
  if (role === 'client' || role === 'server' || role === 'cli') return role;
  throw new AppError('invalid', `a join token is for the role client or server, not ${JSON.stringify(role)}`);
}

/** Returns a join token without its secret's hash. */
function stub({ Hash: _, ...shown }: JoinTokenRow): JoinTokenStub {
  return shown;
}
