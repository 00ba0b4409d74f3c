// SPDX-License-Identifier: MPL-2.0
// Expands CSI volumes: first in the storage, then the file system on each node that has the volume mounted. Other nodes
// expand it on their next mount.

import { type CSIPlugin, type CSIVolume, CSIVolumeClaim, csiCalls, make } from '@serai/api';
import { AppError } from '#base';
import type { CsiVolumeRow } from '#model';
import { csiPlugins } from '#volumes';
import { callNode } from '../../cluster/to-node.ts';
import type { VolumeContext } from '../context.ts';
import { callCsiController } from './controllers.ts';

interface Expansion {
  /** The volume as it is stored. */
  readonly row: CsiVolumeRow;
  readonly secrets: Readonly<Record<string, string>>;
  readonly signal: AbortSignal;
}

/** Expands a CSI volume in the storage if needed. Returns its capacity and the size that nodes must expand to. @throws AppError */
export async function expandCsiVolume(
  context: VolumeContext,
  wanted: CSIVolume,
  { row, secrets, signal }: Expansion,
): Promise<{ readonly capacity: number; readonly nodeBytes: number }> {
  const { Capacity: capacity, PluginID: pluginId, ExternalID } = row.Volume;
  const { RequestedCapacityMin: leastBefore, RequestedCapacityMax: mostBefore } = row.Volume;
  const { RequestedCapacityMin: least, RequestedCapacityMax: most } = wanted;
  const same = { capacity, nodeBytes: row.NodeBytes ?? 0 };
  if (most > 0 && most < capacity && most !== mostBefore)
    throw new AppError(
      'invalid',
      `volume ${row.ID} has ${capacity} bytes and cannot shrink: capacity_max can't be ${most}`,
    );
  if (least <= capacity || least === leastBefore) return same;

  const state = context.store.snapshot();
  const by = expandsBy(csiPlugins(state, pluginId).get(pluginId));
  if (by === 'nobody')
    throw new AppError(
      'unsupported',
      `CSI plugin ${JSON.stringify(pluginId)} can't expand volumes: this one has ${capacity} bytes, less than the capacity_min of ${least}`,
    );
  if (by === 'nodes') return { capacity: least, nodeBytes: least };

  const [use] = state.csiClaims(row.Namespace, row.ID);
  const { CapacityBytes, NodeExpansionRequired } = await callCsiController(context, csiCalls.expand, {
    pluginId,
    signal,
    args: {
      ExternalVolumeID: ExternalID,
      CapacityRange: { RequiredBytes: least, LimitBytes: most },
      Secrets: secrets,
      MountOptions: row.Volume.MountOptions,
      ...(use ? { AccessMode: use.AccessMode, AttachmentMode: use.AttachmentMode } : {}),
    },
  });
  const now = CapacityBytes || least;
  return { capacity: now, nodeBytes: NodeExpansionRequired ? now : same.nodeBytes };
}

function expandsBy(plugin: CSIPlugin | undefined): 'controller' | 'nodes' | 'nobody' {
  const infos = Object.values(plugin?.Controllers ?? {});
  if (infos.some(({ ControllerInfo }) => ControllerInfo?.SupportsExpand)) return 'controller';
  const nodes = Object.values(plugin?.Nodes ?? {});
  return nodes.some(({ NodeInfo }) => NodeInfo?.SupportsExpand) ? 'nodes' : 'nobody';
}

/** Expands a CSI volume's file system wherever it is mounted. It can be retried. @throws AppError `unavailable` naming the failed nodes */
export async function expandOnNodes(
  context: VolumeContext,
  { row, secrets, signal }: Expansion,
): Promise<void> {
  const { ID, Namespace, NodeBytes = 0, Volume } = row;
  if (NodeBytes === 0) return;
  const state = context.store.snapshot();
  const { from, to } = csiCalls.nodeExpand;
  const failures: string[] = [];
  for (const claim of state.csiClaims(Namespace, ID)) {
    const node = state.node(claim.NodeID);
    if (claim.State !== 'published' || claim.ReadOnly || !node || node.Status === 'down') continue;
    const args = make(from.request, {
      PluginID: Volume.PluginID,
      VolumeID: ID,
      ExternalID: Volume.ExternalID,
      Capacity: { RequiredBytes: NodeBytes, LimitBytes: 0 },
      Claim: make(CSIVolumeClaim, {
        AllocationID: claim.AllocID,
        NodeID: node.ID,
        Mode: 1,
        AccessMode: claim.AccessMode,
        AttachmentMode: claim.AttachmentMode,
      }),
      Secrets: secrets,
      Region: context.options.region,
    });
    await callNode(context, { nodeId: node.ID, from, to, args, rpc: { signal } }).catch((error: unknown) =>
      failures.push(`${node.Name}: ${AppError.from(error).message}`),
    );
  }

  if (failures.length === 0) return;
  throw new AppError(
    'unavailable',
    `volume ${ID} has ${NodeBytes} bytes now, but its file system was not expanded. Repeat the request, or restart its job. ${failures.join('; ')}`,
  );
}
