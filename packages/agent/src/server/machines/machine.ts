// SPDX-License-Identifier: MPL-2.0
// A machine is up to four records: a gossip member, an etcd member, a node, and the holder of a certificate.

import { type Node, zeroTime } from '@serai/api';
import { findCertSubject, type StateReader } from '#state';
import { nodeOfServer, serverIdOf } from '../cluster/node-server.ts';
import type { MachineContext } from './context.ts';

/** The records that belong to one machine. */
export interface Machine {
  readonly name: string;
  /** Undefined for a client. It also names the etcd member and the holder of the server's certificate. */
  readonly serverId: string | undefined;
  /** Undefined for a server without a client. The node itself may have been garbage collected. */
  readonly nodeId: string | undefined;
}

/** The reason with which a machine's removal revokes its certificates. */
export const removalReason = 'machine removed';

/** Returns the ID by which the API addresses a machine. */
export const machineId = ({ nodeId, serverId }: Machine): string => nodeId ?? serverId ?? '';

/** Returns the machine that a node runs on. */
export const machineOf = (state: StateReader, node: Node): Machine => ({
  name: node.Name,
  serverId: serverIdOf(state, node),
  nodeId: node.ID,
});

/** Lists the machines whose servers have announced a reset, and that are not removed yet. */
export function resettingServers(state: StateReader): Machine[] {
  return [...state.list('pkiHolders', { prefix: 'server/' })]
    .filter(({ IsResetting, Revoked }) => IsResetting && Revoked === zeroTime)
    .map(({ Holder: id, NodeName: name }) => ({
      name,
      serverId: id,
      nodeId: nodeOfServer(state, { id, name })?.ID,
    }));
}

/** Lists the region's machines that have any record other than a revoked certificate. */
export function listMachines({ store, servers, options }: MachineContext): Machine[] {
  const state = store.snapshot();
  const holders = [...state.list('pkiHolders')].filter(({ Revoked }) => Revoked === zeroTime);
  const nodes = [...state.nodes()];
  const serverNames = new Map<string, string>();
  for (const { Role, Holder, NodeName } of holders) if (Role === 'server') serverNames.set(Holder, NodeName);
  // Gossip can remember a removed server as having left.
  const left = servers.left.filter(
    ({ id }) => findCertSubject(state, 'server', id)?.RevokedReason !== removalReason,
  );
  for (const { id, name } of [...left, ...servers.members])
    serverNames.set(id, name.slice(0, -`.${options.region}`.length));
  serverNames.set(options.serverId, options.name);
  const ofServers = [...serverNames].map(
    ([id, name]): Machine => ({ name, serverId: id, nodeId: nodeOfServer(state, { id, name })?.ID }),
  );
  const listed = new Set(ofServers.map(({ nodeId }) => nodeId));
  const collected = holders.filter(({ Role, Holder }) => Role === 'client' && !state.node(Holder));
  return [
    ...ofServers,
    ...nodes.filter(({ ID }) => !listed.has(ID)).map((node) => machineOf(state, node)),
    ...collected.map(({ NodeName, Holder }) => ({ name: NodeName, serverId: undefined, nodeId: Holder })),
  ];
}

/** Returns the machines with this name, or else those whose node ID or server ID starts with it. */
export function matchingMachines<M extends Machine>(
  machines: readonly M[],
  input: string,
  region: string,
): M[] {
  const named = machines.filter(({ name }) => [name, `${name}.${region}`].includes(input));
  if (named.length > 0 || input.length < 2) return named;
  return machines.filter(({ nodeId, serverId }) => nodeId?.startsWith(input) || serverId?.startsWith(input));
}

/** Whether the machine with this node ID or server ID has no record left. */
export const isRemoved = (context: MachineContext, id: string): boolean =>
  !listMachines(context).some(({ nodeId, serverId }) => nodeId === id || serverId === id);
