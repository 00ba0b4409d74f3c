// SPDX-License-Identifier: MPL-2.0
// Reads the generation of a volume's record. A server of 0.4.0 keeps only `Pinned`: whether it is above 0.

/** Returns how often a volume was restored or moved. Above 0, other nodes may have an outdated copy. */
export const volumeGeneration = (record: {
  readonly Generation?: number;
  readonly Pinned: boolean;
}): number => (record.Pinned ? record.Generation || 1 : 0);
