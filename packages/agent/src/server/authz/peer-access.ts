// SPDX-License-Identifier: MPL-2.0
// Which certificate may call which method: the caller's side of its declaration. Counts on encrypted connections
// with verify_server_hostname; before it the RPC port has refused every name that is neither client nor server.

import { timingSafeEqual } from 'node:crypto';
import type { Access, NodeOfAlloc } from '@serai/api';
import { AppError } from '#base';
import { hasRole, type PeerIdentity } from '#pki';
import type { IncomingCall } from './incoming-call.ts';

/** An incoming call of somebody who has proven who they are. */
export interface PeerCall extends Pick<IncomingCall, 'method' | 'args'> {
  readonly peer: PeerIdentity;
  /** node that this connection has proven to speak for */
  readonly boundNode: string | undefined;
}

export interface PeerRules {
  /** of this server */
  readonly region: string;
  /** SecretID of a registered node; undefined: no such node */
  readonly nodeSecret: (nodeId: string) => string | undefined;
  readonly nodeOf: NodeOfAlloc;
}

/** For which nodes the caller speaks, each once. */
function nodesOf(
  { method, args }: Pick<PeerCall, 'method' | 'args'>,
  { nodeOf }: Pick<PeerRules, 'nodeOf'>,
): string[] {
  const nodes = 'actsFor' in method ? method.actsFor?.(args, nodeOf) : undefined;
  return [...new Set(nodes)].filter((id) => id !== '');
}

/** undefined: the call may go on; what the caller's token allows is decided after it. */
export function peerRefusal(call: PeerCall, rules: PeerRules): AppError | undefined {
  const {
    peer,
    method: { access },
  } = call;
  const server = hasRole(peer, 'server', rules.region);
  if (server || access.callers.includes('anyone')) return undefined;
  // What a server says of itself the servers of other regions may hear, too.
  if (access.place === 'self' && peer.roles.some(({ role }) => role === 'server')) return undefined;
  const client = hasRole(peer, 'client', rules.region);
  // Users are forwarded by the agents they asked: clients of this region, servers of others.
  if (access.callers.includes('user') && !actsForNode(call, rules)) return undefined;
  if (client && access.callers.includes('user')) return undefined;
  if (client && access.callers.includes('client')) return nodeRefusal(call, rules);
  return denied(call, expectedNames(access, rules.region));
}

/** Without certificates, where ACLs count: a client shows the secret of its node. */
export function secretRefusal(
  call: Omit<PeerCall, 'peer'>,
  rules: Omit<PeerRules, 'region'>,
): AppError | undefined {
  return call.method.access.callers.includes('client') ? nodeRefusal(call, rules) : undefined;
}

/** A method that both users and clients call is only a client's when it names the node it speaks for. */
function actsForNode(call: PeerCall, rules: PeerRules): boolean {
  return nodesOf(call, rules).length > 0;
}

/** A client speaks for its own node: by its certificate, by the node's secret, or by what its connection has proven. */
function nodeRefusal(
  call: Omit<PeerCall, 'peer'> & { readonly peer?: PeerIdentity },
  rules: Omit<PeerRules, 'region'>,
): AppError | undefined {
  const certified = call.peer?.certified;
  for (const nodeId of nodesOf(call, rules)) {
    if (certified?.role === 'client') {
      if (certified.holder === nodeId) continue;
      return new AppError(
        'denied',
        `the certificate of node ${certified.holder} may not act for node ${nodeId}`,
      );
    }
    const secret = rules.nodeSecret(nodeId);
    const shown = shownSecret(call.args);
    // '': it was imported, and says now what its secret is.
    if (!secret || (shown === '' && call.boundNode === nodeId)) continue;
    if (!sameText(secret, shown)) return new AppError('denied', 'node secret ID does not match');
  }
  return undefined;
}

/** The node's SecretID, wherever the method carries it. */
function shownSecret(args: unknown): string {
  const { SecretID, AuthToken, Node } = args as {
    readonly SecretID?: string;
    readonly AuthToken?: string;
    readonly Node?: { readonly SecretID?: string } | null;
  };
  return Node?.SecretID || SecretID || AuthToken || '';
}

function sameText(a: string, b: string): boolean {
  const [left, right] = [Buffer.from(a), Buffer.from(b)];
  return left.length === right.length && timingSafeEqual(left, right);
}

function expectedNames(access: Access, region: string): string {
  const roles = access.callers.flatMap((caller) =>
    caller === 'client' || caller === 'server' ? [caller] : [],
  );
  return roles.map((role) => `${role}.${region}.nomad`).join(', ');
}

/** With Nomad's text. */
function denied({ peer, method }: PeerCall, expected: string): AppError {
  const names = peer.names.join(', ') || 'no names';
  return new AppError('denied', `invalid certificate: ${names} not in expected ${expected}`, {
    context: { method: method.name },
  });
}
