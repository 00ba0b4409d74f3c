// SPDX-License-Identifier: MPL-2.0
// Which rights a request needed, for the audit log: servers in this process say so while they answer.

import type { RpcCaller } from '#rpc';
import type { Services } from '../doors.ts';

/**
 * Maximum number of permissions recorded for one HTTP request. Further ones are not recorded. Few requests need more
 * than two.
 */
export const maxRightsNoted = 16;

/** The same services; what their calls need is added to the set. */
export function notingRights(services: Services, rights: Set<string>): Services {
  const onRight = (right: string): void => {
    if (rights.size < maxRightsNoted) rights.add(right);
  };
  const { rpc } = services;
  const noting: RpcCaller = {
    call: (method, args, options) => rpc.call(method, args, { ...options, onRight }),
    stream: (method, args, options) => rpc.stream(method, args, { ...options, onRight }),
  };
  return { ...services, rpc: noting };
}
