// SPDX-License-Identifier: MPL-2.0
// Join.*: the methods that a machine without a certificate may call, on the join channel only. Every invalid token gets the
// same error, and the log has the reason.

import { type ContextGrant, Join_Claim, Join_Rejoin, zeroTime } from '@serai/api';
import { AppError, matchesGlob, Secret } from '#base';
import { contextHolder, joinSecretHash, joinSecretMatches, requestedKey, spkiId, verifyKeyProof } from '#pki';
import type { RpcContext } from '#rpc';
import {
  admitIngressNode,
  type CertSubjectRow,
  findCertSubject,
  issuedBy,
  type JoinTokenRow,
  revokedError,
  type StateReader,
  upsertAclTokens,
  useJoinToken,
} from '#state';
import { rotationOnRenewal } from '../../acl/token-rotation.ts';
import { serverAddresses } from '../../cluster/self.ts';
import { type Args, type Endpoint, endpoint, type Reply } from '../../core/endpoint.ts';
import { noAltNames } from '../alt-names.ts';
import type { PkiContext } from '../context.ts';
import { contextToken } from '../context-grant.ts';
import { hasLiveContextToken, tokenOfContext } from '../context-holder.ts';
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

/** Runs a call of the join channel, and rate-limits failed attempts by source address. */
export async function limited<T>(context: PkiContext, rpc: RpcContext, work: () => Promise<T>): Promise<T> {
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
  const token = requireJoinToken(context, args, rpc);
  const { Role: role, Grant: grant } = token;
  if (role === 'cli' && grant)
    return await claimContext(context, { id: token.ID, grant, issuer: token.CreatedBy }, { args, rpc });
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
    node: {
      name: args.NodeName,
      pool: token.NodePool === '' ? args.NodePool : token.NodePool,
      ...issuedBy(state, token.CreatedBy),
    },
    before: (tx) => {
      if (!useJoinToken(tx, token.ID, nowMs)) throw badToken();
      const meanwhile = checkIdentity(tx, { role, holder: args.Holder, keyId: spkiId(publicKey) });
      if (meanwhile) throw meanwhile;
      if (token.Ingress) admitIngressNode(tx, args.Holder);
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

/** Exchanges an invitation for a CLI certificate and an ACL token, which are stored in the write that uses it up. */
async function claimContext(
  context: PkiContext,
  invitation: { readonly id: string; readonly grant: ContextGrant; readonly issuer: string },
  { args, rpc }: { readonly args: Args<typeof Join_Claim>; readonly rpc: RpcContext },
): Promise<Reply<typeof Join_Claim>> {
  const { clock, options, random } = context;
  const token = options.acl.enabled ? contextToken(context, invitation) : undefined;
  const holder = contextHolder(invitation.grant.Name, token?.row.AccessorID ?? random.uuid());
  const { issued, index } = await requirePki(context).issuer.issue({
    role: 'cli',
    holder,
    publicKey: await requestedKey(args.RequestPEM),
    names: noAltNames,
    remoteAddress: rpc.remoteAddress,
    before: (tx) => {
      if (!useJoinToken(tx, invitation.id, clock.nowMs())) throw badToken();
      if (token) upsertAclTokens(tx, [token.row]);
    },
  });
  context.metrics.incr('nomad.pki.joined', 1, { role: 'cli' });
  context.log.info('join token used', {
    token_id: invitation.id,
    role: 'cli',
    holder,
    remote: rpc.remoteAddress,
    serial: issued.Serial,
  });
  const Context = { SecretID: token?.secret ?? '', HTTPPort: options.httpPort ?? 0 };
  return { Issued: issued, Region: options.region, Servers: serverAddresses(context), Context, Index: index };
}

/** The fields with which a call presents a join token. */
export interface PresentedToken {
  readonly TokenID: string;
  readonly Secret: string;
  readonly NodeName?: string;
}

/** Returns the join token that a call presents, without using it up. @throws AppError `denied` if it is not valid */
export function requireJoinToken(context: PkiContext, args: PresentedToken, rpc: RpcContext): JoinTokenRow {
  const token = context.store.snapshot().get('joinTokens', args.TokenID);
  const wrong = tokenProblem(token, new Secret(args.Secret), context.clock.nowMs());
  if (!token || wrong !== undefined) throw denyJoin(context, { args, rpc, reason: wrong ?? 'unknown token' });
  return token;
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
      `the join token is for the node pool ${token.NodePool}, not ${args.NodePool}: join with -node-pool=${token.NodePool}, or set client.node_pool`,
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
    `${joiner.role} ${joiner.holder} has joined before with another key; revoke its certificate ("serai cert revoke ${known.Serial}"), or run "serai reset" on this machine so that it joins as a new one`,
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
  if (!proven || !mayRejoin(state, known, context.clock.nowMs())) {
    logRejoin(context, { args, rpc, reason: known ? 'invalid proof' : 'unknown holder' });
    throw new AppError(
      'denied',
      role === 'cli'
        ? 'this context is no longer valid: its ACL token was deleted or has expired, or its key is not known'
        : 'this machine could not prove that it was a member: join again with a token ("serai join-token create")',
    );
  }

  const rotate = rotationOnRenewal(
    context,
    role === 'cli' ? tokenOfContext(state, holder) : undefined,
    args.TokenSecret,
  );
  let TokenSecret: string | undefined;
  const { issued, index } = await pki.issuer.issue({
    role: known.Role === 'server' || known.Role === 'cli' ? known.Role : 'client',
    holder,
    publicKey,
    names:
      known.Role === 'cli'
        ? noAltNames
        : { dnsNames: args.DNSNames ?? [], ipAddresses: args.IPAddresses ?? [] },
    remoteAddress: rpc.remoteAddress,
    before: (tx) => {
      TokenSecret = rotate(tx);
    },
  });
  context.metrics.incr('nomad.pki.rejoined', 1, { role });
  context.log.info('machine rejoined', {
    holder: `${role}/${holder}`,
    remote: rpc.remoteAddress,
    serial: issued.Serial,
  });
  return {
    Issued: issued,
    Servers: serverAddresses(context),
    ...(TokenSecret && { TokenSecret }),
    Index: index,
  };
}

/** An invited context has no management token to renew with, so it proves its key for as long as its ACL token is valid. */
const mayRejoin = (state: StateReader, { Role, Holder }: CertSubjectRow, nowMs: number): boolean =>
  Role === 'server' || Role === 'client' || (Role === 'cli' && hasLiveContextToken(state, Holder, nowMs));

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
  readonly args: PresentedToken;
  readonly rpc: RpcContext;
  readonly reason: string;
}

function logDeniedJoin(context: PkiContext, { args, rpc, reason }: DeniedJoin): void {
  context.log.warn('join token refused', {
    token_id: args.TokenID.slice(0, 32),
    node_name: args.NodeName?.slice(0, 128) ?? '',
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
    { reason: 'join-token-invalid' },
  );
