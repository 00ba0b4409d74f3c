// SPDX-License-Identifier: MPL-2.0
// Rate limits join attempts per IP address. A 128-bit secret can't be guessed anyway, so this only limits noise and
// load.

import { boundedCache, type Clock } from '#base';

/**
 * Maximum number of failed attempts to join the cluster per IP address per minute. Beyond it, the address is denied.
 * Successful attempts don't count.
 */
export const maxJoinFailures = 10;
/**
 * Maximum number of join connections per IP address per minute, each of which costs a handshake. Further ones are
 * denied.
 */
export const maxJoinConnections = 60;
/** Milliseconds. */
const windowMs = 60_000;
/** Maximum number of IP addresses that the join rate limiter tracks. The oldest are evicted first. */
export const maxJoinAddresses = 10_000;

interface Window {
  readonly endsMs: number;
  connections: number;
  attempts: number;
}

/**
 * Rate limits, per IP address, the connections and failed attempts of machines that request a certificate to join the
 * cluster.
 */
export class JoinLimiter {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #windows = boundedCache<Window>(maxJoinAddresses);

  constructor(dependencies: { readonly clock: Pick<Clock, 'monotonicMs'> }) {
    this.#clock = dependencies.clock;
  }

  /** Counts a new connection. Returns false if it must be rejected. */
  admit(address: string): boolean {
    const window = this.#window(address);
    if (window.connections >= maxJoinConnections || window.attempts >= maxJoinFailures) return false;
    window.connections += 1;
    return true;
  }

  /** Counts an attempt before its credentials are checked. Returns false if it must be rejected. */
  attempt(address: string): boolean {
    const window = this.#window(address);
    if (window.attempts >= maxJoinFailures) return false;
    window.attempts += 1;
    return true;
  }

  /** Refunds the last attempt of an address, because it succeeded. */
  succeeded(address: string): void {
    const window = this.#window(address);
    window.attempts = Math.max(0, window.attempts - 1);
  }

  #window(address: string): Window {
    const nowMs = this.#clock.monotonicMs();
    const known = this.#windows.peek(address);
    if (known && known.endsMs > nowMs) return known;
    const fresh = { endsMs: nowMs + windowMs, connections: 0, attempts: 0 };
    this.#windows.set(address, fresh);
    return fresh;
  }
}
