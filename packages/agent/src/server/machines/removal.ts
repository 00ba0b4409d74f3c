// SPDX-License-Identifier: MPL-2.0
// Removes every record of a machine.

import type { HostVolume, Node_Remove } from '@serai/api';
import { AppError } from '#base';
import { isTerminal, unqualifiedVolumeName } from '#model';
import {
  aclToken,
  cancelOperation,
  deleteReferenced,
  findCertSubject,
  isHolderRevoked,
  machineTokenId,
  openOperations,
  operatorToken,
  revokeCertSubject,
  revokeUnknownHolder,
  type StateReader,
  type Tx,
} from '#state';
import { ingressNodeDenial } from '../cluster/ingress-admission.ts';
import type { Args, Reply } from '../core/endpoint.ts';
import { type Stamp, stampFor } from '../core/stamp.ts';
import { purgeNodes } from '../nodes/node-status.ts';
import { backupsOf, hasIntactSibling } from '../volumes/replicas/replica-set.ts';
import { isPerNode, sourceOf } from '../volumes/sources.ts';
import type { MachineContext } from './context.ts';
import { listMachines, type Machine, machineId, matchingMachines, removalReason } from './machine.ts';
import { pingNodes, pingServer } from './probes.ts';

/** Maximum number of machines that a name or prefix may match before they are checked for which ones have stopped. */
const maxMatches = 16;

/** Handles `Node.Remove`. @throws AppError unless the input matches exactly one machine that is not running */
export async function handleRemoval(
  context: MachineContext,
  args: Args<typeof Node_Remove>,
  signal: AbortSignal,
): Promise<Reply<typeof Node_Remove>> {
  const machine = await stoppedMachine(context, args.Machine, signal);
  const Effects = [...effectsOf(context, machine), ...effectsOnWork(context.store.snapshot(), machine)];
  if (!args.DryRun) await removeMachine(context, machine);
  return { ID: machineId(machine), Name: machine.name, Effects, Index: context.store.index };
}

/** A replacement often has the name of the machine that it replaces, so running machines are not candidates. */
async function stoppedMachine(context: MachineContext, input: string, signal: AbortSignal): Promise<Machine> {
  const quoted = JSON.stringify(input);
  const ambiguous = (machines: readonly Machine[]): AppError => {
    const ids = machines.slice(0, maxMatches).map(machineId).join(', ');
    return new AppError('invalid', `${quoted} matches several machines; use one of their IDs: ${ids}`);
  };
  const found = matchingMachines(listMachines(context), input, context.options.region);
  if (found.length === 0)
    throw new AppError(
      'not-found',
      `no machine matches ${quoted}: see "serai node status" and "serai server members"`,
    );
  if (found.length > maxMatches) throw ambiguous(found);
  const runs = await Promise.all(found.map((machine) => isRunning(context, machine, signal)));
  const stopped = found.filter((_, at) => !runs[at]);
  const [only, other] = stopped;
  if (other) throw ambiguous(stopped);
  if (only) return only;
  throw new AppError(
    'conflict',
    `${quoted} is running, so nothing was removed. Retire it with "serai machine remove". If you no longer trust it, use "serai node revoke -stolen"`,
  );
}

/** Returns whether a machine's agent responds. */
export async function isRunning(
  context: MachineContext,
  { serverId, nodeId }: Machine,
  signal: AbortSignal,
): Promise<boolean> {
  if (serverId === context.options.serverId) return true;
  const peer = context.servers.members.find(({ id }) => id === serverId);
  if (peer?.status === 'alive' && (await pingServer(context, peer, signal))) return true;
  const responded: string[] = [];
  if (nodeId !== undefined)
    await pingNodes(context, [nodeId], { signal, onResponse: (id) => responded.push(id) });
  return responded.length > 0;
}

/** The node's volumes, except those that another node offers: that is the same machine after a reset, and adopts them. */
function abandonedVolumes(state: StateReader, nodeId: string | undefined): HostVolume[] {
  const volumes = nodeId === undefined ? [] : state.byIndex('hostVolumes', 'node', nodeId);
  const others = volumes.length > 0 ? [...state.nodes()].filter(({ ID }) => ID !== nodeId) : [];
  return volumes.filter(({ ID, Name }) => !others.some(({ HostVolumes }) => HostVolumes?.[Name]?.ID === ID));
}

function effectOnVolume(state: StateReader, { ID, Namespace, Name }: HostVolume): string {
  const row = state.get('backupSources', ID);
  const volume = `host volume ${Namespace}/${unqualifiedVolumeName(Name, Namespace)}`;
  if (row && hasIntactSibling(state, row))
    return `rebuilds replicated ${volume} on another node, once one can run it and the other members are healthy`;
  return row && backupsOf(state, row).length > 0
    ? `keeps ${volume}, whose jobs wait until the machine joins again, or for "serai volume restore -namespace=${Namespace} ${ID.slice(0, 8)}"`
    : `keeps ${volume}, so its jobs wait until the machine joins again. To give up its data: serai volume delete -type host -force -namespace ${Namespace} ${ID}`;
}

