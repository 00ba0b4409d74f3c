// SPDX-License-Identifier: MPL-2.0
// What an agent and its ingress process exchange. The process outlives upgrades of the agent, so these formats may only
// gain optional fields.

import type { IngressKeyPair, IngressRoute, IngressView, TrafficPoint } from '@serai/api';

/** A port on which the ingress process listens. */
export interface IngressListener {
  readonly kind: 'http' | 'https' | 'tcp';
  readonly port: number;
  /** Names of socket grants. A later one is used if the host lacks the address family of those before. */
  readonly sockets: readonly string[];
}

/** The complete configuration of the ingress process. */
export interface IngressProxyConfig {
  readonly listeners: readonly IngressListener[];
  /** The networks of load balancers whose `X-Forwarded-For` and `X-Forwarded-Proto` are believed. */
  readonly trustedProxies: readonly string[];
  /** The networks of load balancers whose connections start with a PROXY protocol header. */
  readonly proxyProtocolFrom?: readonly string[] | undefined;
  readonly accessLog: boolean;
  /** The value of `ingress.capacity`. Without it, or with 0, the capacity follows from the machine's memory. */
  readonly capacity?: number | undefined;
  /** The node's name, which backends get as `X-Forwarded-Server`. */
  readonly nodeName?: string | undefined;
  readonly view: IngressView;
  /** Whether the process is about to be stopped. */
  readonly isStopping?: boolean;
  /** Whether the agent can't reach the servers' leader, so that the routes may be stale. */
  readonly isCutOff?: boolean;
  /** When backends whose identity is not verified stop getting requests, in Unix milliseconds. */
  readonly backendsExpireAtMs?: number | undefined;
  /** The allocations that the agent has seen on its own node. Routes without a guard keep them until this later time. */
  readonly localBackends?: { readonly allocIds: readonly string[]; readonly expireAtMs: number } | undefined;
  readonly keyPairs: readonly IngressKeyPair[];
  /** The certificates that answer the view's ACME challenges in a TLS handshake. */
  readonly challengeKeyPairs?: readonly IngressKeyPair[] | undefined;
  /** How the certificate of the agent's web UI port is verified. A task could take that port while the agent is down. */
  readonly agentTls?: { readonly ca: string; readonly servername: string } | undefined;
  /** The ingress's own credential in the service mesh, once a backend needs it. */
  readonly mesh?:
    | { readonly rootsPem: string; readonly trustDomain: string; readonly cert: string; readonly key: string }
    | undefined;
}

/** The finished requests of one of a job's routes. */
export type IngressTraffic = Pick<IngressRoute, 'Namespace' | 'JobID' | 'Service'> &
  Pick<TrafficPoint, 'Requests' | 'Errors' | 'Latencies'>;

/** What the ingress process reports about the time since its last report. */
export interface IngressProxyReport {
  /** The keys of backends that were removed from the routes but still have requests in flight. */
  readonly draining: readonly string[];
  /** Why the last connection to a backend failed, by its connection key, and why a route's requests keep failing, by its failure key. */
  readonly unreachable?: Readonly<Record<string, string>>;
  /** Since when each of those has been reported, in Unix milliseconds. The process outlives agents and leaders. */
  readonly failingSinceMs?: Readonly<Record<string, number>>;
  readonly connections: number;
  /** When it last told a load balancer that it is ready, in Unix milliseconds. */
  readonly readyAtMs?: number | undefined;
  /** See `forPreviousRelease`. */
  readonly sharesCounts?: true;
  /** Set if the node was recently near its capacity, can't apply the configured one, or has rejected connections. */
  readonly capacityProblem?: { readonly what: string; readonly fix: string } | undefined;
  /** Finished requests, by namespace and status class such as `2xx`. */
  readonly requests: readonly (readonly [namespace: string, code: string, count: number])[];
  /** What no agent receives is dropped, since it would count for a later time. */
  readonly traffic?: readonly IngressTraffic[];
  readonly accessLog: readonly Readonly<Record<string, string | number>>[];
  /** The number of access log entries that were left out because there were too many. */
  readonly dropped: number;
  /** Absent while the process is being replaced. */
  readonly load?: {
    /** The share of the last second for which it was busy, from 0 to 1. */
    readonly busy: number;
    /** When it started, in Unix milliseconds. */
    readonly startedMs: number;
    readonly isStandby: boolean;
  };
}

/** What an agent tells one of several ingress processes. */
export interface IngressProxyOrder {
  /** Whether to leave new connections to the others. */
  readonly standby?: boolean;
  /** Ask some clients to reconnect, so that they move to the others. */
  readonly shed?: true;
}
