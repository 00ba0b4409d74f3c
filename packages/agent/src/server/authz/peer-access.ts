// SPDX-License-Identifier: MPL-2.0
// Decides which mTLS certificate may call which RPC method. Applies with `verify_server_hostname`, after the RPC listener
// has rejected certificates that are neither a client's nor a server's.

import { timingSafeEqual } from 'node:crypto';
import type { Access, NodeOfAlloc } from '@serai/api';
import { AppError } from '#base';
import { hasRole, type PeerIdentity } from '#pki';
import type { IncomingCall } from './incoming-call.ts';

/** An incoming RPC call from a peer with a verified certificate. */
export interface PeerCall extends Pick<IncomingCall, 'method' | 'args'> {
  readonly peer: PeerIdentity;
  /** The node that this connection has authenticated as. */
  readonly boundNode: string | undefined;
}

/** The region and node lookups needed to authorize an RPC peer. */
interface PeerLookups {
  /** This server's region. */
  readonly region: string;
  /** Returns a registered node's SecretID. */
  readonly nodeSecret: (nodeId: string) => string | undefined;
  readonly nodeOf: NodeOfAlloc;
}

/** Returns the distinct nodes that the call acts for. */
function nodesOf(
  { method, args }: Pick<PeerCall, 'method' | 'args'>,
  { nodeOf }: Pick<PeerLookups, 'nodeOf'>,
): string[] {
  const nodes = 'actsFor' in method ? method.actsFor?.(args, nodeOf) : undefined;
  return [...new Set(nodes)].filter((id) => id !== '');
}

/** Returns an error if the peer's certificate may not call the method. ACL tokens are checked afterward. */
export function peerCertificateError(call: PeerCall, rules: PeerLookups): AppError | undefined {
  const {
    peer,
    method: { access },
  } = call;
  const server = hasRole(peer, 'server', rules.region);
  if (server || access.callers.includes('anyone')) return undefined;
  // Servers of other regions may query a server's own status.
  if (access.place === 'self' && peer.roles.some(({ role }) => role === 'server')) return undefined;
  const client = hasRole(peer, 'client', rules.region);
  // User calls are forwarded by clients of this region and by servers of other regions.
  if (access.callers.includes('user') && !actsForNode(call, rules)) return undefined;
  if (client && access.callers.includes('user')) return undefined;
  if (client && access.callers.includes('client')) return nodeIdentityError(call, rules);
  return denied(call, expectedNames(access, rules.region));
}

/** Returns an error if a client call lacks its node's secret. Used when ACLs are enabled without mTLS. */
export function nodeSecretError(
  call: Omit<PeerCall, 'peer'>,
  rules: Omit<PeerLookups, 'region'>,
): AppError | undefined {
  return call.method.access.callers.includes('client') ? nodeIdentityError(call, rules) : undefined;
}

/** Whether a call names a node that it acts for. Only then does a method shared with users count as a client's call. */
function actsForNode(call: PeerCall, rules: PeerLookups): boolean {
  return nodesOf(call, rules).length > 0;
}

/** Checks that a client acts only for its own node, as proven by its certificate, node secret or connection. */
function nodeIdentityError(
  call: Omit<PeerCall, 'peer'> & { readonly peer?: PeerIdentity },
  rules: Omit<PeerLookups, 'region'>,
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
    const shown = presentedSecret(call.args);
    // A migrated node has no secret until it registers.
    if (!secret || (shown === '' && call.boundNode === nodeId)) continue;
    if (!constantTimeEquals(secret, shown)) return new AppError('denied', 'node secret ID does not match');
  }
  return undefined;
}

/** The node's SecretID, wherever the method carries it. */
function presentedSecret(args: unknown): string {
  const { SecretID, AuthToken, Node } = args as {
    readonly SecretID?: string;
    readonly AuthToken?: string;
    readonly Node?: { readonly SecretID?: string } | null;
  };
  return Node?.SecretID || SecretID || AuthToken || '';
}

function constantTimeEquals(a: string, b: string): boolean {
  const left = Buffer.from(a);
  const right = Buffer.from(b);
  return left.length === right.length && timingSafeEqual(left, right);
}

function expectedNames(access: Access, region: string): string {
  const roles = access.callers.flatMap((caller) =>
    caller === 'client' || caller === 'server' ? [caller] : [],
  );
  return roles.map((role) => `${role}.${region}.nomad`).join(', ');
}

/** Creates Nomad's error for a certificate with the wrong name. */
function denied({ peer, method }: PeerCall, expected: string): AppError {
  const names = peer.names.join(', ') || 'no names';
  return new AppError('denied', `invalid certificate: ${names} not in expected ${expected}`, {
    context: { method: method.name },
  });
}
