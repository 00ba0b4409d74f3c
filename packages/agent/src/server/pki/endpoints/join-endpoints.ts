// SPDX-License-Identifier: MPL-2.0
// Join.*: the methods that a machine without a certificate may call, on the join channel only. Every invalid token gets the
// same error, and the log has the reason.

import { Join_Claim, Join_Rejoin, zeroTime } from '@serai/api';
import { AppError, matchesGlob, Secret } from '#base';
import { joinSecretHash, joinSecretMatches, requestedKey, spkiId, verifyKeyProof } from '#pki';
import type { RpcContext } from '#rpc';
import {
  type CertSubjectRow,
  findCertSubject,
  type JoinTokenRow,
  revokedError,
  type StateReader,
  useJoinToken,
} from '#state';
import { serverAddresses } from '../../cluster/self.ts';
import { type Args, type Endpoint, endpoint, type Reply } from '../../core/endpoint.ts';
import type { PkiContext } from '../context.ts';
import { requirePki } from './require-pki.ts';

/** A node id, or a server id. */
const idPattern = /^[0-9a-f]{8}-([0-9a-f]{4}-){3}[0-9a-f]{12}$/;
const namePattern = /^[\x21-\x7e]{1,128}$/;
const poolPattern = /^[A-Za-z0-9_-]{0,128}$/;

/** Returns the RPC endpoints with which a machine gets a certificate by join token or by proving its key. */
export function joinEndpoints(context: PkiContext): readonly Endpoint[] {
  return [
    endpoint(Join_Claim, (args, rpc) => limited(context, rpc, () => claim(context, args, rpc))),
    endpoint(Join_Rejoin, (args, rpc) => limited(context, rpc, () => rejoin(context, args, rpc))),
  ];
}

/** Rate-limits failed attempts by source address. */
async function limited<T>(context: PkiContext, rpc: RpcContext, work: () => Promise<T>): Promise<T> {
  if (!rpc.binding) throw new AppError('denied', 'this method is only available on the join channel');
  if (!context.joins.attempt(rpc.remoteAddress)) {
    context.metrics.incr('nomad.pki.join_refused');
    context.log.warn('join refused', { remote: rpc.remoteAddress, reason: 'too many attempts' });
    throw new AppError('limit', 'too many attempts to join from this address: wait a minute');
  }
  try {
    const result = await work();
    context.joins.succeeded(rpc.remoteAddress);
    return result;
  } catch (error) {
    context.metrics.incr('nomad.pki.join_refused');
    throw error;
  }
}

async function claim(
  context: PkiContext,
  args: Args<typeof Join_Claim>,
  rpc: RpcContext,
): Promise<Reply<typeof Join_Claim>> {
  const pki = requirePki(context);
  const { clock, store, options } = context;
  const state = store.snapshot();
  const token = state.get('joinTokens', args.TokenID);
  const wrong = tokenProblem(token, new Secret(args.Secret), clock.nowMs());
  if (!token || wrong !== undefined) throw denyJoin(context, { args, rpc, reason: wrong ?? 'unknown token' });
  const { Role: role } = token;
  if (role !== 'client' && role !== 'server')
    throw new AppError('internal', 'the join token has an unknown role');
  const unfit = checkJoiner(token, args);
  if (unfit) {
    logDeniedJoin(context, { args, rpc, reason: unfit.message });
    throw unfit;
  }
  const publicKey = await requestedKey(args.RequestPEM);
  const taken = checkIdentity(state, { role, holder: args.Holder, keyId: spkiId(publicKey) });
  if (taken) {
    logDeniedJoin(context, { args, rpc, reason: taken.message });
    throw taken;
  }
  const nowMs = clock.nowMs();
  const { issued, index } = await pki.issuer.issue({
    role,
    holder: args.Holder,
    publicKey,
    names: { dnsNames: args.DNSNames ?? [], ipAddresses: args.IPAddresses ?? [] },
    remoteAddress: rpc.remoteAddress,
    node: { name: args.NodeName, pool: token.NodePool === '' ? args.NodePool : token.NodePool },
    before: (tx) => {
      if (!useJoinToken(tx, token.ID, nowMs)) throw badToken();
      const meanwhile = checkIdentity(tx, { role, holder: args.Holder, keyId: spkiId(publicKey) });
      if (meanwhile) throw meanwhile;
    },
  });
  context.metrics.incr('nomad.pki.joined', 1, { role });
  context.log.info('join token used', {
    token_id: token.ID,
    role,
    holder: args.Holder,
    node_name: args.NodeName,
    remote: rpc.remoteAddress,
    serial: issued.Serial,
    uses_left: token.UsesLeft - 1,
  });
  return { Issued: issued, Region: options.region, Servers: serverAddresses(context), Index: index };
}

