// SPDX-License-Identifier: MPL-2.0
// What the ingress answers a load balancer that asks whether this machine should get traffic. Pure.

import { allIngressBackends, servedIngressRoutes } from '../routes/view.ts';
import type { IngressProxyConfig } from './config.ts';
import type { LocalResponse } from './exchange.ts';

/** The path of that question, for any host or none. */
export const readyPath = '/.well-known/serai/ready';

/** Unreachable servers don't count: if they did, losing the quorum would take every site down. */
export function readyResponse({ view, isStopping }: IngressProxyConfig, hasExpired: boolean): LocalResponse {
  if (isStopping) return { status: 503, text: 'this machine is shutting down' };
  if (view.IsDrained) return { status: 503, text: 'this machine is drained' };
  if (hasExpired && servedIngressRoutes(view).every((route) => allIngressBackends(route).length === 0))
    return { status: 503, text: "this machine's routes have expired" };
  return { status: 200, text: 'ready' };
}
