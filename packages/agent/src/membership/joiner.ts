// SPDX-License-Identifier: MPL-2.0
// Retries joining other servers until one responds: quickly at first, then at the configured interval.

import { AppError, backoffMs, type Clock, type Logger } from '#base';
import type { Membership } from '#gossip';

/** Delay before the first retry, in milliseconds. It doubles up to the configured interval. */
const firstRetryMs = 1000;

/** Which gossip addresses to join, and how often to retry. */
export interface JoinAttempts {
  readonly addresses: readonly string[];
  /** Maximum number of attempts; 0 for no limit. */
  readonly max: number;
  readonly intervalMs: number;
  /** Returns true once joining is no longer needed. */
  readonly isDone?: () => boolean;
}

/** The services that `joinWithRetry` uses. */
interface JoinerDependencies {
  readonly membership: Pick<Membership, 'join'>;
  readonly clock: Clock;
  readonly log: Logger;
  /** Runs before each retry, for example to fetch rotated keys. */
  readonly afterFailure: (signal: AbortSignal) => Promise<void>;
}

/**
 * Retries joining the gossip pool, with backoff, until it succeeds.
 * @throws AppError of the last attempt once `max` is reached
 */
export async function joinWithRetry(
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
