// SPDX-License-Identifier: MPL-2.0
// Reads the latency histograms of an app's requests. Pure.

import { latencyBoundsMs } from '@serai/api';

/** Estimates the 95th percentile of a latency histogram in milliseconds. Returns undefined if it is empty. */
export function latencyP95(counts: readonly number[]): number | undefined {
  let rank = counts.reduce((sum, count) => sum + count, 0) * 0.95;
  for (const [at, count] of counts.entries()) {
    const lower = latencyBoundsMs[at - 1] ?? 0;
    if (count > 0 && rank <= count) return lower + ((latencyBoundsMs[at] ?? lower) - lower) * (rank / count);
    rank -= count;
  }
  return undefined;
}