/** A server's machine token, and any token that it had in its file `operator-token` since it joined. */
const tokensOf = (state: StateReader, serverId: string): string[] =>
  [machineTokenId(serverId), serverId].filter((id) => aclToken(state, id));

/** Describes what the removal of a server does to the ACL tokens that its machine holds. */
function effectsOnTokens(state: StateReader, serverId: string): string[] {
  const own = tokensOf(state, serverId);
  const effects = own.length > 0 ? ['deletes the management token of its CLI'] : [];
  const holder = findCertSubject(state, 'server', serverId);
  const tokenOnDisk = holder && operatorToken(state, holder);
  if (tokenOnDisk && !own.includes(tokenOnDisk))
    effects.push(
      `keeps the bootstrap token, which an earlier release may have stored on its disk. Replace it with "serai acl token rotate ${tokenOnDisk}"`,
    );
  return effects;
}

/** Returns the names of a node's volumes whose data no other machine has. Each node has its own per-node volumes. */
export function onlyCopies(state: StateReader, nodeId: string | undefined): string[] {
  return abandonedVolumes(state, nodeId).flatMap((volume) => {
    const row = state.get('backupSources', volume.ID);
    const isSpare = row && (isPerNode(sourceOf(state, row)) || hasIntactSibling(state, row));
    return isSpare ? [] : `${volume.Namespace}/${unqualifiedVolumeName(volume.Name, volume.Namespace)}`;
  });
}

/** Describes what becomes of the allocations and volumes of a machine that is removed without a drain. */
export function effectsOnWork(state: StateReader, { nodeId }: Machine): string[] {
  const allocs = state.node(nodeId ?? '')
    ? state.allocsByNode(nodeId ?? '').filter((alloc) => !isTerminal(alloc))
    : [];
  return [
    ...(allocs.length > 0 ? [`reschedules ${allocs.length} of its allocations`] : []),
    ...abandonedVolumes(state, nodeId).map((volume) => effectOnVolume(state, volume)),
  ];
}

/** Describes what a machine's removal does to its records and credentials. */
export function effectsOf({ store, servers }: MachineContext, { serverId, nodeId }: Machine): string[] {
  const state = store.snapshot();
  const node = state.node(nodeId ?? '');
  const isMember = servers.members.some(({ id }) => id === serverId);
  const [role, id] =
    serverId === undefined ? (['client', nodeId ?? ''] as const) : (['server', serverId] as const);
  const hasCertificate = findCertSubject(state, role, id) !== undefined && !isHolderRevoked(state, role, id);
  return [
    ...(node ? [`removes node ${node.ID.slice(0, 8)}`] : []),
    ...(isMember ? [`removes its server, which leaves ${servers.members.length}`] : []),
    ...(hasCertificate ? ['revokes its certificates: it can return only after "serai reset"'] : []),
    ...(ingressNodeDenial(state, node)
      ? []
      : ['cuts off its ingress: take its address out of your DNS records and load balancers']),
    ...(serverId === undefined ? [] : effectsOnTokens(state, serverId)),
  ];
}

/** Removes a machine that is not running. Its host volumes stay registered, so that no job starts on an empty one. */
export async function removeMachine(context: MachineContext, machine: Machine): Promise<void> {
  const { stateMembers, servers, writes, options, log } = context;
  const { serverId, nodeId, name } = machine;
  const peer = [...servers.members, ...servers.left].find(({ id }) => id === serverId);
  // First, because etcd rejects a removal that would cost the quorum.
  if (serverId !== undefined) await stateMembers?.remove(serverId);
  const stamp = stampFor(context);
  await writes.write('deregister nodes', (tx) =>
    deleteRecords(tx, machine, { region: options.region, stamp: stamp() }),
  );
  if (peer) await servers.forget(peer.name);
  log.info('machine removed', { name, node_id: nodeId, server_id: serverId });
}

function deleteRecords(
  tx: Tx,
  { serverId, nodeId }: Machine,
  { region, stamp }: { readonly region: string; readonly stamp: Stamp },
): void {
  const why = { at: stamp.nowIso, reason: removalReason };
  if (serverId !== undefined) {
    for (const name of tokensOf(tx, serverId)) deleteReferenced(tx, { kind: 'token', name });
    revokeCertSubject(tx, 'server', serverId, why);
  }
  if (nodeId === undefined) return;
  // Even without a certificate, this records that the node is gone for good, so that its volumes can be adopted.
  if (!findCertSubject(tx, 'client', nodeId))
    revokeUnknownHolder(tx, { Role: 'client', Holder: nodeId, Region: region }, why);
  revokeCertSubject(tx, 'client', nodeId, why);
  for (const { ID } of openOperations(tx, `node/${nodeId}`))
    cancelOperation(tx, ID, 'its machine was removed');
  const node = tx.node(nodeId);
  if (node) purgeNodes(tx, [node], stamp);
}
