// SPDX-License-Identifier: MPL-2.0
// Sessions with a time to live must be renewed. Only the leader counts; a new one gives everybody the whole time once more.

import { type CatalogSession, parseDuration } from '@serai/api';
import type { Clock, Timer } from '#base';
import type { RowChange, StateReader } from '#state';

/** A session lives at least for its time, and at most so many times longer: clocks drift and renewals are late. */
export const sessionGrace = 2;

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
