// SPDX-License-Identifier: MPL-2.0
// Claims and releases CSI volumes for allocations, attaching them to and detaching them from nodes.

import {
  type CSIInfo,
  type CSIVolume_Claim,
  type CSIVolume_Unpublish,
  CSIVolumeClaim,
  csiCalls,
  make,
  type Node,
} from '@serai/api';
import { AppError } from '#base';
import {
  type CsiClaimRow,
  type CsiVolumeRow,
  csiClaimModeOf,
  csiRequestsOf,
  isClientTerminal,
  isTerminal,
} from '#model';
import { deleteCsiClaim, publishCsiClaim, putCsiClaim, type StateReader } from '#state';
import { callNode } from '../../cluster/to-node.ts';
import type { Args, Reply, ServerCall } from '../../core/endpoint.ts';
import { namespaceOf, queryMetaAt } from '../../core/query.ts';
import type { VolumeContext } from '../context.ts';
import { callCsiController } from './controllers.ts';
import { csiVolumeSecrets } from './volume-writes.ts';

/** Handles `CSIVolume.Claim`. A node receives only the secrets of volumes that its own allocations request. */
export async function claimVolume(
  context: VolumeContext,
  args: Args<typeof CSIVolume_Claim>,
  { signal }: ServerCall,
): Promise<Reply<typeof CSIVolume_Claim>> {
  const state = context.store.snapshot();
  const alloc = state.alloc(args.AllocationID);
  const node = state.node(args.NodeID);
  if (!alloc || !node || alloc.NodeID !== node.ID)
    throw new AppError('not-found', `Unknown allocation ${JSON.stringify(args.AllocationID)}`);
  const requested = csiRequestsOf(alloc).find(({ volumeId }) => volumeId === args.VolumeID);
  const row = requested && state.csiVolume(alloc.Namespace, requested.volumeId);
  if (!requested || !row) throw new AppError('not-found', `volume not found: ${args.VolumeID}`);
  if (isTerminal(alloc)) throw new AppError('conflict', `allocation ${alloc.ID} is terminal`);

  const info = node.CSINodePlugins?.[row.Volume.PluginID];
  const attaches = attachesVolumes(state, row.Volume.PluginID);
  const nodeName = info?.NodeInfo?.ID ?? args.ExternalNodeID;
  const claim = {
    ...csiClaimModeOf(requested.request),
    Namespace: alloc.Namespace,
    VolumeID: row.ID,
    AllocID: alloc.ID,
    NodeID: node.ID,
    ExternalNodeID: attaches ? nodeName : '',
    State: 'published',
  } as const;
  // Written first, so that the volume is detached later even if the rest fails.
  const { index } = await context.writes.write('claim CSI volume', (tx) => publishCsiClaim(tx, claim));

  const MountOptions = requested.request.MountOptions ?? row.Volume.MountOptions;
  const Secrets = csiVolumeSecrets(context, row);
  const { PublishContext } = attaches
    ? await callCsiController(context, csiCalls.attach, {
        pluginId: row.Volume.PluginID,
        signal,
        args: {
          ...claim,
          // The CSI specification requires false without PUBLISH_READONLY. The node still mounts it read-only.
          ReadOnly:
            claim.ReadOnly && (controllerOf(state, row.Volume.PluginID)?.SupportsReadOnlyAttach ?? false),
          VolumeID: row.Volume.ExternalID,
          ClientCSINodeID: nodeName,
          MountOptions,
          Secrets,
          VolumeContext: row.Volume.Context,
        },
      })
    : { PublishContext: null };
  return {
    ...queryMetaAt(index),
    PublishContext,
    Volume: { ...row.Volume, MountOptions, Secrets },
    NodeExpandBytes: row.NodeBytes ?? 0,
  };
}

/** Whether a CSI plugin's controllers attach volumes to nodes. */
export function attachesVolumes(state: StateReader, pluginId: string): boolean {
  return controllerOf(state, pluginId)?.SupportsAttachDetach ?? false;
}

/** Returns the capabilities of a CSI plugin's controllers. One controller is taken to speak for all. */
function controllerOf(state: StateReader, pluginId: string): CSIInfo['ControllerInfo'] {
  for (const node of state.eachByIndex('nodes', 'csi', 'yes')) {
    const info: CSIInfo | undefined = node.CSIControllerPlugins?.[pluginId];
    if (info?.ControllerInfo) return info.ControllerInfo;
  }
  return null;
}

