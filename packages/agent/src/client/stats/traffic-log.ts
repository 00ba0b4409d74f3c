// SPDX-License-Identifier: MPL-2.0
// The history of the requests that one node's ingress has served, in memory. Pure: the caller passes in the time.

import {
  decode,
  int,
  latencyBoundsMs,
  list,
  type Static,
  str,
  struct,
  type TrafficPoint,
  type UsageRange,
  usageRanges,
} from '@serai/api';
import type { IngressTraffic } from '#ingress';
import { evictedHistories } from './eviction.ts';
import { IntervalRing } from './interval-ring.ts';

/**
 * Maximum number of services whose request history an ingress node keeps. Beyond it, the namespace with the most loses
 * the one that has been idle for the longest.
 */
export const maxTrafficHistories = 500;

/** An interval has the requests, the errors, and the buckets of the latency histogram. */
const fields = 2 + latencyBoundsMs.length + 1;

const Subject = struct('TrafficSubject', { Namespace: str, JobID: str, Service: str });
type TrafficSubject = Static<typeof Subject>;

/** One line of the history file. Rings holds the hour and the day. */
const Saved = struct('SavedTraffic', { Subject, LastSeconds: int, Rings: list(str) });

interface Series {
  readonly subject: TrafficSubject;
  lastSeconds: number;
  readonly rings: Readonly<Record<UsageRange, IntervalRing>>;
}

const keyOf = ({ Namespace, JobID, Service }: TrafficSubject): string =>
  JSON.stringify([Namespace, JobID, Service]);

const newSeries = ({ Namespace, JobID, Service }: TrafficSubject, saved: readonly string[] = []): Series => ({
  subject: { Namespace, JobID, Service },
  lastSeconds: 0,
  rings: {
    hour: new IntervalRing(usageRanges.hour, fields, saved[0]),
    day: new IntervalRing(usageRanges.day, fields, saved[1]),
  },
});

/** A day of requests, errors and latencies for each service that a node's ingress publishes. */
export class TrafficLog {
  readonly #series = new Map<string, Series>();

  get isEmpty(): boolean {
    return this.#series.size === 0;
  }

  /** Adds one report of an ingress process to the current interval. */
  add(traffic: readonly IngressTraffic[], nowSeconds: number): void {
    for (const each of traffic) {
      const key = keyOf(each);
      const series = this.#series.get(key) ?? newSeries(each);
      this.#series.set(key, Object.assign(series, { lastSeconds: nowSeconds }));
      const counts = [each.Requests, each.Errors, ...(each.Latencies ?? [])];
      for (const ring of Object.values(series.rings)) {
        const row = ring.current(nowSeconds);
        row.set(row.map((sum, at) => sum + (counts[at] ?? 0)));
      }
    }
    if (this.#series.size > maxTrafficHistories) this.prune(nowSeconds);
  }

  /** Drops the histories that have had no request for a day or exceed the limit. */
  prune(nowSeconds: number): void {
    for (const { subject } of evictedHistories([...this.#series.values()], maxTrafficHistories, nowSeconds))
      this.#series.delete(keyOf(subject));
  }

  /** Returns the intervals in which a job's services had requests. Only the servers know their groups. */
  ofJob(job: Omit<TrafficSubject, 'Service'>, range: UsageRange, nowSeconds: number): TrafficPoint[] {
    return [...this.#series.values()]
      .filter(({ subject }) => subject.Namespace === job.Namespace && subject.JobID === job.JobID)
      .flatMap(({ subject: { Service }, rings }) =>
        Array.from(rings[range].rows(nowSeconds), ([Time, [Requests = 0, Errors = 0, ...Latencies]]) => ({
          Service,
          Group: '',
          Time,
          Requests,
          Errors,
          Latencies,
        })),
      );
  }

  /** Returns one line of JSON per history. */
  *encode(): Generator<string> {
    for (const { subject, lastSeconds, rings } of this.#series.values()) {
      const Rings = [rings.hour.encode(), rings.day.encode()];
      yield `${JSON.stringify({ Subject: subject, LastSeconds: lastSeconds, Rings })}\n`;
    }
  }

  /** Restores one line of `encode`. Throws if it is damaged. */
  restore(line: string): void {
    const { Subject: subject, LastSeconds, Rings } = decode(Saved, JSON.parse(line));
    this.#series.set(keyOf(subject), { ...newSeries(subject, Rings ?? []), lastSeconds: LastSeconds });
  }
}
