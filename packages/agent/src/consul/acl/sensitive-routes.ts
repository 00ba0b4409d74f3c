// SPDX-License-Identifier: MPL-2.0
// The routes of Consul's API that, in a region with ACLs, no default policy and no default token grants.

import type { ConsulPermission } from './require-permission.ts';

const sensitiveRoutes: readonly (readonly [path: RegExp, read: ConsulPermission, write: ConsulPermission])[] =
  [
    [/^\/v1\/operator\/keyring$/, 'keyring:read', 'keyring:write'],
    [/^\/v1\/snapshot$/, 'acl:write', 'acl:write'],
    [/^\/v1\/acl\/(token|polic|role|auth-method|binding-rule)/, 'acl:read', 'acl:write'],
    [/^\/v1\/agent\/(monitor|join|leave|reload|token)\b/, 'agent:read', 'agent:write'],
    [/^\/v1\/agent\/force-leave\//, 'operator:write', 'operator:write'],
  ];

/**
 * Returns the permission that a request's own token needs for a sensitive route of Consul's HTTP API, such as snapshots
 * or ACL management, which no default policy or default token grants. Returns undefined for other routes.
 */
export function sensitivePermission(path: string, writes: boolean): ConsulPermission | undefined {
  const found = sensitiveRoutes.find(([pattern]) => pattern.test(path));
  return found?.[writes ? 2 : 1];
}
