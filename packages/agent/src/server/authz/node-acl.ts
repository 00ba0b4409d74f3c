// SPDX-License-Identifier: MPL-2.0
// The ACL of a client agent that authenticates with its node secret.

import type { Acl, Action } from '#acl';
import type { StateReader } from '#state';

/**
 * Returns a node's ACL: `read-job` in namespaces where it has allocations, and read access to nodes, node pools and those
 * operator methods that are open to clients, such as the trust bundle.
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
