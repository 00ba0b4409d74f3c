// SPDX-License-Identifier: MPL-2.0
// Recognizes what servers of earlier releases have left in the state. Pure.

import type { Allocation, HostVolume } from '@serai/api';

/** Whether a volume got allocations after it was marked for deletion. A leader of 0.4.0 ignores the mark. */
export const wasUsedDespiteDeletion = (volume: HostVolume, users: readonly Allocation[]): boolean =>
  users.some(({ CreateIndex }) => CreateIndex > volume.ModifyIndex);

/** Explains a trial restore that lacks `IsMuted`. It may be in production by now, so it stays as it is. */
export const unmutedTrialReason =
  'the backup target belongs to the source cluster. As a trial from Serai 0.4.0, it still sends alerts, pings and logs, and orders certificates';
