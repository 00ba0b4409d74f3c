// SPDX-License-Identifier: MPL-2.0
// Decides which server handles a call.

import type { RpcMethod, ServingServer, StreamMethod } from '@serai/api';

/**
 * Returns which server must handle an RPC method: the one that the method declares, or else the leader for writes and
 * the receiving server for reads.
 */
export function routingTargetOf(method: RpcMethod | StreamMethod): ServingServer {
  const { place, rate, audit } = method.access;
  if (place) return place;
  // Some writes, such as garbage collection and restores, use a read request's format.
  const writes = ('effect' in method && method.effect === 'write') || rate === 'write' || audit === 'write';
  return writes ? 'leader' : 'tables';
}
