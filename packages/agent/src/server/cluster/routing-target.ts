// SPDX-License-Identifier: MPL-2.0
// Decides which server handles a call.

import type { RpcMethod, ServingServer, StreamMethod } from '@serai/api';

/** Returns where a method is served: as declared, or else on the leader for writes and from local tables for reads. */
export function routingTargetOf(method: RpcMethod | StreamMethod): ServingServer {
  const { place, rate, audit } = method.access;
  if (place) return place;
  // Some writes, such as garbage collection and restores, use a read request's format.
  const writes = ('effect' in method && method.effect === 'write') || rate === 'write' || audit === 'write';
  return writes ? 'leader' : 'tables';
}
