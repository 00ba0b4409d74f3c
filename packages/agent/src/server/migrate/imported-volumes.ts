// SPDX-License-Identifier: MPL-2.0
// Imports CSI and dynamic host volumes with their claims, so that a second writer cannot get a volume that is in use.

import type { CSIVolume } from '@serai/api';
import { csiClaimModeOf, csiRequestsOf, isClientTerminal } from '#model';
import { putCsiClaim, putCsiVolume, putHostVolume, type Tx } from '#state';
import { attachesVolumes } from '../volumes/csi/claims.ts';
import type { ImportedObjects } from './read-bundle.ts';

/** Writes the imported volumes and their claims. Nodes and allocations must be written first. */
export function putImportedVolumes(tx: Tx, of: ImportedObjects): void {
  const { csiVolume, alloc: allocs } = of;
  for (const volume of of.hostVolume) putHostVolume(tx, volume);
  for (const claim of of.volumeClaim) tx.put('volumeClaims', claim);
  for (const volume of csiVolume) {
    const { Namespace, ID } = volume;
    putCsiVolume(tx, { Namespace, ID, SealedSecrets: '', Volume: storedVolume(volume) });
  }
  if (csiVolume.length === 0) return;
  for (const { ID } of allocs) {
    const alloc = tx.alloc(ID);
    if (!alloc || isClientTerminal(alloc)) continue;
    for (const { volumeId, request } of csiRequestsOf(alloc)) {
      const volume = tx.csiVolume(alloc.Namespace, volumeId)?.Volume;
      if (!volume) continue;
      const plugin = tx.node(alloc.NodeID)?.CSINodePlugins?.[volume.PluginID];
      putCsiClaim(tx, {
        ...csiClaimModeOf(request),
        Namespace: alloc.Namespace,
        VolumeID: volumeId,
        AllocID: ID,
        NodeID: alloc.NodeID,
        ExternalNodeID: attachesVolumes(tx, volume.PluginID) ? (plugin?.NodeInfo?.ID ?? '') : '',
        State: 'published',
      });
    }
  }
}

/** Nomad redacts the mount flags and omits the secrets. */
function storedVolume(volume: CSIVolume): CSIVolume {
  const { Allocations: _, MountOptions: options, ...own } = volume;
  return {
    ...own,
    Secrets: null,
    MountOptions: options && { ...options, MountFlags: null },
    ReadAllocs: null,
    WriteAllocs: null,
    AccessMode: '',
    AttachmentMode: '',
  };
}
