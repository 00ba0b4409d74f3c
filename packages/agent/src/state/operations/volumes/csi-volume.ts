// SPDX-License-Identifier: MPL-2.0
// State operations for CSI volumes and their claims. A claim is created in the same commit as the placement, so that
// two plans can't give one volume to two writers.

import type { Allocation } from '@serai/api';
import { AppError } from '#base';
import {
  type CsiClaimRow,
  type CsiVolumeRow,
  csiClaimError,
  csiClaimModeOf,
  csiRequestsOf,
  isTerminal,
} from '#model';
import { csiClaimKey, csiVolumeKey } from '../../tables/keys.ts';
import type { Tx } from '../../tx.ts';

type NewRow<R> = Omit<R, 'CreateIndex' | 'ModifyIndex'>;

/** Creates or updates a CSI volume. @throws AppError `conflict` if its plugin ID or external ID would change */
export function putCsiVolume(tx: Tx, given: NewRow<CsiVolumeRow>): CsiVolumeRow {
  const before = tx.csiVolume(given.Namespace, given.ID);
  for (const field of ['PluginID', 'ExternalID'] as const) {
    const was = before?.Volume[field];
    if (was !== undefined && was !== given.Volume[field])
      throw new AppError(
        'conflict',
        `volume ${given.ID} keeps its ${field}, which is ${JSON.stringify(was)}: deregister it first, or choose another id`,
      );
  }
  const indexes = { CreateIndex: before?.CreateIndex ?? tx.index, ModifyIndex: tx.index };
  const row = { ...given, Volume: { ...given.Volume, ...indexes }, ...indexes };
  tx.put('csiVolumes', row);
  return row;
}

/** Deletes a CSI volume. @throws AppError `conflict` if it is claimed and `force` is not set, or `not-found` */
export function deleteCsiVolume(
  tx: Tx,
  { namespace, id, force }: { readonly namespace: string; readonly id: string; readonly force: boolean },
): void {
  if (!tx.csiVolume(namespace, id)) throw new AppError('not-found', `volume not found: ${id}`);
  const claims = tx.csiClaims(namespace, id);
  const inUse = claims.find((claim) => isClaimInUse(tx, claim));
  if (inUse && !force)
    throw new AppError('conflict', `volume in use: ${id} by allocation ${inUse.AllocID}`, { status: 500 });
  for (const claim of claims) tx.delete('csiClaims', csiClaimKey(claim));
  tx.delete('csiVolumes', csiVolumeKey(namespace, id));
}

/** Whether a claim's allocation runs, or its volume may still be mounted or attached. */
function isClaimInUse(tx: Tx, { AllocID, State }: CsiClaimRow): boolean {
  const alloc = tx.alloc(AllocID);
  return State !== 'reserved' || (alloc !== undefined && !isTerminal(alloc));
}

/** Creates reserved claims on the CSI volumes that a new allocation requests. */
export function reserveCsiVolumes(tx: Tx, alloc: Allocation): void {
  for (const { volumeId, request } of csiRequestsOf(alloc)) {
    if (!tx.csiVolume(alloc.Namespace, volumeId)) continue;
    tx.put('csiClaims', {
      ...csiClaimModeOf(request),
      Namespace: alloc.Namespace,
      VolumeID: volumeId,
      AllocID: alloc.ID,
      NodeID: alloc.NodeID,
      ExternalNodeID: '',
      State: 'reserved',
      CreateIndex: tx.index,
      ModifyIndex: tx.index,
    });
  }
}

/**
 * Marks a CSI claim as published, after which the volume may be attached and mounted on the node.
 * @throws AppError `unavailable` while there are conflicting claims, which may be about to be released
 */
export function publishCsiClaim(tx: Tx, claim: NewRow<CsiClaimRow>): void {
  const volume = tx.csiVolume(claim.Namespace, claim.VolumeID);
  if (!volume) throw new AppError('not-found', `volume not found: ${claim.VolumeID}`);
  const others = tx
    .csiClaims(claim.Namespace, claim.VolumeID)
    .filter(({ AllocID, State }) => AllocID !== claim.AllocID && State !== 'reserved');
  const refusal = csiClaimError(volume.Volume, claim, others);
  if (refusal !== undefined)
    throw new AppError(
      others.length === 0 ? 'invalid' : 'unavailable',
      others[0] ? `${refusal}: allocation ${others[0].AllocID} still has it` : refusal,
    );
  putCsiClaim(tx, claim);
}

/** Creates or updates an allocation's claim on a CSI volume, without checking for conflicts. */
export function putCsiClaim(tx: Tx, claim: NewRow<CsiClaimRow>): void {
  const before = tx.get('csiClaims', csiClaimKey(claim));
  tx.put('csiClaims', { ...claim, CreateIndex: before?.CreateIndex ?? tx.index, ModifyIndex: tx.index });
}

/** Deletes an allocation's claim on a CSI volume. */
export function deleteCsiClaim(tx: Tx, claim: CsiClaimRow): void {
  tx.delete('csiClaims', csiClaimKey(claim));
}
