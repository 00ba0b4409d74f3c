// SPDX-License-Identifier: MPL-2.0
// Replaces the secret of an ACL token in two steps. The old secret gets its deadline only in the second, which names
// the new one, so a lost response or a crash leaves the owner with a secret that works.

import { ACL_FinishTokenRotation, ACL_RotateToken, maxTokenOverlapMs, zeroTime } from '@serai/api';
import { AppError } from '#base';
import {
  type AclTokenRow,
  aclToken,
  addTokenSecret,
  currentSchemaVersion,
  isTokenExpired,
  operatorToken,
  promoteTokenSecret,
  type StateReader,
  schemaVersion,
  secretHash,
  type Tx,
} from '#state';
import { openWithSecret, sealWithSecret } from '../authz/sealed-secret.ts';
import type { CoreContext } from '../core/context.ts';
import type { Args, Endpoint } from '../core/endpoint.ts';
import { openGitSecrets, sealGitSecrets } from '../keyring/git-secrets.ts';
import { aclEndpoint } from './acl-endpoint.ts';
import type { AclContext } from './context.ts';
import {
  currentRoles,
  refuseMachineToken,
  sealedTokenSecret,
  sealForCreator,
  secretForCreator,
  toApiToken,
} from './token.ts';

/** How long a context's old secret works after a renewal, in milliseconds: as long as a web UI session lasts. */
const renewalOverlapMs = 12 * 3_600_000;

type Context = CoreContext & Pick<AclContext, 'keyring' | 'servers'>;

/** Returns the RPC endpoints that begin and finish the rotation of an ACL token. */
export function tokenRotationEndpoints(context: Context): readonly Endpoint[] {
  const { clock, random, store, writes } = context;
  return [
    aclEndpoint(context, ACL_RotateToken, async (args, { guard }) => {
      const state = store.snapshot();
      const nowMs = clock.nowMs();
      const token = liveToken(state, args.AccessorID, nowMs);
      refuseMachineToken(token);
      const losses = lossesOf(context, token, args);
      if (losses.length > 0 && !args.Force)
        throw new AppError('conflict', `${losses.join(' ')} To rotate it anyway, pass -force`);

      const secret = random.uuid();
      const added = { hash: secretHash(secret), inUse: secretHash(args.AuthToken) };
      const { index, result } = await writes.write('upsert ACL tokens', (tx) =>
        addTokenSecret(tx, liveToken(tx, args.AccessorID, nowMs), added),
      );

      const Token = toApiToken({ ...result, Roles: currentRoles(state, result) }, secret);
      return { Token, Warnings: [...losses, ...otherUsers(context, token, guard.caller.id)], Index: index };
    }),

    aclEndpoint(context, ACL_FinishTokenRotation, async ({ AccessorID, NewSecretID, Overlap, AuthToken }) => {
      const overlapMs = Overlap / 1e6;
      if (overlapMs < 0 || overlapMs > maxTokenOverlapMs)
        throw new AppError('invalid', `the overlap must be between 0s and ${maxTokenOverlapMs / 3_600_000}h`);

      const hash = secretHash(NewSecretID);
      const nowMs = clock.nowMs();
      const updateCopies = sealCopies(context, liveToken(store.snapshot(), AccessorID, nowMs), {
        secret: NewSecretID,
        callerSecret: AuthToken,
      });
      const { index } = await writes.write('upsert ACL tokens', (tx) => {
        const token = liveToken(tx, AccessorID, nowMs);
        if (token.SecretHash === hash) return;
        promoteTokenSecret(tx, updateCopies(tx, token), { hash, nowMs, endsMs: nowMs + overlapMs });
      });
      return { Index: index };
    }),
  ];
}

/**
 * Prepares the rotation of an invited context's token, if the invitation asked for that. The write returns the new secret.
 * A context that missed the response gets the same secret again, also after the overlap.
 */
export function rotationOnRenewal(
  context: Context,
  known: AclTokenRow | undefined,
  presented: string | undefined,
): (tx: Tx) => string | undefined {
  if (!known?.RotatesOnRenewal || !presented) return () => undefined;
  const inUse = secretHash(presented);
  const secret = context.random.uuid();
  const hash = secretHash(secret);
  const nowMs = context.clock.nowMs();
  const SealedSuccessor = sealWithSecret(secret, presented, context);
  const updateCopies = sealCopies(context, known, { secret, callerSecret: presented });

  return (tx) => {
    const token = liveToken(tx, known.AccessorID, nowMs);
    const successor = token.OtherSecrets?.find(({ SecretHash }) => SecretHash === inUse)?.SealedSuccessor;
    if (successor) return openWithSecret(successor, presented);
    if (token.SecretHash !== inUse) return undefined;

    const begun = updateCopies(tx, addTokenSecret(tx, token, { hash, inUse }));
    promoteTokenSecret(tx, begun, { hash, nowMs, endsMs: nowMs + renewalOverlapMs, SealedSuccessor });
    return secret;
  };
}

