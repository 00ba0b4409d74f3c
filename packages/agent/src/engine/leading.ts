// SPDX-License-Identifier: MPL-2.0
// Leadership of an engine with one server: always the leader.

import { untilAborted } from '#base';
import type { Leadership } from './contract.ts';

/**
 * Reports leadership for a storage engine with a single server, which needs no election: yields `leader`, then waits
 * until one of the signals aborts.
 */
export async function* alwaysLeader(
  ...ends: readonly (AbortSignal | undefined)[]
): AsyncGenerator<Leadership> {
  const signals = ends.filter((end) => end !== undefined);
  if (signals.some((signal) => signal.aborted)) return;
  yield 'leader';
  await untilAborted(AbortSignal.any(signals));
}
