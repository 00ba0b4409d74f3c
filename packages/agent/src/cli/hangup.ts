// SPDX-License-Identifier: MPL-2.0
// Lets a migration roll back when its terminal closes, as in a dropped SSH session.

/**
 * Runs `work` with a signal that also aborts on SIGHUP, which would otherwise end the process. A repeated SIGTERM does
 * not end it either: `timeout` sends one to the command and another to its process group.
 */
export async function withHangupAsInterrupt<T>(
  interrupt: AbortSignal,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const hangup = new AbortController();
  const abort = (): void => hangup.abort();
  process.on('SIGHUP', abort);
  process.on('SIGTERM', abort);
  // Writing to a closed terminal fails, and an unhandled stream error would end the process too.
  process.stderr.on('error', abort);
  try {
    return await work(AbortSignal.any([interrupt, hangup.signal]));
  } finally {
    process.off('SIGHUP', abort);
    process.off('SIGTERM', abort);
    process.stderr.off('error', abort);
  }
}
