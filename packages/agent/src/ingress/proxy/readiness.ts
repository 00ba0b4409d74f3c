// SPDX-License-Identifier: MPL-2.0
// Collects the facts from which the ingress process answers load balancers.

import type { Clock } from '#base';
import { tcpPortOfHost } from '../routes/hosts.ts';
import { isWebUiRoute } from '../routes/web-ui.ts';
import type { Backend } from './backend.ts';
import type { IngressProxyConfig } from './config.ts';
import type { LocalResponse } from './exchange.ts';
import { agentDownAfterMs, type ReadinessFacts, type RouteFreshness, readyResponse } from './ready.ts';
import type { Route } from './route-table.ts';

const isUnreachable = (pool: readonly Backend[]): boolean =>
  pool.length > 0 && pool.every(({ failure }) => failure !== '');

/** Only allocations move, so an unreachable server outside the cluster says nothing about the routes. */
const hasLostAllocations = ({ pools }: Route): boolean =>
  pools.some((pool) => isUnreachable(pool) && pool.some(({ target }) => target.AllocID !== ''));

/** TCP routes are not probed, because databases such as MySQL block a host that keeps connecting without a login. */
const isProbed = ({ spec }: Route): boolean => tcpPortOfHost(spec.Host) === undefined;

const isReachable = (route: Route): boolean =>
  isProbed(route) && route.pools.some((pool) => pool.length > 0) && !route.pools.some(isUnreachable);

/** Tracks whether this machine should get traffic. */
export class Readiness {
  readonly #clock: Clock;
  #applied: Pick<ReadinessFacts, 'isStopping' | 'isDrained' | 'hasExpired'> | undefined;
  #routes: readonly Route[] = [];
  #isCutOff = false;
  /** Since when no agent has taken a report, on the monotonic clock. */
  #agentLostMs: number | undefined;
  #wasAsked = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  apply(config: IngressProxyConfig, routes: readonly Route[], hasExpired: boolean): void {
    const { isStopping = false, isCutOff = false, view } = config;
    this.#applied = { isStopping, isDrained: view.IsDrained === true, hasExpired };
    this.#isCutOff = isCutOff;
    this.#routes = routes.filter(({ spec }) => !isWebUiRoute(spec));
  }

  /** Records whether an agent took the last report. */
  noteReport(isSent: boolean): void {
    this.#agentLostMs = isSent ? undefined : (this.#agentLostMs ?? this.#clock.monotonicMs());
  }

  respond(): LocalResponse {
    if (!this.#applied) return { status: 503, text: 'this machine has no routes yet' };
    this.#wasAsked = true;
    return readyResponse({
      ...this.#applied,
      freshness: this.#freshness,
      reachableRoutes: this.#routes.filter(isReachable).length,
      unreachableRoutes: this.#routes.filter(hasLostAllocations).length,
    });
  }

  /** Tries the backends of stale routes while a load balancer asks, so that no visitor has to find out. */
  probe(): void {
    if (this.#wasAsked && this.#freshness !== 'current')
      for (const { pools } of this.#routes.filter(isProbed))
        for (const backend of pools.flat()) backend.probe();
    this.#wasAsked = false;
  }

  get #freshness(): RouteFreshness {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - (this.#agentLostMs ?? nowMs) >= agentDownAfterMs) return 'agent-down';
    return this.#isCutOff ? 'no-servers' : 'current';
  }
}
