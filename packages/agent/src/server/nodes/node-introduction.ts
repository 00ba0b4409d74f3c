// SPDX-License-Identifier: MPL-2.0
// Admits new nodes by certificate or by an introduction token, which the root keyring signs and nothing stores.

import { ACL_CreateClientIntroductionToken, type Node } from '@serai/api';
import { AppError } from '#base';
import type { RpcContext } from '#rpc';
import {
  introductionClaims,
  looksLikeToken,
  type NodeIntroduction,
  signToken,
  verifyIntroduction,
} from '#secrets';
import { type Endpoint, endpoint } from '../core/endpoint.ts';
import { findPublicKey } from '../keyring/workload-identities.ts';
import type { NodeContext } from './context.ts';
import type { IntroductionOptions } from './options.ts';

/** Default settings for node introduction tokens, with Nomad's TTLs. */
export const introductionDefaults: IntroductionOptions = {
  enforcement: 'auto',
  defaultTtlMs: 5 * 60_000,
  maxTtlMs: 30 * 60_000,
};
const minTtlMs = 1_000;

type Signing = Pick<NodeContext, 'keyring' | 'clock' | 'random' | 'options'>;

/** Returns the RPC endpoint that creates node introduction tokens. */
export function introductionEndpoints(context: NodeContext): readonly Endpoint[] {
  return [
    endpoint(ACL_CreateClientIntroductionToken, (args) => {
      const { defaultTtlMs, maxTtlMs } = optionsOf(context);
      const ttlMs = args.TTL === 0 ? defaultTtlMs : args.TTL / 1e6;
      if (ttlMs < minTtlMs || ttlMs > maxTtlMs) {
        throw new AppError(
          'invalid',
          `the TTL of an introduction token must be between 1s and ${maxTtlMs / 1_000}s (server.client_introduction.max_identity_ttl)`,
        );
      }
      const introduction = { name: args.NodeName, pool: args.NodePool || 'default' };
      return { JWT: signIntroductionToken(context, introduction, ttlMs), Index: context.store.index };
    }),
  ];
}

/** Signs an introduction token for a new node. */
export function signIntroductionToken(
  context: Signing,
  introduction: NodeIntroduction,
  ttlMs: number,
): string {
  const { keyring, clock, random, options } = context;
  const nowSeconds = Math.floor(clock.nowMs() / 1_000);
  const claims = {
    ...introductionClaims(introduction, options.region),
    jti: random.uuid(),
    iat: nowSeconds,
    nbf: nowSeconds,
    exp: nowSeconds + Math.ceil(ttlMs / 1_000),
  };
  return signToken(claims, keyring.ring.signingKey('EdDSA'));
}

/** Enforces `client_introduction` for a node that registers for the first time. @throws AppError `denied` */
export function checkIntroduction(
  context: NodeContext,
  { node, token }: { readonly node: Node; readonly token: string },
  { origin, peer, remoteAddress }: Pick<RpcContext, 'origin' | 'peer' | 'remoteAddress'>,
): void {
  // The client in this same agent needs no introduction.
  if (origin === 'local') return;
  if (looksLikeToken(token)) {
    const problem = problemOf(context, node, token);
    if (problem === undefined) return;
    throw refused(`its introduction token is not accepted: ${problem}`);
  }
  const { enforcement } = optionsOf(context);
  const isCertified = peer !== undefined && (enforcement !== 'strict' || context.pki !== undefined);
  if (isCertified || enforcement === 'none' || (enforcement === 'auto' && !context.authorizer.enabled))
    return;
  const isLetIn = enforcement !== 'strict';
  context.metrics.incr('nomad.client.introduction_violation_num');
  context.log.warn(
    isLetIn
      ? 'a node registered without an introduction token'
      : 'rejected a node without an introduction token',
    {
      node_id: node.ID,
      node_name: node.Name,
      node_pool: node.NodePool,
      remote: remoteAddress,
    },
  );
  if (!isLetIn)
    throw refused(
      'new nodes need an introduction token: create one with "serai node intro create" and start the agent with -client-intro-token',
    );
}

function problemOf(context: NodeContext, node: Node, token: string): string | undefined {
  const { store, clock, options } = context;
  const state = store.snapshot();
  const introduction = verifyIntroduction(token, {
    key: (id) => findPublicKey(state, id),
    nowMs: clock.nowMs(),
    region: options.region,
  });
  if (typeof introduction === 'string') return introduction;
  const { name, pool } = introduction;
  if (node.NodePool !== pool) return `it is for node pool ${JSON.stringify(pool)}`;
  return name === '' || node.Name === name ? undefined : `it is for the node ${JSON.stringify(name)}`;
}

const optionsOf = ({ options }: Pick<NodeContext, 'options'>): IntroductionOptions =>
  options.introduction ?? introductionDefaults;

const refused = (reason: string): AppError => new AppError('denied', `Permission denied: ${reason}`);
