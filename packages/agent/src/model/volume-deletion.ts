// SPDX-License-Identifier: MPL-2.0
// The mark of a dynamic host volume whose node may have been told to delete it.

import type { HostVolume } from '@serai/api';

/** A dynamic host volume as the servers store it. */
export interface HostVolumeRow extends HostVolume {
  /** The index of the write that began its deletion. */
  readonly DeleteIndex?: number;
}

/** Whether a volume is marked for deletion. Any later write voids the mark, so a restored row can't inherit it. */
export const isBeingDeleted = (volume: HostVolumeRow): boolean =>
  volume.DeleteIndex !== undefined && volume.DeleteIndex === volume.ModifyIndex;

/** Milliseconds for which the servers repeat an unconfirmed deletion. After that, nobody expects it anymore. */
const maxDeletionAgeMs = 3_600_000;

/** Whether a person must decide to delete a marked volume again, or to keep what is left of it. */
export const isDeletionOverdue = (volume: HostVolume, nowMs: number): boolean =>
  isBeingDeleted(volume) && nowMs - volume.ModifyTime / 1e6 > maxDeletionAgeMs;

/** Returns a marked volume whose deletion the servers no longer repeat. */
export const withOverdueDeletion = (volume: HostVolume): HostVolume => ({
  ...volume,
  ModifyTime: volume.ModifyTime - (maxDeletionAgeMs + 1) * 1e6,
});

/** Says why a marked volume can't be used. */
export const beingDeletedReason = ({ Name, NodeID }: HostVolume, nodeName = NodeID): string =>
  `volume ${Name} is being deleted on node ${nodeName}`;
