// SPDX-License-Identifier: MPL-2.0
// The DNS server's settings: Consul's `dns_config`, `domain` and `alt_domain`, with defaults applied.

/** The settings that determine how DNS queries are answered. */
export interface DnsSettings {
  /** This agent's datacenter. */
  readonly datacenter: string;
  /** The catalog's domains, without leading or trailing dots. The first is the primary one. */
  readonly domains: readonly [string, ...string[]];
  readonly nodeTtl: number;
  /** In seconds, keyed by service name, `prefix*` or `*`. */
  readonly serviceTtl: Readonly<Record<string, number>>;
  /** Whether to also exclude instances in the warning state. */
  readonly onlyPassing: boolean;
  readonly allowStale: boolean;
  readonly maxStaleMs: number;
  /** The maximum age of a cached catalog result. */
  readonly maxAgeMs: number;
  /** Whether truncated UDP responses set the TC flag, so that clients retry over TCP. */
  readonly enableTruncate: boolean;
  readonly compress: boolean;
  /** The maximum number of answers over UDP for clients without EDNS. */
  readonly udpAnswerLimit: number;
  /** The maximum number of addresses in a response. 0 means no limit. */
  readonly addressLimit: number;
  /** Whether to add node metadata as TXT records next to node addresses. */
  readonly nodeMetaText: boolean;
  readonly authority: {
    readonly refresh: number;
    readonly retry: number;
    readonly expire: number;
    readonly minTtl: number;
  };
}

/** Consul's default DNS settings. */
export const defaultDnsSettings: DnsSettings = {
  datacenter: 'dc1',
  domains: ['consul'],
  nodeTtl: 0,
  serviceTtl: {},
  onlyPassing: false,
  allowStale: true,
  maxStaleMs: 87_600 * 3_600_000,
  maxAgeMs: 0,
  enableTruncate: false,
  compress: true,
  udpAnswerLimit: 3,
  addressLimit: 0,
  nodeMetaText: true,
  authority: { refresh: 3_600, retry: 600, expire: 86_400, minTtl: 0 },
};

/** Returns a service's DNS TTL in seconds, from the exact name or else the longest matching prefix. */
export function serviceTtl({ serviceTtl: ttls }: DnsSettings, service: string): number {
  if (Object.hasOwn(ttls, service)) return ttls[service] ?? 0;
  let best = -1;
  let ttl = 0;
  for (const [pattern, seconds] of Object.entries(ttls)) {
    const start = pattern.slice(0, -1);
    if (!pattern.endsWith('*') || start.length <= best || !service.startsWith(start)) continue;
    best = start.length;
    ttl = seconds;
  }
  return ttl;
}
