// SPDX-License-Identifier: MPL-2.0
// The agent's clock, and its reaction when the system clock jumps.

import { type Clock, JumpTolerantClock, type Logger, type Metrics, systemClock } from '#base';

interface Parts {
  readonly log: Logger;
  readonly metrics: Metrics;
  /** Undefined unless a server is running. */
  readonly server: { transferLeadership(): Promise<void> } | undefined;
}

/**
 * Creates the agent's clock, which ignores a large jump of the system time until it persists. `parts` returns the
 * components that react to a jump, and is called only when one occurs.
 */
export function agentClock(parts: () => Parts): Clock {
  return new JumpTolerantClock({ clock: systemClock, onJump: (stepMs) => jumped(stepMs, parts()) });
}

/** TLS uses the system clock, so a server with a wrong one cannot talk to its peers and steps down. */
function jumped(stepMs: number, { log, metrics, server }: Parts): void {
  const by_seconds = Math.round(stepMs / 1_000);
  log.error('the system clock jumped: the new time is accepted if it holds for 5 minutes', { by_seconds });
  metrics.incr('serai.clock_jumps');
  server?.transferLeadership().catch((error: unknown) => {
    log.warn('failed to transfer leadership to another server', { error });
  });
}
