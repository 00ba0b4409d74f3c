// SPDX-License-Identifier: MPL-2.0
// Counts what is open on an ingress node, in this process and the others, and admits more within the node's capacity.

import type { IngressRoute } from '@serai/api';
import type { Clock } from '#base';
import type { SharedMemory } from '#supervisor';
import {
  type Capacity,
  capacityOf,
  capacityProblem,
  isAssured,
  isWithinShare,
  type ProcessResources,
} from './capacity.ts';
import { SharedCounts } from './shared-counts.ts';

/** Maximum number of client connections to an ingress node beyond its `ingress.capacity`. Further ones are closed. */
const maxSpareIngressConnections = 32_768;
/** Interval in milliseconds at which a process that admits requests exchanges its counts with the others. */
const exchangeMs = 100;
/** Time in milliseconds for which it is reported that the capacity was reached, or that a connection was rejected. */
const rememberedMs = 300_000;
/** The keys of the node's totals. That of a site is its host, and that of a namespace starts with a slash. */
const openKey = '#open';
const connectionsKey = '#connections';

const unsharedProblem = {
  what: "the ingress can't write to /dev/shm, so rate limits and ingress.capacity apply to each of its processes",
  fix: 'free space in /dev/shm, or mount it and restart the machine',
};

/** Why the ingress closes a connection before it has read a request, and what the operator can do. */
const rejections = {
  'address-limit': {
    why: 'that address has reached the limit on open connections of one client',
    fix: 'if it is a load balancer, list it in ingress.proxy_protocol_from and have it send the PROXY protocol, or in ingress.trusted_proxies if it sets X-Forwarded-For',
  },
  'no-proxy-header': {
    why: 'they had no valid PROXY protocol header',
    fix: 'have the load balancer send the header, also with health checks (HAProxy: send-proxy-v2 check-send-proxy), or remove it from ingress.proxy_protocol_from',
  },
} as const;

/** An ingress process's place on its machine. */
export interface ProcessEnvironment {
  readonly pid: number;
  readonly resources: ProcessResources;
  readonly memory: SharedMemory;
}

/** One process's view of how full its ingress node is. */
export class Occupancy {
  readonly #clock: Clock;
  readonly #environment: ProcessEnvironment;
  readonly #connections: () => number;
  readonly #shared: SharedCounts;
  readonly #own = new Map<string, number>();
  /** This process's open units by namespace and host. */
  readonly #sites = new Map<string, Map<string, number>>();
  #others = new Map<string, number>();
  #capacity: Capacity;
  #exchangedMs = Number.NEGATIVE_INFINITY;
  #reachedMs: number | undefined;
  #rejected: { readonly what: string; readonly fix: string; readonly atMs: number } | undefined;

  /** @param connections returns the number of this process's client connections */
  constructor(clock: Clock, environment: ProcessEnvironment, connections: () => number) {
    this.#clock = clock;
    this.#environment = environment;
    this.#connections = connections;
    this.#shared = new SharedCounts(environment.memory, environment.pid);
    this.#capacity = capacityOf(0, environment.resources);
  }

  /** Whether `problem` stays as it is without further calls of `exchange`. */
  get isAtRest(): boolean {
    return this.#reachedMs === undefined && !this.#rejected;
  }

  get problem(): ReturnType<typeof capacityProblem> {
    const isReached = this.#reachedMs !== undefined;
    if (this.#rejected && !isReached) return { what: this.#rejected.what, fix: this.#rejected.fix };
    const problem = capacityProblem(this.#capacity, isReached);
    return problem ?? (this.#environment.memory.isFailing ? unsharedProblem : undefined);
  }

  /** Applies `ingress.capacity`, which is 0 for the default. */
  configure(configured: number): void {
    if (configured === this.#capacity.configured) return;
    this.#capacity = capacityOf(configured, this.#environment.resources);
    this.#reachedMs = undefined;
  }

  /** Makes a rejected connection the `problem` for a while, since it appears in no log or metric. */
  noteRejected(address: string, reason: keyof typeof rejections): void {
    const { why, fix } = rejections[reason];
    const what = `the ingress closed connections from ${address}, because ${why}`;
    this.#rejected = { what, fix, atMs: this.#clock.monotonicMs() };
  }

  /** Publishes this process's counts and reads the others'. Call it every second while there are connections. */
  exchange(): void {
    const atMs = this.#clock.monotonicMs();
    this.#exchangedMs = atMs;
    this.#own.set(connectionsKey, this.#connections());
    this.#others = this.#shared.exchange(this.#own, this.#clock.nowMs());
    if (atMs - (this.#reachedMs ?? atMs) > rememberedMs) this.#reachedMs = undefined;
    if (this.#rejected && atMs - this.#rejected.atMs > rememberedMs) this.#rejected = undefined;
  }

  /** Whether the node takes another client connection, whose site is not known yet. */
  admitsConnection(): boolean {
    this.#refresh();
    const open = this.#connections() + (this.#others.get(connectionsKey) ?? 0);
    if (open < this.#capacity.limit + maxSpareIngressConnections) return true;
    this.#reachedMs = this.#clock.monotonicMs();
    return false;
  }

  /** Counts a request or TCP connection, and returns the function that ends it. Returns undefined if there is no room. */
  admit({ Namespace, Host }: Pick<IngressRoute, 'Namespace' | 'Host'>, units = 1): (() => void) | undefined {
    this.#refresh();
    const namespaceKey = `/${Namespace}`;
    const open = {
      node: this.#total(openKey),
      namespace: this.#total(namespaceKey),
      site: this.#total(Host),
    };
    const sites = this.#sites.get(Namespace) ?? new Map<string, number>();
    if (!isWithinShare(this.#capacity.limit, open)) {
      this.#reachedMs = this.#clock.monotonicMs();
      if (!isAssured(this.#capacity, sites, Host)) return undefined;
    }
    const count = (by: 1 | -1): void => {
      for (const key of [openKey, namespaceKey, Host]) add(this.#own, key, by * units);
      add(sites, Host, by * units);
      if (sites.size > 0) this.#sites.set(Namespace, sites);
      else this.#sites.delete(Namespace);
    };
    count(1);
    return () => count(-1);
  }

  #refresh(): void {
    if (this.#clock.monotonicMs() - this.#exchangedMs >= exchangeMs) this.exchange();
  }

  #total(key: string): number {
    return (this.#own.get(key) ?? 0) + (this.#others.get(key) ?? 0);
  }
}

function add(counts: Map<string, number>, key: string, by: number): void {
  const open = (counts.get(key) ?? 0) + by;
  if (open > 0) counts.set(key, open);
  else counts.delete(key);
}
