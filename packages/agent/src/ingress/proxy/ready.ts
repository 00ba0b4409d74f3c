// SPDX-License-Identifier: MPL-2.0
// What the ingress answers a load balancer that asks whether this machine should get traffic. Pure.

import type { LocalResponse } from './exchange.ts';

/** The path of that question, for any host or none. */
export const readyPath = '/.well-known/serai/ready';

/** Milliseconds without an agent after which the routes count as stale. A restart of the agent takes less. */
export const agentDownAfterMs = 10_000;

/** Whether the routes follow the cluster, or why they don't. */
export type RouteFreshness = 'current' | 'agent-down' | 'no-servers';

/** What the ingress process knows about whether it can serve traffic. */
export interface ReadinessFacts {
  readonly isStopping: boolean;
  readonly isDrained: boolean;
  /** Whether the routes are so old that their backends were dropped. */
  readonly hasExpired: boolean;
  readonly freshness: RouteFreshness;
  /** The number of routes that have a backend which is not known to be unreachable. */
  readonly reachableRoutes: number;
  /** The number of routes whose allocations are all unreachable. */
  readonly unreachableRoutes: number;
}

/** Why a load balancer should avoid this machine. */
interface UnreadyCase {
  readonly text: string;
  readonly applies: (facts: ReadinessFacts) => boolean;
}

/**
 * The first case that applies decides. A crashed app and a lost quorum look the same on every ingress node, so counting
 * either alone would take every site down.
 */
const unreadyCases = {
  stopping: { text: 'this machine is shutting down', applies: ({ isStopping }) => isStopping },
  drained: { text: 'this machine is drained', applies: ({ isDrained }) => isDrained },
  expired: {
    text: "this machine's routes have expired",
    applies: ({ hasExpired, reachableRoutes }) => hasExpired && reachableRoutes === 0,
  },
  /** The cluster goes on without this node, so the other nodes know where the site has moved. */
  leftBehind: {
    text: "this machine's agent is down, and a site's instances are unreachable",
    applies: ({ freshness, unreachableRoutes }) => freshness === 'agent-down' && unreachableRoutes > 0,
  },
  /** A node can't tell a partition from a lost quorum, so it stays in while it can serve any site. */
  cutOff: {
    text: 'this machine reaches neither the servers nor any instance',
    applies: ({ freshness, reachableRoutes, unreachableRoutes }) =>
      freshness === 'no-servers' && unreachableRoutes > 0 && reachableRoutes === 0,
  },
} satisfies Record<string, UnreadyCase>;

/** Returns the response of the readiness endpoint. */
export function readyResponse(facts: ReadinessFacts): LocalResponse {
  const unready = Object.values<UnreadyCase>(unreadyCases).find(({ applies }) => applies(facts));
  return unready ? { status: 503, text: unready.text } : { status: 200, text: 'ready' };
}
