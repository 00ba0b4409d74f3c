// SPDX-License-Identifier: MPL-2.0
// Recently denied requests. The caller only receives an ID, with which an operator can look up the reason.

import type { Action, Decision } from '#acl';
import { AppError, boundedCache, type Clock, type Random } from '#base';
import type { PrincipalKind } from './principal.ts';

/** Maximum number of denied requests that a server remembers. The oldest is evicted first. */
export const maxDenials = 1_000;
/** Bytes of an id, which is written in hex. */
const idBytes = 8;

/** A request that the ACL system denied, with the reason. */
export interface Denial {
  /** Returned to the caller as X-Request-Id. */
  readonly id: string;
  /** RFC 3339 */
  readonly at: string;
  /** RPC method, or HTTP route of an agent */
  readonly method: string;
  readonly caller: { readonly kind: PrincipalKind; readonly id: string; readonly name: string };
  readonly remoteAddress: string;
  readonly action: Action;
  readonly decision: Decision;
}

/** A bounded in-memory log of denied requests, by request ID. */
export class DenialLog {
  readonly #deps: { readonly clock: Clock; readonly random: Random };
  readonly #entries = boundedCache<Denial>(maxDenials);
  /** The number of denials in each second of the last minute. */
  readonly #counts = new Map<number, number>();

  constructor(dependencies: { readonly clock: Clock; readonly random: Random }) {
    this.#deps = dependencies;
  }

  add(refused: Omit<Denial, 'id' | 'at'>): Denial {
    const { clock, random } = this.#deps;
    const id = Buffer.from(random.bytes(idBytes)).toString('hex');
    const denial = { id, at: clock.nowIso(), ...refused };
    this.count();
    this.#entries.set(id, denial);
    return denial;
  }

  /** Runs `authenticate`, and counts its failure, as for an unknown or expired token, without remembering it. */
  countingFailure<T>(authenticate: () => T): T {
    try {
      return authenticate();
    } catch (error) {
      this.count();
      throw error;
    }
  }

  /** Counts a denial without remembering it. */
  count(): void {
    const second = this.#expireCounts();
    this.#counts.set(second, (this.#counts.get(second) ?? 0) + 1);
  }

  /** Returns the number of denials in the last minute. */
  recentCount(): number {
    this.#expireCounts();
    return this.#counts.values().reduce((sum, count) => sum + count, 0);
  }

  /** Returns the current second. */
  #expireCounts(): number {
    const now = Math.floor(this.#deps.clock.monotonicMs() / 1_000);
    for (const second of this.#counts.keys()) {
      if (second > now - 60) break;
      this.#counts.delete(second);
    }
    return now;
  }

  find(id: string): Denial | undefined {
    return this.#entries.peek(id);
  }
}

/** Creates a "Permission denied" error that reveals only the request ID. The audit log gets the rule that decided. */
export function permissionDenied({ id, decision: { rule, needed } }: Denial): AppError {
  const deniedBy = rule?.grants.includes('deny')
    ? `policy ${rule.policy} denies ${needed}`
    : `needs ${needed}`;
  return new AppError('denied', 'Permission denied', { context: { requestId: id, deniedBy } });
}
