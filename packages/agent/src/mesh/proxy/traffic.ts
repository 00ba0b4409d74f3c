// SPDX-License-Identifier: MPL-2.0
// Counts mesh connections per pair of services, in bounded memory.

import type { MeshTraffic } from '@serai/api';

/** Maximum number of callers that are counted separately for one mesh service on a node. Further ones count as unknown. */
const maxCountedSources = 256;

/**
 * Mutable counters of the service mesh traffic between one source and one destination service, which the proxy updates
 * in place.
 */
export type MeshCounters = { -readonly [K in keyof MeshTraffic]: MeshTraffic[K] };

const summed = ['Connections', 'Denied', 'Failed', 'BytesSent', 'BytesReceived'] as const;

/** Returns the identity of the service on the reporting node that mesh traffic counters belong to. */
export const localIdentityOf = (of: Pick<MeshTraffic, 'Direction' | 'Source' | 'Destination'>): string =>
  of.Direction === 'inbound' ? of.Destination : of.Source;

/** A table of mesh traffic counters by direction, source and destination. */
export class MeshTrafficTable {
  readonly #byLocal = new Map<string, Map<string, MeshCounters>>();

  /** Returns a pair's counters, creating them if needed. */
  of(Direction: string, source: string, Destination: string): MeshCounters {
    const local = localIdentityOf({ Direction, Source: source, Destination });
    const peers = this.#byLocal.get(local) ?? new Map<string, MeshCounters>();
    this.#byLocal.set(local, peers);
    const isFull = peers.size >= maxCountedSources && !peers.has(`${Direction} ${source} ${Destination}`);
    const Source = isFull && Direction === 'inbound' ? '' : source;
    const key = `${Direction} ${Source} ${Destination}`;
    const counters = peers.get(key) ?? {
      Direction,
      Source,
      Destination,
      Connections: 0,
      Open: 0,
      Denied: 0,
      Failed: 0,
      BytesSent: 0,
      BytesReceived: 0,
      LastError: '',
      LastErrorMs: 0,
      LastAddress: '',
    };
    peers.set(key, counters);
    return counters;
  }

  /** Adds counts from another process, except for Open, which is no running total. Its values are not trusted. */
  add(traffic: MeshTraffic): MeshCounters {
    const text = (value: unknown): string => String(value).slice(0, 300);
    const direction = traffic.Direction === 'inbound' ? 'inbound' : 'outbound';
    const counters = this.of(direction, text(traffic.Source), text(traffic.Destination));
    for (const field of summed) counters[field] += Math.max(0, Math.trunc(traffic[field]) || 0);
    if (traffic.LastErrorMs > counters.LastErrorMs) {
      counters.LastErrorMs = Math.trunc(traffic.LastErrorMs);
      counters.LastError = text(traffic.LastError);
      counters.LastAddress = text(traffic.LastAddress);
    }
    return counters;
  }

  list(): MeshCounters[] {
    return [...this.#byLocal.values()].flatMap((peers) => [...peers.values()]);
  }

  /** Drops the counters of the local services for which `keeps` is false. */
  retain(keeps: (identity: string) => boolean): void {
    for (const identity of this.#byLocal.keys()) if (!keeps(identity)) this.#byLocal.delete(identity);
  }
}
