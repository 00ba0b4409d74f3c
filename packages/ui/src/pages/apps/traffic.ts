// SPDX-License-Identifier: MPL-2.0
// What an app's recorded requests say. Pure.

import { latencyBoundsMs, sumTrafficPoints, type TrafficPoint, type UsageHistory } from '@serai/api';

/** Requests count as failing from this share of errors. */
const failingShare = 0.05;
/** Fewer errors than this are ignored if other requests succeeded. */
const minErrors = 3;
/** A service has recovered once an interval has no error where this many were to be expected. */
const missedErrors = 5;
/** The time up to a service's latest request that shows how it is doing, in seconds. */
const windowSeconds = 60;
/** How long a service's latest request says anything about the present, in seconds. */
const rememberedSeconds = 300;

/** A service whose latest requests fail. */
export interface FailingRequests {
  readonly group: string;
  readonly requests: number;
  readonly errors: number;
  readonly sinceMs: number;
}

/**
 * Returns the services whose latest requests fail, from the history of the last hour.
 * @param changedMs when the app's latest change ended. One that was followed only by good requests has fixed the errors.
 */
export function failingRequests(
  { Traffic, Until }: Pick<UsageHistory, 'Traffic' | 'Until'>,
  changedMs = 0,
): FailingRequests[] {
  const all = sumTrafficPoints(Traffic ?? [], ({ Group }) => Group);
  return [...new Set(all.map(({ Group }) => Group))].flatMap((group) => {
    const points = all.filter(({ Group }) => Group === group);
    const { Time: last = 0, Requests: lastRequests = 0, Errors: lastErrors = 0 } = points.at(-1) ?? {};
    const recent = points.filter(({ Time }) => Time > last - windowSeconds);
    const requests = recent.reduce((sum, { Requests }) => sum + Requests, 0);
    const errors = recent.reduce((sum, { Errors }) => sum + Errors, 0);
    // A sudden failure shows in the latest interval first.
    const isFailing =
      errors >= Math.min(minErrors, requests) &&
      (errors >= requests * failingShare || lastErrors >= Math.max(minErrors, lastRequests * failingShare));
    const hasRecovered =
      lastErrors === 0 && (lastRequests * errors) / (requests - lastRequests) >= missedErrors;
    const sinceChange = points.filter(({ Time }) => Time * 1000 >= changedMs);
    const isFixed = sinceChange.length > 0 && sinceChange.every(({ Errors }) => Errors === 0);
    if (!isFailing || hasRecovered || isFixed || Until - last > rememberedSeconds) return [];
    return { group, requests, errors, sinceMs: onsetOf(points) * 1000 };
  });
}

/** Returns when the latest run of errors began. Less than a minute of good requests does not interrupt it. */
function onsetOf(points: readonly TrafficPoint[]): number {
  let since = points.at(-1)?.Time ?? 0;
  for (const { Time, Requests, Errors } of points.toReversed()) {
    if (Errors >= Requests * failingShare) since = Time;
    else if (since - Time >= windowSeconds) break;
  }
  return since;
}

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
