// SPDX-License-Identifier: MPL-2.0
// The leader's limits on the orders of a node of 0.4.0, which does not detect its own stalls.

/** Timeout in milliseconds for a node of 0.4.0 to report new progress of a backup. */
export const oldBackupTimeoutMs = 3_600_000;
/** Timeout in milliseconds for other requests to such a node, some of which report no progress. */
export const oldOrderTimeoutMs = 86_400_000;
