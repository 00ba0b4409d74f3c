// SPDX-License-Identifier: MPL-2.0
// Keeps an ingress node's own allocations in its routes after those have expired. Pure.

import { allIngressBackends, type IngressProxyConfig, servedIngressRoutes } from '#ingress';

/** Interval in milliseconds at which an agent without servers confirms its own backends to the ingress process. */
export const localBackendsIntervalMs = 60_000;
/** Milliseconds for which a confirmation holds, so that it outlasts a restart of the agent. */
const localBackendsTtlMs = 300_000;

/** Returns the configuration with the backends whose ports this node still holds, or undefined while the routes are fresh. */
export function withLocalBackends(
  config: IngressProxyConfig,
  isAlive: (allocId: string) => boolean,
  nowMs: number,
): IngressProxyConfig | undefined {
  const expireAtMs = nowMs + localBackendsTtlMs;
  if (!config.backendsExpireAtMs || expireAtMs < config.backendsExpireAtMs) return undefined;

  const backends = servedIngressRoutes(config.view).flatMap(allIngressBackends);
  const allocIds = [...new Set(backends.map(({ AllocID }) => AllocID))].filter(isAlive);
  return { ...config, localBackends: { allocIds, expireAtMs } };
}