/** Returns why a token is invalid. The secret is always compared, so timing doesn't reveal whether the token exists. */
function tokenProblem(token: JoinTokenRow | undefined, secret: Secret, nowMs: number): string | undefined {
  const right = joinSecretMatches(secret, token?.Hash ?? joinSecretHash(new Secret('')));
  if (!token) return 'unknown token';
  if (!right) return 'wrong secret';
  if (Date.parse(token.Expires) <= nowMs) return 'expired token';
  return token.UsesLeft <= 0 ? 'token used up' : undefined;
}

function checkJoiner(token: JoinTokenRow, args: Args<typeof Join_Claim>): AppError | undefined {
  if (!idPattern.test(args.Holder))
    return new AppError('invalid', 'the ID of the joining agent is not a UUID');
  if (!namePattern.test(args.NodeName)) {
    return new AppError(
      'invalid',
      'the name of the joining agent must have 1 to 128 printable characters without spaces',
    );
  }
  if (!poolPattern.test(args.NodePool)) return new AppError('invalid', 'the node pool name is invalid');
  if (token.NodeName !== '' && !matchesGlob(token.NodeName, args.NodeName)) {
    return new AppError(
      'denied',
      `the join token is for nodes named ${token.NodeName}, not ${args.NodeName}`,
    );
  }
  if (token.NodePool !== '' && args.NodePool !== '' && args.NodePool !== token.NodePool) {
    return new AppError(
      'denied',
      `the join token is for the node pool ${token.NodePool}, not ${args.NodePool}`,
    );
  }
  return undefined;
}

/** Checks that the ID is not revoked or bound to a different key. */
function checkIdentity(
  state: StateReader,
  joiner: { readonly role: string; readonly holder: string; readonly keyId: string },
): AppError | undefined {
  const known = findCertSubject(state, joiner.role, joiner.holder);
  if (!known) return undefined;
  if (known.Revoked !== zeroTime) return revokedError(joiner.role, joiner.holder);
  if (known.KeyID === '' || known.KeyID === joiner.keyId) return undefined;
  return new AppError(
    'conflict',
    `${joiner.role} ${joiner.holder} has joined before with another key; revoke its certificate ("serai cert revoke ${known.Serial}"), or remove the data directory of this machine so that it joins as a new one`,
  );
}

async function rejoin(
  context: PkiContext,
  args: Args<typeof Join_Rejoin>,
  rpc: RpcContext,
): Promise<Reply<typeof Join_Rejoin>> {
  const pki = requirePki(context);
  const { Role: role, Holder: holder } = args;
  const state = context.store.snapshot();
  const known = findCertSubject(state, role, holder);
  if (known && known.Revoked !== zeroTime) {
    logRejoin(context, { args, rpc, reason: 'revoked' });
    throw revokedError(role, holder);
  }
  const publicKey = await requestedKey(args.RequestPEM);
  const binding = rpc.binding?.();
  const proven =
    known !== undefined &&
    known.KeyID === spkiId(publicKey) &&
    binding !== undefined &&
    verifyKeyProof(publicKey, { holder, binding, proof: args.Proof });
  if (!proven || !mayRejoin(known)) {
    logRejoin(context, { args, rpc, reason: known ? 'invalid proof' : 'unknown holder' });
    throw new AppError(
      'denied',
      'this machine could not prove that it was a member: join again with a token ("serai join-token create")',
    );
  }
  const { issued, index } = await pki.issuer.issue({
    role: known.Role === 'server' ? 'server' : 'client',
    holder,
    publicKey,
    names: { dnsNames: args.DNSNames ?? [], ipAddresses: args.IPAddresses ?? [] },
    remoteAddress: rpc.remoteAddress,
  });
  context.metrics.incr('nomad.pki.rejoined', 1, { role });
  context.log.info('machine rejoined', {
    holder: `${role}/${holder}`,
    remote: rpc.remoteAddress,
    serial: issued.Serial,
  });
  return { Issued: issued, Servers: serverAddresses(context), Index: index };
}

const mayRejoin = ({ Role }: CertSubjectRow): boolean => Role === 'server' || Role === 'client';

function logRejoin(
  context: PkiContext,
  of: { readonly args: Args<typeof Join_Rejoin>; readonly rpc: RpcContext; readonly reason: string },
): void {
  context.log.warn('rejoin denied', {
    holder: `${of.args.Role}/${of.args.Holder}`.slice(0, 200),
    remote: of.rpc.remoteAddress,
    reason: of.reason,
  });
}

interface DeniedJoin {
  readonly args: Args<typeof Join_Claim>;
  readonly rpc: RpcContext;
  readonly reason: string;
}

function logDeniedJoin(context: PkiContext, { args, rpc, reason }: DeniedJoin): void {
  context.log.warn('join token refused', {
    token_id: args.TokenID.slice(0, 32),
    node_name: args.NodeName.slice(0, 128),
    remote: rpc.remoteAddress,
    reason,
  });
}

function denyJoin(context: PkiContext, denial: DeniedJoin): AppError {
  logDeniedJoin(context, denial);
  return badToken();
}

const badToken = (): AppError =>
  new AppError(
    'denied',
    'the join token is not valid: it is unknown, expired or used up; create a new one with "serai join-token create"',
  );
