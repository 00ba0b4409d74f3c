// SPDX-License-Identifier: MPL-2.0
// Checks an ACL against the permissions that an RPC method declares.

import type { Permission, Requirement } from '@serai/api';
import type { Acl, Action, Coarse, NamespaceCapability } from '#acl';

/** Permissions that depend on the object, which only the handler knows. */
const byHandler = /^(node_pool:|variables:|by_kind$|by_operation$|holder$|quota_user$|any_token$)/;

/**
 * Whether an RPC method's declared ACL requirement includes a permission that depends on the requested object, so that
 * only the method's handler can check it.
 */
export function isCheckedByHandler(requirement: Requirement): boolean {
  if (typeof requirement === 'string') return byHandler.test(requirement);
  return ('anyOf' in requirement ? requirement.anyOf : requirement.allOf).some(isCheckedByHandler);
}

/**
 * Converts a permission that an RPC method declares to an ACL action. Returns undefined if there is none or it depends
 * on the requested object.
 */
export function actionForPermission(right: Permission, namespace: string): Action | undefined {
  if (right === 'none' || byHandler.test(right)) return undefined;
  if (right === 'management') return { on: 'management' };
  if (right === 'any') return { on: 'any-of-namespace', namespace };
  const colon = right.indexOf(':');
  if (colon < 0) return { on: 'namespace', namespace, capability: right as NamespaceCapability };
  return {
    on: right.slice(0, colon) as Coarse,
    access: right.slice(colon + 1) as 'list' | 'read' | 'write',
  };
}

/**
 * Returns the first action of an RPC method's declared requirement that the ACL denies, or undefined if the requirement
 * is met.
 */
export function missingPermission(acl: Acl, requirement: Requirement, namespace: string): Action | undefined {
  if (typeof requirement === 'string') {
    const action = actionForPermission(requirement, namespace);
    return action === undefined || acl.allows(action) ? undefined : action;
  }
  if ('allOf' in requirement) {
    for (const part of requirement.allOf) {
      const refused = missingPermission(acl, part, namespace);
      if (refused) return refused;
    }
    return undefined;
  }
  let first: Action | undefined;
  for (const part of requirement.anyOf) {
    const refused = missingPermission(acl, part, namespace);
    if (!refused) return undefined;
    first ??= refused;
  }
  return first;
}

/**
 * Returns the ACL actions that satisfy an RPC method's declared requirement, choosing the first allowed alternative.
 */
export function permissionsUsed(acl: Acl, requirement: Requirement, namespace: string): readonly Action[] {
  if (typeof requirement === 'string') {
    const action = actionForPermission(requirement, namespace);
    return action === undefined ? [] : [action];
  }
  if ('allOf' in requirement)
    return requirement.allOf.flatMap((part) => permissionsUsed(acl, part, namespace));
  const part = requirement.anyOf.find((each) => missingPermission(acl, each, namespace) === undefined);
  return part === undefined ? [] : permissionsUsed(acl, part, namespace);
}