function liveToken(state: StateReader, accessorId: string, nowMs: number): AclTokenRow {
  const token = aclToken(state, accessorId);
  if (!token) throw new AppError('not-found', `cannot find token ${accessorId}`);
  if (isTokenExpired(token, nowMs))
    throw new AppError('invalid', `token ${accessorId} has expired: create a new one`);
  return token;
}

/** The tokens whose secrets this one can read back. */
const readBackTokens = (state: StateReader, { AccessorID }: AclTokenRow): AclTokenRow[] => [
  ...state
    .list('aclTokens')
    .filter(({ CreatorSecret, Issuers }) => CreatorSecret && Issuers?.at(-1) === AccessorID),
];

/** Describes what would stop working because this caller can't give it the new secret. */
function lossesOf({ store }: Context, token: AclTokenRow, args: Args<typeof ACL_RotateToken>): string[] {
  const state = store.snapshot();
  const secrets = [token, ...(token.OtherSecrets ?? [])];
  const isOwn = secrets.some(({ SecretHash }) => SecretHash === secretHash(args.AuthToken));
  const losses: string[] = [];
  if (!isOwn && readBackTokens(state, token).length > 0)
    losses.push(
      'This token can read the secrets of the tokens that it created, which Terraform needs. That continues only if the token rotates itself.',
    );

  const server = state
    .list('pkiHolders')
    .filter(({ Role, Revoked }) => Role === 'server' && Revoked === zeroTime)
    .find((holder) => operatorToken(state, holder) === token.AccessorID);
  if (server && schemaVersion(state) < currentSchemaVersion && !args.UpdatesOperatorFile)
    losses.push(
      `The CLI on server ${server.NodeName || server.Holder} may use this token until all servers are upgraded. Finish the upgrade first.`,
    );
  return losses;
}

/** Describes who else must be given the new secret before the overlap ends. */
function otherUsers(
  { store, servers }: Context,
  { AccessorID, Global, Type }: AclTokenRow,
  callerId: string,
): string[] {
  const users: string[] = [];
  if (
    callerId !== AccessorID &&
    store
      .snapshot()
      .list('pkiHolders')
      .some(({ Holder }) => Holder.endsWith(`.${AccessorID}`))
  )
    users.push(
      `An invited context uses this token. It stops working with the old secret, unless its owner saves the new secret in the context's file "token" (by default in ~/.config/serai).`,
    );
  if (Global && Type === 'management' && servers.regions.length > 1)
    users.push(
      'If this is the acl.replication_token of another region, pass -overlap, and give that region the new secret in that time. Otherwise it stops replicating, and may keep accepting the old secret.',
    );
  return users;
}

/**
 * Encrypts again what the state holds of a token's secret, or under it. The returned write stores that in the other rows,
 * and returns the token's own for the caller to store.
 */
function sealCopies(
  context: Context,
  token: AclTokenRow,
  { secret, callerSecret }: { readonly secret: string; readonly callerSecret: string },
): (tx: Tx, latest: AclTokenRow) => AclTokenRow {
  const { keyring, store } = context;
  const made = { AccessorID: token.AccessorID, secret };
  const own = {
    ...sealedTokenSecret(made, context),
    ...(secretForCreator(token, callerSecret) && {
      CreatorSecret: sealForCreator(made, callerSecret, context),
    }),
  };
  const children = readBackTokens(store.snapshot(), token)
    .map((child) => ({ AccessorID: child.AccessorID, secret: secretForCreator(child, callerSecret) }))
    .filter((child) => child.secret !== '')
    .map((child) => ({
      AccessorID: child.AccessorID,
      CreatorSecret: sealForCreator(child, secret, context),
      FormerCreatorSecret: sealForCreator(child, callerSecret, context),
    }));
  const source = store
    .snapshot()
    .list('gitSources')
    .find(({ AccessorID }) => AccessorID === token.AccessorID);
  const Sealed =
    source && sealGitSecrets(keyring, source.Name, { ...openGitSecrets(keyring, source), Token: secret });

  return (tx, { SealedSecret: _, CreatorSecret: _creator, FormerCreatorSecret: _former, ...latest }) => {
    for (const child of children) {
      const row = aclToken(tx, child.AccessorID);
      if (row) tx.put('aclTokens', { ...row, ...child });
    }
    if (source && Sealed) {
      const row = tx.get('gitSources', source.Name);
      if (row?.Sealed !== source.Sealed)
        throw new AppError('conflict', `Git source ${source.Name} has just changed`);
      tx.put('gitSources', { ...row, Sealed });
    }
    return { ...latest, ...own };
  };
}
