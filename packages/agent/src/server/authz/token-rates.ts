// SPDX-License-Identifier: MPL-2.0
// Per-token rate limits for calls forwarded by other agents. Local HTTP requests are limited by the HTTP listener.

import type { RpcMethod } from '@serai/api';
import { type Clock, type Metrics, RateLimiter, rateCosts, tooManyRequestsError } from '#base';
import type { RpcContext } from '#rpc';
import type { Caller } from './caller.ts';

/** Settings of the per-token RPC rate limit. A `perToken` of 0 disables it. */
interface TokenRateOptions {
  readonly perToken: number;
  readonly exemptManagement: boolean;
}

/** Rate-limits RPC calls per ACL token. */
export class TokenRateLimiter {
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

  /** Charges a call to its token. Nodes and tasks are limited per connection instead. @throws AppError `limit` */
  check(
    call: { readonly method: Pick<RpcMethod, 'access'>; readonly rpc: Pick<RpcContext, 'origin'> },
    guard: { readonly caller: Caller },
  ): void {
    // Methods that are not for users have no token to resolve.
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
