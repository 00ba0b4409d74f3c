// SPDX-License-Identifier: MPL-2.0
// How much one token may ask for through other agents. What came in by this agent's own HTTP port was counted there.

import type { RpcMethod } from '@serai/api';
import { type Clock, type Metrics, RateLimiter, rateCosts, tooManyRequestsError } from '#base';
import type { RpcContext } from '#rpc';
import type { Caller } from './caller.ts';

export interface TokenRateOptions {
  readonly perToken: number;
  readonly exemptManagement: boolean;
}

export class TokenRates {
  readonly #exemptManagement: boolean;
  readonly #metrics: Metrics;
  readonly #limiter: RateLimiter;

  constructor(
    options: TokenRateOptions = { perToken: 0, exemptManagement: true },
    dependencies: { readonly clock: Clock; readonly metrics: Metrics },
  ) {
    this.#exemptManagement = options.exemptManagement;
    this.#metrics = dependencies.metrics;
    this.#limiter = new RateLimiter(options.perToken, dependencies);
  }

  /** Agents and tasks are limited by their connections. @throws AppError `limit` */
  check(
    call: { readonly method: Pick<RpcMethod, 'access'>; readonly rpc: Pick<RpcContext, 'origin'> },
    guard: { readonly caller: Caller },
  ): void {
    // Whoever may be anybody is not asked who they are.
    if (call.rpc.origin === 'local' || !call.method.access.callers.includes('user')) return;
    const { caller } = guard;
    if (caller.kind !== 'token') return;
    if (this.#exemptManagement && caller.acl.management) return;
    const waitMs = this.#limiter.take(caller.id, rateCosts[call.method.access.rate]);
    if (waitMs === 0) return;
    this.#metrics.incr('nomad.rpc.rate_limited');
    throw tooManyRequestsError('with this token', waitMs);
  }
}
