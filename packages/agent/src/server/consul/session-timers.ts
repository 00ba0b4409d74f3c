// SPDX-License-Identifier: MPL-2.0
// Expires sessions that are not renewed within their TTL. Only the leader runs timers, and a new one restarts them all.

import { type CatalogSession, parseDuration } from '@serai/api';
import type { Clock, Timer } from '#base';
import type { RowChange, StateReader } from '#state';

/** The multiple of its TTL after which a Consul session expires, which allows for clock drift and late renewals. */
export const sessionGrace = 2;

/** The leader's expiration timers for Consul sessions with a TTL. */
export class SessionTimers {
  readonly #clock: Clock;
  readonly #onExpired: (id: string) => void;
  readonly #timers = new Map<string, Timer>();
  #enabled = false;

  constructor(dependencies: { readonly clock: Clock; readonly onExpired: (id: string) => void }) {
    this.#clock = dependencies.clock;
    this.#onExpired = dependencies.onExpired;
  }

  enable(state: StateReader): void {
    this.disable();
    this.#enabled = true;
    for (const session of state.list('catalogSessions')) this.renew(session);
  }

  disable(): void {
    this.#enabled = false;
    for (const timer of this.#timers.values()) timer.cancel();
    this.#timers.clear();
  }

  onCommit(changes: readonly RowChange[]): void {
    if (!this.#enabled) return;
    for (const { table, key, before, after } of changes) {
      if (table !== 'catalogSessions') continue;
      if (!after) this.#forget(key);
      else if (!before) this.renew(after as CatalogSession);
    }
  }

  renew({ ID: id, TTL }: Pick<CatalogSession, 'ID' | 'TTL'>): void {
    const ttlMs = (parseDuration(TTL) ?? 0) / 1e6;
    if (!this.#enabled || ttlMs <= 0) return;
    this.#forget(id);
    this.#timers.set(
      id,
      this.#clock.after(ttlMs * sessionGrace, () => this.#onExpired(id), { unref: true }),
    );
  }

  #forget(id: string): void {
    this.#timers.get(id)?.cancel();
    this.#timers.delete(id);
  }
}
