// SPDX-License-Identifier: MPL-2.0
// Retries joining other servers until one responds: quickly at first, then at the configured interval.

import { AppError, backoffMs, type Clock, type Logger } from '#base';
import type { Membership } from '#gossip';

/** Before the second attempt, in milliseconds; it doubles up to the configured interval. */
const firstRetryMs = 1000;

export interface JoinAttempts {
  readonly addresses: readonly string[];
  /** attempts; 0: for ever */
  readonly max: number;
  readonly intervalMs: number;
  /** it is not needed any more */
  readonly isDone?: () => boolean;
}

export interface JoinerDependencies {
  readonly membership: Pick<Membership, 'join'>;
  readonly clock: Clock;
  readonly log: Logger;
  /** Something that may help before the next attempt: keys that changed meanwhile. */
  readonly afterFailure: (signal: AbortSignal) => Promise<void>;
}

/**
 * Retries joining the gossip pool, with backoff, until it succeeds. @throws AppError of the last attempt once `max` is
 * reached
 */
export async function keepJoining(
  { addresses, max, intervalMs, isDone = () => false }: JoinAttempts,
  { membership, clock, log, afterFailure }: JoinerDependencies,
  signal: AbortSignal,
): Promise<void> {
  for (let attempt = 1; !signal.aborted && !isDone(); attempt++) {
    const delayMs = backoffMs({ minMs: firstRetryMs, maxMs: intervalMs }, attempt - 1);
    try {
      const { joined } = await membership.join(addresses);
      log.info('joined other servers', { servers: joined });
      return;
    } catch (error) {
      if (max > 0 && attempt >= max) {
        throw new AppError('unavailable', `no server answered after ${attempt} attempts to join`, {
          cause: error,
        });
      }
      log.warn('no server to join yet', { attempt, retry_in: `${delayMs}ms` });
    }
    await afterFailure(signal);
    await clock.sleep(delayMs, signal);
  }
}
