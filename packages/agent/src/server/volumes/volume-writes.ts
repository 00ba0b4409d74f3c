// SPDX-License-Identifier: MPL-2.0
// Creates and registers dynamic host volumes. The row is written before the node is called, which reserves the name.

import {
  ClientHostVolume_Create,
  type HostVolume,
  HostVolume_Create,
  HostVolume_Register,
  make,
  type Namespace,
  type Node,
  type ReplyOf,
} from '@serai/api';
import { AppError } from '#base';
import {
  allowsPool,
  formatErrors,
  formatWarnings,
  hostVolumeWarnings,
  isBeingDeleted,
  isDeletionOverdue,
  validateHostVolume,
} from '#model';
import { chooseVolumeNode } from '#scheduler';
import {
  deleteHostVolume,
  markVolumeDeletion,
  putHostVolume,
  requireSettledVolume,
  type StateReader,
  unmarkVolumeDeletion,
} from '#state';
import { withHostVolumeState } from '#volumes';
import { hostVolumeBytes, storageCheck } from '../admission/storage-quota.ts';
import { callNode } from '../cluster/to-node.ts';
import type { Args, Reply, ServerCall } from '../core/endpoint.ts';
import { namespaceOf, queryMetaAt } from '../core/query.ts';
import type { VolumeContext } from './context.ts';

type VolumeCall = Args<typeof HostVolume_Create>;

/**
 * Handles the RPC `HostVolume.Create`, which provisions a dynamic host volume, if `isCreate` is set, and otherwise
 * `HostVolume.Register`, which records a path that already exists.
 */
export async function upsertHostVolume(
  context: VolumeContext,
  {
    args,
    rpc,
    isCreate,
  }: { readonly args: VolumeCall; readonly rpc: ServerCall; readonly isCreate: boolean },
): Promise<Reply<typeof HostVolume_Create>> {
  const given = args.Volume;
  const namespace = given?.Namespace || namespaceOf(args);
  // Authorize against the volume's namespace, not the request's.
  rpc.guard.require((isCreate ? HostVolume_Create : HostVolume_Register).access.capability, namespace);
  if (!given) throw new AppError('invalid', 'missing volume: the body is {"Volume": {…}}');
  const errors = validateHostVolume({ ...given, Namespace: namespace }, { isCreate });
  if (errors.length > 0) throw new AppError('invalid', `invalid volume: ${formatErrors(errors)}`);
  const state = context.store.snapshot();
  const rules = state.namespace(namespace);
  if (!rules) throw new AppError('invalid', `there is no namespace ${JSON.stringify(namespace)}`);

  // After a snapshot restore, a node may have a volume that the servers lack. Only a management token may adopt it.
  const orphanNode = rpc.guard.allows({ on: 'management' }) ? nodeOfOrphan(state, given) : undefined;
  const before =
    given.ID === '' || orphanNode
      ? undefined
      : volumeToUpdate(state, { ...given, Namespace: namespace }, context.clock.nowMs());
  const wanted = { ...given, Namespace: namespace, ID: given.ID || context.random.uuid() };
  const node =
    orphanNode ?? (before ? nodeOf(state, before) : chooseNode(context, state, { volume: wanted, rules }));
  const nowNs = context.clock.nowNs();
  const volume: HostVolume = {
    ...wanted,
    NodeID: node.ID,
    NodePool: node.NodePool,
    HostPath: isCreate ? (before?.HostPath ?? '') : given.HostPath,
    CapacityBytes: isCreate ? (before?.CapacityBytes ?? 0) : given.CapacityBytes,
    State: '',
    CreateTime: before?.CreateTime ?? nowNs,
    ModifyTime: nowNs,
  };

  await context.writes.write('register host volume', (tx) => {
    requireQuota(tx, volume, context.options.region);
    const stored = tx.hostVolume(volume.ID);
    if (stored && isDeletionOverdue(stored, context.clock.nowMs())) unmarkVolumeDeletion(tx, stored);
    putHostVolume(tx, volume);
  });

  try {
    const response = await createOnNode(context, volume, rpc);
    const { result, index } = await context.writes.write('register host volume', (tx) =>
      putHostVolume(tx, { ...volume, HostPath: response.HostPath, CapacityBytes: response.CapacityBytes }),
    );
    return {
      ...queryMetaAt(index),
      Volume: withHostVolumeState(context.store.snapshot(), result),
      Warnings: formatWarnings(hostVolumeWarnings(given)),
    };
  } catch (error) {
    await undoWrite(context, volume, before);
    const { code, message } = AppError.from(error);
    throw new AppError(code, `node ${node.Name} could not provide the volume: ${message}`, { cause: error });
  }
}

/** Throws unless the namespace's quota has room for the most that a plugin may give this volume. */
function requireQuota(state: StateReader, volume: HostVolume, region: string): void {
  const before = state.get('hostVolumes', volume.ID);
  const most = (of: HostVolume): number => Math.max(hostVolumeBytes(of), of.RequestedCapacityMaxBytes);
  if (before && most(volume) <= most(before) && hostVolumeBytes(volume) <= hostVolumeBytes(before)) return;
  // A volume without a capacity counts as a byte here, so that a negative limit allows none.
  const moreBytes = Math.max(1, most(volume) - (before ? hostVolumeBytes(before) : 0));
  storageCheck(state, { namespace: volume.Namespace, region, kind: 'host_volumes' })(moreBytes);
}

