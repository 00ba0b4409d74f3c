// SPDX-License-Identifier: MPL-2.0
// TTL timers for variable locks. They run on the leader only, and a new leader restarts each with its full TTL.

import type { Clock, Timer } from '#base';
import type { RowChange, StateReader, VariableRef, VariableRow } from '#state';

/** A variable lock whose TTL has expired. */
export interface LostLock extends VariableRef {
  readonly lockId: string;
}

interface Held {
  readonly lockId: string;
  readonly timer: Timer;
}

/** The leader's TTL timers for variable locks. Calls `onLost` when a lock is not renewed in time. */
export class VariableLocks {
  readonly #clock: Clock;
  readonly #onLost: (lock: LostLock) => void;
  readonly #held = new Map<string, Held>();
  #enabled = false;

  constructor(dependencies: { readonly clock: Clock; readonly onLost: (lock: LostLock) => void }) {
    this.#clock = dependencies.clock;
    this.#onLost = dependencies.onLost;
  }

  get count(): number {
    return this.#held.size;
  }

  enable(state: StateReader): void {
    this.disable();
    this.#enabled = true;
    for (const row of state.byIndex('variables', 'locked', 'yes')) this.renew(row);
  }

  disable(): void {
    this.#enabled = false;
    for (const { timer } of this.#held.values()) timer.cancel();
    this.#held.clear();
  }

  onCommit(changes: readonly RowChange[]): void {
    if (!this.#enabled) return;
    for (const change of changes) {
      if (change.table !== 'variables') continue;
      const after = change.after as VariableRow | undefined;
      const known = this.#held.get(change.key);
      if (known?.lockId === after?.Lock?.ID) continue;
      known?.timer.cancel();
      this.#held.delete(change.key);
      if (after?.Lock) this.renew(after);
    }
  }

  /** Restarts the lock's TTL. */
  renew(row: VariableRow): void {
    const { Namespace: namespace, Path: path, Lock: lock } = row;
    if (!lock || !this.#enabled) return;
    const key = `${namespace}\0${path}`;
    this.#held.get(key)?.timer.cancel();
    const lose = (): void => this.#onLost({ namespace, path, lockId: lock.ID });
    const timer = this.#clock.after(lock.TTL / 1e6, lose, { unref: true });
    this.#held.set(key, { lockId: lock.ID, timer });
  }
}
