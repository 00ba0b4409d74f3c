// SPDX-License-Identifier: MPL-2.0
// The gauges of the leader's queues and timers.

import type { LeaderContext } from './context.ts';

/** ACL tokens that expire within this time count in the `expires_soon` metric, in milliseconds. */
const expiresSoonMs = 24 * 3_600_000;

/** The gauges that only the leader publishes. */
const leaderGauges = /^nomad\.(nomad\.(autopilot|broker|blocked_evals|heartbeat|plan)|acl\.token)\./;

/**
 * Sets the leader's gauges whenever the metrics are read. Returns the function that stops this and removes them, because a
 * server that has stepped down would otherwise report their last values forever.
 */
export function offerLeaderGauges(context: LeaderContext): () => void {
  const { metrics } = context;
  const unregister = metrics.onRead(() => publish(context));
  return () => {
    unregister();
    metrics.remove(({ name }, kind) => kind === 'gauge' && leaderGauges.test(name));
  };
}

function publish(context: LeaderContext): void {
  const { broker, blocked, heartbeats, writes, metrics } = context;
  broker.publishMetrics();
  const stats = blocked.stats();
  metrics.gauge('nomad.nomad.blocked_evals.total_blocked', stats.blocked);
  metrics.gauge('nomad.nomad.blocked_evals.total_escaped', stats.escaped);
  metrics.gauge('nomad.nomad.heartbeat.active', heartbeats.active);
  metrics.gauge('nomad.nomad.plan.queue_depth', writes.depth);
  metrics.gauge('nomad.acl.token.expires_soon', expiringTokens(context));
}

function expiringTokens({ store, clock }: LeaderContext): number {
  const soonMs = clock.nowMs() + expiresSoonMs;
  let count = 0;
  for (const { ExpirationTime: expires } of store.snapshot().byIndex('aclTokens', 'expires', 'yes'))
    if (expires !== null && Date.parse(expires) <= soonMs) count += 1;
  return count;
}
