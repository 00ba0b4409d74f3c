// SPDX-License-Identifier: MPL-2.0
// The agent's clock, and its reaction when the system clock jumps.

import { type Clock, JumpTolerantClock, type Logger, type Metrics, systemClock } from '#base';

interface Parts {
  readonly log: Logger;
  readonly metrics: Metrics;
  /** undefined: none runs here, or not yet */
  readonly server: { standBack(): Promise<void> } | undefined;
}

/** Creates the agent's clock, which delays accepting clock jumps. `parts` is called only when a jump occurs. */
export function agentClock(parts: () => Parts): Clock {
  return new JumpTolerantClock({ clock: systemClock, onJump: (stepMs) => jumped(stepMs, parts()) });
}

/** TLS asks the machine: while its clock is wrong this server and the others do not understand each other. */
function jumped(stepMs: number, { log, metrics, server }: Parts): void {
  const by_seconds = Math.round(stepMs / 1_000);
  log.error("this machine's clock was set: it is believed if it stays so for 5 minutes", { by_seconds });
  metrics.incr('serai.clock_jumps');
  server?.standBack().catch((error: unknown) => {
    log.warn('no other server leads in place of this one', { error });
  });
}
