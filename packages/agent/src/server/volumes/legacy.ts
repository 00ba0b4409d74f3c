// SPDX-License-Identifier: MPL-2.0
// Recognizes what servers of earlier releases have left in the state. Pure.

import type { Allocation, HostVolume } from '@serai/api';
import type { BackupSourceRow } from '#state';

/** Whether a volume got allocations after it was marked for deletion. A leader of 0.4.0 ignores the mark. */
export const wasUsedDespiteDeletion = (volume: HostVolume, users: readonly Allocation[]): boolean =>
  users.some(({ CreateIndex }) => CreateIndex > volume.ModifyIndex);

/** Whether a repository has an error that may or may not be damage. Serai 0.5.0 did not record which. */
export const hasUnclassifiedError = (row: BackupSourceRow): boolean =>
  row.RepositoryError !== '' && row.RetriedError === undefined;

/** Explains a trial restore that lacks `IsMuted`. It may be in production by now, so it stays as it is. */
export const unmutedTrialReason =
  'the backup target belongs to the source cluster. As a trial from Serai 0.4.0, it still sends alerts, pings and logs, and orders certificates';
