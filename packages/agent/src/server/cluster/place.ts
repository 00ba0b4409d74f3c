// SPDX-License-Identifier: MPL-2.0
// Which server answers a call.

import type { Place, RpcMethod, StreamMethod } from '@serai/api';

export function placeOf(method: RpcMethod | StreamMethod): Place {
  const { place, rate, audit } = method.access;
  if (place) return place;
  // Some writes have the shape of reads: garbage collection, a restore.
  const writes = ('effect' in method && method.effect === 'write') || rate === 'write' || audit === 'write';
  return writes ? 'leader' : 'tables';
}
