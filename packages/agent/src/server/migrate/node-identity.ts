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
/**
 * How long in milliseconds a registration with a node identity is held. The failed heartbeat before it makes the client
 * look for servers in Consul, which lists the old ones. Whichever response arrives last sets the client's servers.
 */
const consulDiscoveryMs = 2_000;
/**
 * How long in milliseconds after a registration a heartbeat may still have a node identity. The response to a
 * registration triggers a heartbeat before the client has replaced its identity.
 */
const staleIdentityMs = 5_000;

type Context = Pick<CoreContext, 'store' | 'clock' | 'options'>;

const tokenOf = (request: unknown): string => (request as { readonly AuthToken?: string }).AuthToken ?? '';

/** Returns the ID of the migrated node that an RPC's token identifies, if that is a valid Nomad node identity. */
export function nodeOfIdentity({ store, clock, options }: Context, request: unknown): string | undefined {
  const state = store.snapshot();
  const claims = verifyJwt(tokenOf(request), {
    // Nomad signs with RS256. The node identities that this cluster signs, with EdDSA, are not credentials.
    key: (id) => {
      const key = findPublicKey(state, id);
      return key?.algorithm === 'RS256' ? key : undefined;
    },
    nowMs: clock.nowMs(),
    audience: defaultAudience,
  });
  if (typeof claims === 'string') return undefined;
  const { sub, nomad_node_id: nodeId, nomad_allocation_id: allocId } = claims;
  // Jobs may add claims to the identities of their tasks.
  if (typeof nodeId !== 'string' || allocId !== undefined) return undefined;
  return String(sub).startsWith(`node:${options.region}:`) && state.node(nodeId) ? nodeId : undefined;
}

/** An incoming RPC that may carry a Nomad node identity. */
interface IdentifiedCall<T> {
  readonly method: Pick<RpcMethod, 'name' | 'access'>;
  readonly request: T;
  readonly signal: AbortSignal;
}

/** Whether an RPC's token is a JWT, and so may be a Nomad node identity. */
export const hasJwt = (request: unknown): boolean => looksLikeToken(tokenOf(request));

function hasJustRegistered({ store, clock }: Context, nodeId: string): boolean {
  const node = store.snapshot().node(nodeId);
  return (
    node !== undefined &&
    node.SecretID !== '' &&
    clock.nowMs() < node.StatusUpdatedAt * 1_000 + staleIdentityMs
  );
}

/**
 * Replaces a Nomad node identity in an RPC's request with that node's secret.
 * @throws AppError for a heartbeat, with the message that makes a client register
 */
export async function withNodeSecret<T>(
  context: Context,
  { method, request, signal }: IdentifiedCall<T>,
): Promise<T> {
  const { store, clock } = context;
  // The secret in this request authenticates it, also when a client retries it with an identity that has expired.
  if (method.name === Node_GetClientAllocs.name)
    return { ...request, AuthToken: (request as { readonly SecretID: string }).SecretID };
  const nodeId = nodeOfIdentity(context, request);
  if (nodeId === undefined) return request;
  if (method.name === Node_Register.name) {
    await clock.sleep(consulDiscoveryMs, signal);
    return request;
  }
  if (method.name === Node_UpdateStatus.name && !hasJustRegistered(context, nodeId))
    throw new AppError('not-found', 'node not found', { status: 500 });
  // A restarted client asks for its tasks' identities while it registers, and kills the tasks if that is denied.
  // Other calls must not wait: a client pings a new server before it sends anything else there.
  const endMs = clock.monotonicMs() + (method.access.callers.includes('client') ? registrationTimeoutMs : 0);
  const secret = (): string | undefined => store.snapshot().node(nodeId)?.SecretID;
  while (secret() === '' && clock.monotonicMs() < endMs) await clock.sleep(pollMs, signal);
  const AuthToken = secret();
  return AuthToken ? { ...request, AuthToken } : request;
}
