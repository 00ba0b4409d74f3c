// SPDX-License-Identifier: MPL-2.0
// Clients of Nomad 1.11 authenticate with a node identity, a JWT that their old servers signed, instead of their node
// secret. It expires and can't be renewed here, so such a client is made to register again, which returns it to its secret.

import { Node_GetClientAllocs, Node_Register, Node_UpdateStatus, type RpcMethod } from '@serai/api';
import { AppError } from '#base';
import { defaultAudience, looksLikeToken, verifyJwt } from '#secrets';
import type { CoreContext } from '../core/context.ts';
import { findPublicKey } from '../keyring/workload-identities.ts';

/** Timeout in milliseconds for a migrated node to register while its other calls wait. Then they are denied. */
const registrationTimeoutMs = 30_000;
const pollMs = 100;

type Context = Pick<CoreContext, 'store' | 'clock' | 'options'>;

/** Returns the ID of the migrated node that an RPC's token identifies, if that is a valid Nomad node identity. */
export function nodeOfIdentity({ store, clock, options }: Context, request: unknown): string | undefined {
  const { AuthToken: token = '' } = request as { readonly AuthToken?: string };
  if (!looksLikeToken(token)) return undefined;
  const state = store.snapshot();
  const claims = verifyJwt(token, {
    key: (id) => findPublicKey(state, id),
    nowMs: clock.nowMs(),
    audience: defaultAudience,
  });
  if (typeof claims === 'string') return undefined;
  const { sub, nomad_node_id: nodeId, nomad_allocation_id: allocId } = claims;
  // Jobs may add claims to the identities of their tasks.
  if (typeof nodeId !== 'string' || allocId !== undefined) return undefined;
  return String(sub).startsWith(`node:${options.region}:`) && state.node(nodeId) ? nodeId : undefined;
}

/**
 * Replaces the Nomad node identity in an RPC's request with that node's secret.
 * @throws AppError for a heartbeat, with the message that makes a client register
 */
export async function withNodeSecret<T>(
  { store, clock }: Context,
  nodeId: string,
  call: { readonly method: Pick<RpcMethod, 'name'>; readonly request: T; readonly signal: AbortSignal },
): Promise<T> {
  const { method, request, signal } = call;
  if (method.name === Node_UpdateStatus.name)
    throw new AppError('not-found', 'node not found', { status: 500 });
  // These carry the secret themselves.
  if (method.name === Node_Register.name || method.name === Node_GetClientAllocs.name) return request;
  // A restarted client asks for its tasks' identities while it registers, and kills the tasks if that is denied.
  const endMs = clock.monotonicMs() + registrationTimeoutMs;
  const secret = (): string | undefined => store.snapshot().node(nodeId)?.SecretID;
  while (secret() === '' && clock.monotonicMs() < endMs) await clock.sleep(pollMs, signal);
  const AuthToken = secret();
  return AuthToken ? { ...request, AuthToken } : request;
}
