// SPDX-License-Identifier: MPL-2.0
// Waits for Docker or Podman while an agent restores its allocations, because the agent may start first.

import { AppError, type Clock } from '#base';

/** Maximum time in milliseconds that a restored network or task waits for Docker or Podman. Then restoring it fails. */
const maxDaemonWaitMs = 120_000;
/** Pause in milliseconds between two attempts while the daemon is unreachable. */
const daemonRetryMs = 5_000;

/** Repeats `work` while it fails because a container daemon is unreachable. `onWait` receives the first error's message. */
export async function retryWhileDaemonIsDown<T>(
  work: () => Promise<T>,
  {
    clock,
    signal,
    onWait,
  }: { readonly clock: Clock; readonly signal: AbortSignal; readonly onWait: (message: string) => void },
): Promise<T> {
  const endMs = clock.monotonicMs() + maxDaemonWaitMs;
  for (let attempt = 0; ; attempt++) {
    try {
      return await work();
    } catch (error) {
      const failure = AppError.from(error);
      if (!failure.context?.['daemonUnreachable'] || clock.monotonicMs() >= endMs) throw error;
      if (attempt === 0) onWait(failure.message);
    }
    await clock.sleep(daemonRetryMs, signal);
  }
}