/** Handles `CSIVolume.Unpublish`, from a node that has unmounted a volume or from a user who detaches it. */
export async function unpublishVolume(
  context: VolumeContext,
  args: Args<typeof CSIVolume_Unpublish>,
  rpc: ServerCall,
): Promise<Reply<typeof CSIVolume_Unpublish>> {
  const { Claim, VolumeID } = args;
  const given = Claim ?? make(CSIVolumeClaim, {});
  const state = context.store.snapshot();
  const Namespace = state.alloc(given.AllocationID)?.Namespace ?? namespaceOf(args);
  const allowed = rpc.guard.ifVisible({ Namespace, NodeID: given.NodeID });
  if (given.NodeID === '')
    throw new AppError('invalid', 'missing node: specify the node to detach the volume from');

  const row = allowed && state.csiVolume(Namespace, VolumeID);
  const isUser = given.AllocationID === '';
  // A node may repeat the call, even after the volume was deregistered.
  if (!row) {
    if (isUser) throw new AppError('not-found', `volume not found: ${VolumeID}`);
    return queryMetaAt(context.store.index);
  }

  const claims = state
    .csiClaims(Namespace, VolumeID)
    .filter(({ NodeID, AllocID }) => NodeID === given.NodeID && (isUser || AllocID === given.AllocationID));
  if (isUser) requireStoppedClaims(state, { claims, node: given.NodeID, volume: VolumeID });
  for (const claim of claims)
    await releaseClaim(context, { row, claim, isUnmounted: !isUser, signal: rpc.signal });
  return queryMetaAt(context.store.index);
}

function requireStoppedClaims(
  state: StateReader,
  of: { readonly claims: readonly CsiClaimRow[]; readonly node: string; readonly volume: string },
): void {
  if (of.claims.length === 0)
    throw new AppError('not-found', `volume ${of.volume} is not attached to node ${of.node}`);
  const running = of.claims.find(({ AllocID }) => !hasAllocStopped(state, AllocID));
  if (running)
    throw new AppError(
      'conflict',
      `allocation ${running.AllocID} on that node uses volume ${of.volume}: stop it first`,
      { status: 500 },
    );
}

/** Whether an allocation's tasks have stopped, or it no longer exists. */
export function hasAllocStopped(state: StateReader, allocId: string): boolean {
  const alloc = state.alloc(allocId);
  return alloc === undefined || isClientTerminal(alloc);
}

/**
 * Releases a CSI claim: unmounts, detaches, then deletes it. Each step is stored, so that a new leader can resume.
 * `isUnmounted` skips the first step.
 * @throws AppError if a step fails; the call can be retried
 */
export async function releaseClaim(
  context: VolumeContext,
  of: {
    readonly row: CsiVolumeRow;
    readonly claim: CsiClaimRow;
    readonly isUnmounted: boolean;
    readonly signal: AbortSignal;
  },
): Promise<void> {
  const { row, claim, signal } = of;
  const { writes, store } = context;
  const node = store.snapshot().node(claim.NodeID);
  if (claim.State === 'published' && !of.isUnmounted && node && node.Status !== 'down')
    await unmountAt(context, node, of);

  if (claim.ExternalNodeID !== '') {
    if (claim.State === 'published')
      await writes.write('CSI volume unmounted', (tx) => putCsiClaim(tx, { ...claim, State: 'unmounted' }));
    if (!isStillUsedOnNode(store.snapshot(), claim))
      await callCsiController(context, csiCalls.detach, {
        pluginId: row.Volume.PluginID,
        signal,
        args: {
          VolumeID: row.Volume.ExternalID,
          ClientCSINodeID: claim.ExternalNodeID,
          Secrets: csiVolumeSecrets(context, row),
        },
      });
  }
  await writes.write('release CSI volume', (tx) => deleteCsiClaim(tx, claim));
}

async function unmountAt(
  context: VolumeContext,
  node: Node,
  of: { readonly row: CsiVolumeRow; readonly claim: CsiClaimRow; readonly signal: AbortSignal },
): Promise<void> {
  const { from, to } = csiCalls.nodeDetach;
  const args = make(from.request, {
    PluginID: of.row.Volume.PluginID,
    VolumeID: of.row.ID,
    ExternalID: of.row.Volume.ExternalID,
    AllocID: of.claim.AllocID,
    NodeID: node.ID,
    AccessMode: of.claim.AccessMode,
    AttachmentMode: of.claim.AttachmentMode,
    ReadOnly: of.claim.ReadOnly,
    Region: context.options.region,
  });
  await callNode(context, { nodeId: node.ID, from, to, args, rpc: { signal: of.signal } });
}

/** Whether another allocation on the node still uses the volume, which is attached once per node. */
function isStillUsedOnNode(
  state: StateReader,
  { Namespace, VolumeID, AllocID, NodeID }: CsiClaimRow,
): boolean {
  return state
    .csiClaims(Namespace, VolumeID)
    .some((other) => other.NodeID === NodeID && other.AllocID !== AllocID && other.State === 'published');
}
