// SPDX-License-Identifier: MPL-2.0
// Recently denied requests. The caller only receives an ID, with which an operator can look up the reason.

import type { Action, Decision } from '#acl';
import { AppError, type Clock, type Random } from '#base';
import type { CallerKind } from './caller.ts';

/** Maximum number of denied requests that a server remembers. The oldest is evicted first. */
export const maxRefusals = 1_000;
/** Bytes of an id, which is written in hex. */
const idBytes = 8;

/** A request that the ACL system denied, with the reason. */
export interface Refusal {
  /** Returned to the caller as X-Request-Id. */
  readonly id: string;
  /** RFC 3339 */
  readonly at: string;
  /** RPC method, or HTTP route of an agent */
  readonly method: string;
  readonly caller: { readonly kind: CallerKind; readonly id: string; readonly name: string };
  readonly remoteAddress: string;
  readonly action: Action;
  readonly decision: Decision;
}

/** A bounded in-memory log of denied requests, by request ID. */
export class Refusals {
  readonly #deps: { readonly clock: Clock; readonly random: Random };
  readonly #kept = new Map<string, Refusal>();

  constructor(dependencies: { readonly clock: Clock; readonly random: Random }) {
    this.#deps = dependencies;
  }

  add(refused: Omit<Refusal, 'id' | 'at'>): Refusal {
    const { clock, random } = this.#deps;
    const id = Buffer.from(random.bytes(idBytes)).toString('hex');
    const refusal = { id, at: clock.nowIso(), ...refused };
    this.#kept.set(id, refusal);
    if (this.#kept.size > maxRefusals) {
      const oldest = this.#kept.keys().next().value;
      if (oldest !== undefined) this.#kept.delete(oldest);
    }
    return refusal;
  }

  find(id: string): Refusal | undefined {
    return this.#kept.get(id);
  }
}

/** Creates a "Permission denied" error that reveals only the request ID. */
export function permissionDenied(requestId: string): AppError {
  return new AppError('denied', 'Permission denied', { context: { requestId } });
}
