// SPDX-License-Identifier: MPL-2.0
// Records the permissions that a request needed, for the audit log. A server in this process reports them while it
// handles the call.

import type { RpcCaller } from '#rpc';
import type { Services } from '../dependencies.ts';

/**
 * Maximum number of permissions recorded for one HTTP request. Further ones are not recorded. Few requests need more
 * than two.
 */
export const maxRecordedPermissions = 16;

/**
 * Wraps the services of an HTTP route handler so that the ACL permissions that its RPCs need are added to `rights`, for
 * the audit log.
 */
export function recordingPermissions(services: Services, rights: Set<string>): Services {
  const onPermission = (right: string): void => {
    if (rights.size < maxRecordedPermissions) rights.add(right);
  };
  const { rpc } = services;
  const noting: RpcCaller = {
    // Not a spread: handlers pass their whole `Call` as the options.
    call: (method, args, { signal, timeoutMs, failoverAfterMs } = {}) =>
      rpc.call(method, args, { signal, timeoutMs, failoverAfterMs, onPermission }),
    stream: (method, args, { signal } = {}) => rpc.stream(method, args, { signal, onPermission }),
  };
  return { ...services, rpc: noting };
}
