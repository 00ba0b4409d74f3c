// SPDX-License-Identifier: MPL-2.0
// What a client agent may ask for its own node's sake, besides the methods that are made for clients.

import type { Acl, Action } from '#acl';
import type { StateReader } from '#state';

/**
 * Reads of what its allocations are made of and need; nothing of namespaces in which it has none. Of what operators read,
 * the methods that are open to clients: whom the region trusts.
 */
export function nodeAcl(nodeId: string, state: () => StateReader): Acl {
  const allows = (action: Action): boolean => {
    if (action.on === 'operator') return action.access === 'read';
    if (action.on === 'node') return action.access === 'read';
    if (action.on === 'node-pool') return action.capability === 'read';
    if (action.on !== 'namespace' || action.capability !== 'read-job') return false;
    const { namespace } = action;
    return state()
      .allocsByNode(nodeId)
      .some((alloc) => namespace === '*' || alloc.Namespace === namespace);
  };
  const needed = 'a token: a node may read what its own allocations need';
  return {
    management: false,
    allows,
    explain: (action) => ({ allowed: allows(action), needed, rule: undefined, remedy: '' }),
  };
}
