// SPDX-License-Identifier: MPL-2.0
// Finds how an allocation in another network mode enters the cluster network, as its node's rules do. Pure.

import { type Allocation, nodeConditions } from '@serai/api';
import { confinesNetwork, exemptNamespaces, findTaskGroup, sharedAccountCondition } from '#model';
import type { StateReader } from '#state';
import { isGuest, peerOf } from './entries.ts';

/** Returns what an allocation without a cluster address reaches there, and a sentence about it that lacks its subject. */
export function guestAccess(
  state: StateReader,
  alloc: Allocation,
): readonly ['nothing' | 'namespace' | 'everything', string] {
  const group = findTaskGroup(alloc.Job, alloc.TaskGroup);
  const node = state.node(alloc.NodeID);
  if (!group || !node || !isGuest(alloc))
    return ['nothing', 'has no address in the cluster network: it must be running'];
  const mode = group.Networks?.[0]?.Mode || 'host';
  if (mode !== 'host' && mode !== 'bridge')
    return [
      'nothing',
      `is in the network mode "${mode}", which does not reach the cluster network: use network { mode = "cluster" }`,
    ];
  if (!peerOf(state, node.ID))
    return [
      'nothing',
      `runs on ${node.Name}, which is not in the cluster network: a node joins once its tasks may call an address there, and needs root, nftables and wireguard-tools`,
    ];
  const task = group.Tasks?.find(({ Lifecycle }) => !Lifecycle?.Hook);
  const isOnHost =
    mode === 'host' &&
    (!['docker', 'podman'].includes(task?.Driver ?? '') || task?.Config?.['network_mode'] === 'host');
  const shared = isOnHost && nodeConditions(node.Attributes).find(({ id }) => id === sharedAccountCondition);
  const caveat = shared ? `, unless this problem of ${node.Name} affects it: ${shared.what}` : '';
  if (isOnHost && !alloc.Job?.ConfinedAs)
    return [
      'everything',
      `is on the host's network and not confined, so it reaches every namespace${caveat}`,
    ];
  if (isOnHost && !confinesNetwork(state.schedulerConfig()))
    return ['everything', 'reaches every namespace, since the scheduler setting -confine-network is off'];
  if (isOnHost && exemptNamespaces(state.schedulerConfig(), 'confine-network').includes(alloc.Namespace))
    return ['everything', 'reaches every namespace, since its own is exempt from -confine-network'];
  return ['namespace', `connects through its node, as a member of namespace "${alloc.Namespace}"${caveat}`];
}
