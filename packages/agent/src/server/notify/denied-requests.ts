// SPDX-License-Identifier: MPL-2.0

import { failureTexts } from '#audit';
import type { NotifyContext } from './context.ts';

/** Returns the number of requests that this server denied in the last minute. */
export function recentDenialCount({ denials, recentCalls, clock }: NotifyContext): number {
  const since = new Date(clock.nowMs() - 60_000).toISOString();
  // The denial log counts what the ACL system rejected. The web UI's port and Consul's API deny requests without it.
  const others = (recentCalls?.() ?? []).filter(
    ({ error, explanationId, verb, time }) =>
      error === failureTexts.denied && explanationId === '' && verb !== 'RPC' && time >= since,
  );
  return denials.recentCount() + others.length;
}
