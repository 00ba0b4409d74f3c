// SPDX-License-Identifier: MPL-2.0
// The leader's limits on the orders of a node of 0.4.0, which does not detect its own stalls.

/** Timeout in milliseconds for such a node to report new progress of a backup. */
export const oldBackupTimeoutMs = 3_600_000;
/** Timeout in milliseconds for its other orders, some of which report no progress. */
export const oldOrderTimeoutMs = 86_400_000;
