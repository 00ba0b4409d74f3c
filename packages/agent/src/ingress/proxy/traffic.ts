// SPDX-License-Identifier: MPL-2.0
// Counts the requests, errors and latencies of jobs' routes between two reports of the ingress process.

import { latencyBoundsMs } from '@serai/api';
import type { IngressTraffic } from './config.ts';
import type { Route } from './route-table.ts';

interface Counts {
  Requests: number;
  Errors: number;
  readonly Latencies: number[];
}

/** Counts finished requests by route. It runs for every request, so it allocates only for a route's first one. */
export class TrafficCounter {
  readonly #counts = new Map<Route, Counts>();

  /** @param latencyMs undefined if the ingress responded without trying a backend, as for a redirect */
  count(route: Route, status: number, latencyMs: number | undefined): void {
    let counts = this.#counts.get(route);
    if (!counts) {
      counts = { Requests: 0, Errors: 0, Latencies: new Array<number>(latencyBoundsMs.length + 1).fill(0) };
      this.#counts.set(route, counts);
    }
    counts.Requests += 1;
    if (status >= 500) counts.Errors += 1;
    if (latencyMs === undefined) return;
    let bucket = 0;
    while (latencyMs > (latencyBoundsMs[bucket] ?? Number.POSITIVE_INFINITY)) bucket += 1;
    counts.Latencies[bucket] = (counts.Latencies[bucket] ?? 0) + 1;
  }

  /** Returns the counts of the routes that belong to a job, and starts again from zero. */
  take(): IngressTraffic[] {
    const all = [...this.#counts].flatMap(([{ spec }, counts]) =>
      spec.JobID === ''
        ? []
        : { Namespace: spec.Namespace, JobID: spec.JobID, Service: spec.Service, ...counts },
    );
    this.#counts.clear();
    return all;
  }
}
