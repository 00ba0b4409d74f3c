// SPDX-License-Identifier: MPL-2.0
// Signs node identities, which are JWTs that describe a node to third parties. Servers don't accept them as credentials:
// a node authenticates with its certificate and secret.

import type { HeldNodeIdentity, Node, Node_UpdateStatus } from '@serai/api';
import { AppError } from '#base';
import { nodeIdentityTtlNs } from '#model';
import { defaultAudience, signToken } from '#secrets';
import type { Args } from '../core/endpoint.ts';
import type { NodeContext } from './context.ts';

/** The part of its lifetime after which a node identity is replaced. */
const renewalPoint = 2 / 3;

/** Returns a new identity for a heartbeat's response if one is due and the heartbeat has the node's secret. */
export function renewedNodeIdentity(
  context: NodeContext,
  { NodeID, AuthToken, HeldIdentity }: Args<typeof Node_UpdateStatus>,
): string | undefined {
  // Nomad's clients omit the field. They would present an identity in place of their secret.
  if (!HeldIdentity) return undefined;
  const node = context.store.snapshot().nodeBySecret(AuthToken);
  if (node?.ID !== NodeID) return undefined;
  try {
    return signIfDue(context, node, HeldIdentity);
  } catch (error) {
    // A keyring that is still loading must not fail heartbeats.
    if (AppError.from(error).code !== 'unavailable') throw error;
    return undefined;
  }
}

function signIfDue(context: NodeContext, node: Node, held: HeldNodeIdentity): string | undefined {
  const { store, keyring, clock, random, options } = context;
  // Not RS256, by which `nodeOfIdentity` recognizes the credentials of migrated Nomad clients.
  const key = keyring.ring.signingKey('EdDSA');
  const ttlSeconds = Math.ceil(nodeIdentityTtlNs(store.snapshot().nodePool(node.NodePool)) / 1e9);
  const nowSeconds = Math.floor(clock.nowMs() / 1_000);
  const isCurrent = held.KeyID === key.id && held.ExpiresAt - held.IssuedAt === ttlSeconds;
  if (isCurrent && nowSeconds < held.IssuedAt + ttlSeconds * renewalPoint) return undefined;
  const { issuer } = keyring.options;
  const claims = {
    aud: defaultAudience,
    exp: nowSeconds + ttlSeconds,
    iat: nowSeconds,
    ...(issuer !== '' && { iss: issuer }),
    jti: random.uuid(),
    nbf: nowSeconds,
    ...(node.NodeClass !== '' && { nomad_node_class: node.NodeClass }),
    nomad_node_datacenter: node.Datacenter,
    nomad_node_id: node.ID,
    nomad_node_pool: node.NodePool,
    sub: ['node', options.region, node.NodePool, node.ID, 'default'].join(':'),
  };
  return signToken(claims, key);
}