/** Removes the row of a volume that could not be provided, or restores the row that an update replaced. */
async function undoWrite(context: VolumeContext, volume: HostVolume, before?: HostVolume): Promise<void> {
  try {
    await context.writes.write('give up host volume', (tx) => {
      if (!before) deleteHostVolume(tx, volume.ID);
      else if (isBeingDeleted(before)) markVolumeDeletion(tx, before);
      else putHostVolume(tx, before);
    });
  } catch (error) {
    if (before) throw error;
    // The write's own error says that nothing was written. The call would then be repeated on the next leader, which
    // would create a second volume with this name on another node.
    throw new AppError(
      'unavailable',
      `volume ${volume.Name} was recorded but may be incomplete (${AppError.from(error).message}): to finish it, repeat the request with the ID ${volume.ID}`,
    );
  }
}

/** Returns the node that offers a volume with this ID and name if the state lacks it, as after a snapshot restore. */
function nodeOfOrphan(state: StateReader, { ID, Name }: HostVolume): Node | undefined {
  if (ID === '' || state.get('hostVolumes', ID)) return undefined;
  return [...state.nodes()].find(({ HostVolumes }) => HostVolumes?.[Name]?.ID === ID);
}

/** Throws unless a ready node still has a half-deleted volume. Otherwise an update would create it empty. */
function requireStillOnNode(state: StateReader, { ID, Name, NodeID }: HostVolume): void {
  const node = state.node(NodeID);
  if (node?.Status !== 'ready' || node.HostVolumes?.[Name]?.ID !== ID)
    throw new AppError(
      'conflict',
      `no ready node has what is left of volume ${Name}: bring its node back, or delete the volume again and restore it from a backup`,
    );
}

/** Returns the volume that a request with an ID updates. */
function volumeToUpdate(state: StateReader, given: HostVolume, nowMs: number): HostVolume {
  const found = state.get('hostVolumes', given.ID);
  if (!found || found.Namespace !== given.Namespace)
    throw new AppError(
      'not-found',
      `there is no volume ${given.ID} to update: omit the ID to create a new one`,
    );
  if (isDeletionOverdue(found, nowMs)) requireStillOnNode(state, found);
  else requireSettledVolume(state, found);
  for (const field of ['Name', 'PluginID', 'NodeID'] as const)
    if (given[field] !== '' && given[field] !== found[field])
      throw new AppError(
        'invalid',
        `a volume's ${field} cannot be changed: it is ${JSON.stringify(found[field])}`,
      );
  return found;
}

function nodeOf(state: StateReader, { NodeID }: HostVolume): Node {
  const node = state.node(NodeID);
  if (!node) throw new AppError('unavailable', `node ${NodeID} of the volume is gone`);
  return node;
}

/** Chooses a new volume's node among the node pools that its namespace allows. */
function chooseNode(
  context: VolumeContext,
  state: StateReader,
  { volume: given, rules }: { readonly volume: HostVolume; readonly rules: Namespace },
): Node {
  const mayUse = (pool: string): boolean => allowsPool(rules, 'all') || allowsPool(rules, pool);
  const named = given.NodePool || state.node(given.NodeID)?.NodePool;
  if (named && !mayUse(named))
    throw new AppError(
      'invalid',
      `node pool ${JSON.stringify(named)} is not allowed in namespace ${JSON.stringify(rules.Name)}`,
    );

  const pool = named ?? rules.NodePoolConfiguration?.Default ?? '';
  const volume = { ...given, NodePool: pool === 'all' ? '' : pool };
  const nodes = [...state.nodes()].filter(({ NodePool }) => mayUse(NodePool));
  const { region } = context.options;
  const volumesOf = (nodeId: string): readonly HostVolume[] => state.byIndex('hostVolumes', 'node', nodeId);
  const found = chooseVolumeNode(nodes, { volume, region, volumesOf }, context.random);
  if ('node' in found) return found.node;

  const reasons = [...found.refused].map(([reason, count]) => `${count} × ${reason}`).join(', ');
  throw new AppError(
    'invalid',
    `no node can host the volume: ${reasons === '' ? 'there are no nodes' : reasons}`,
    { status: 500 },
  );
}

/** Returns the request with which a node creates or updates a dynamic host volume. */
export function nodeVolumeOrder(volume: HostVolume, region: string): Args<typeof ClientHostVolume_Create> {
  return make(ClientHostVolume_Create.request, {
    NodeID: volume.NodeID,
    ID: volume.ID,
    Name: volume.Name,
    VolumeNamespace: volume.Namespace,
    NodePool: volume.NodePool,
    PluginID: volume.PluginID,
    HostPath: volume.PluginID === '' ? volume.HostPath : '',
    ReadOnly: isReadOnly(volume),
    CapacityMinBytes: volume.RequestedCapacityMinBytes,
    CapacityMaxBytes: volume.RequestedCapacityMaxBytes,
    Parameters: volume.Parameters,
    Region: region,
  });
}

/** Has a volume's node create or register it. */
export async function createOnNode(
  context: VolumeContext,
  volume: HostVolume,
  rpc: Pick<ServerCall, 'signal'>,
): Promise<ReplyOf<typeof ClientHostVolume_Create>> {
  const args = nodeVolumeOrder(volume, context.options.region);
  const method = ClientHostVolume_Create;
  const call = { nodeId: volume.NodeID, from: method, to: method, args, rpc };
  const response = (await callNode(context, call)) as ReplyOf<typeof method>;
  return volume.PluginID === ''
    ? { HostPath: volume.HostPath, CapacityBytes: volume.CapacityBytes }
    : response;
}

function isReadOnly({ RequestedCapabilities: capabilities }: HostVolume): boolean {
  const modes = capabilities ?? [];
  return modes.length > 0 && modes.every(({ AccessMode }) => AccessMode === 'single-node-reader-only');
}
