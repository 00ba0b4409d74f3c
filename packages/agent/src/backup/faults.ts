// SPDX-License-Identifier: MPL-2.0
// The causes of a failed backup, restore or move that callers tell apart, also across RPC. Pure.

import { AppError, type ErrorCode } from '#base';

const codes = {
  'pause-too-long': 'timeout',
  'target-stalled': 'timeout',
  'target-full': 'unavailable',
  'target-denied': 'unavailable',
  'target-unreachable': 'unavailable',
  'disk-full': 'unavailable',
  'dump-failed': 'unavailable',
  'dump-stalled': 'timeout',
  'load-stalled': 'timeout',
  'copy-stalled': 'timeout',
  'not-restorable': 'invalid',
  'not-rehearsed': 'unavailable',
  'volume-exists': 'conflict',
  'stage-stale': 'conflict',
  'writer-starting': 'conflict',
} as const satisfies Record<string, ErrorCode>;

/** A cause of a failed backup, restore or move. */
export type BackupFault = keyof typeof codes;

/** Creates an error with a cause that `backupFaultOf` returns. */
export const backupError = (backupFault: BackupFault, message: string): AppError =>
  new AppError(codes[backupFault], message, { context: { backupFault } });

/** Returns the cause of an error of restic or of a backup request to a node, if it is a known one. */
export function backupFaultOf(error: unknown): BackupFault | undefined {
  const fault = AppError.from(error).context['backupFault'];
  return typeof fault === 'string' && Object.hasOwn(codes, fault) ? (fault as BackupFault) : undefined;
}
