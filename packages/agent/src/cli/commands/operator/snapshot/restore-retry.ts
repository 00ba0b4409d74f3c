// SPDX-License-Identifier: MPL-2.0
// Repeats a snapshot restore that a leader change interrupted.

import { ApiError, hasApiReason } from '@serai/api';
import { retry } from '#base';
import type { CommandContext } from '../../../command.ts';

/** Maximum number of times that a snapshot is sent again after a leader change. After that, the restore fails. */
const maxRestoreRetries = 4;
/** Delay before a snapshot is sent again, in milliseconds. It lets the servers learn of the new leader. */
const retryDelayMs = 2_000;

interface RetryContext extends Pick<CommandContext, 'signal'> {
  readonly clock: Pick<CommandContext['clock'], 'sleep' | 'monotonicMs'>;
  readonly ui: Pick<CommandContext['ui'], 'warn'>;
}

/** Runs a snapshot restore, and repeats it if the servers report that a leader change kept it from changing anything. */
export async function retryAfterLeaderChange(
  { clock, signal, ui }: RetryContext,
  restore: () => Promise<unknown>,
): Promise<void> {
  const when = (error: unknown) =>
    hasApiReason(error, 'no-leader') || (error instanceof ApiError && error.status === 409);
  const onWait = () => ui.warn('The leader changed or is not known, and nothing was restored: retrying');
  await retry(
    { clock, signal },
    { everyMs: retryDelayMs, retries: maxRestoreRetries, when, onWait },
    restore,
  );
}
