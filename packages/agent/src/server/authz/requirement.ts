// SPDX-License-Identifier: MPL-2.0
// Whether somebody has what a method needs: asked for before its handler runs.

import type { Requirement, Right } from '@serai/api';
import type { Acl, Action, Coarse, NamespaceCapability } from '#acl';

/** Left to the handler: which object it is about is known to it alone. */
const byHandler = /^(node_pool:|variables:|by_kind$|holder$|quota_user$)/;

/** Whether a handler has to ask for something itself. */
export function needsHandler(requirement: Requirement): boolean {
  if (typeof requirement === 'string') return byHandler.test(requirement);
  return ('anyOf' in requirement ? requirement.anyOf : requirement.allOf).some(needsHandler);
}

/** undefined: nothing to ask, or nothing that can be asked before the object is known */
export function actionOf(right: Right, namespace: string): Action | undefined {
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

/** What is missing: the first action that is refused, undefined when nothing is. */
export function missing(acl: Acl, requirement: Requirement, namespace: string): Action | undefined {
  if (typeof requirement === 'string') {
    const action = actionOf(requirement, namespace);
    return action === undefined || acl.allows(action) ? undefined : action;
  }
  if ('allOf' in requirement) {
    for (const part of requirement.allOf) {
      const refused = missing(acl, part, namespace);
      if (refused) return refused;
    }
    return undefined;
  }
  let first: Action | undefined;
  for (const part of requirement.anyOf) {
    const refused = missing(acl, part, namespace);
    if (!refused) return undefined;
    first ??= refused;
  }
  return first;
}

/** By which rights a requirement is met: of alternatives the first that is there. */
export function rightsUsed(acl: Acl, requirement: Requirement, namespace: string): readonly Action[] {
  if (typeof requirement === 'string') {
    const action = actionOf(requirement, namespace);
    return action === undefined ? [] : [action];
  }
  if ('allOf' in requirement) return requirement.allOf.flatMap((part) => rightsUsed(acl, part, namespace));
  const part = requirement.anyOf.find((each) => missing(acl, each, namespace) === undefined);
  return part === undefined ? [] : rightsUsed(acl, part, namespace);
}
