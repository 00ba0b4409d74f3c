// SPDX-License-Identifier: MPL-2.0
// The leader's duty that gives a replicated volume its members back, one at a time, after a restore or a machine's removal.

import { backoffMs } from '#base';
import { type StateReader, type Tx, updateBackupSource } from '#state';
import { type Stamp, stampFor } from '../core/stamp.ts';
import type { BackupContext } from './context.ts';
import { rebuildDestination } from './destination.ts';
import { rescheduleUsers } from './holds.ts';
import { operationOn } from './operation.ts';
import { startRelocation } from './relocate.ts';
import { healthyUser, isWantedMember, rebuildObstacle } from './replica-health.ts';
import { awaitsRebuild, membersOf } from './replica-set.ts';
import { sourceOf } from './sources.ts';

/** The delay before a member's failed rebuild is repeated. */
const rebuildBackoff = { minMs: 15_000, maxMs: 900_000 };

/** Starts the rebuilds of one leadership term. */
export class ReplicaRebuilder {
  readonly #context: BackupContext;
  readonly #attempts = new Map<string, { readonly count: number; readonly nextMs: number }>();

  constructor(context: BackupContext) {
    this.#context = context;
  }

  /** Returns the milliseconds until it must run again, unless the state changes. */
  async tick(): Promise<number> {
    const { store, writes, clock } = this.#context;
    const state = store.snapshot();
    const ids = [...state.list('backupSources')]
      .filter((row) => row.IsSeed || awaitsRebuild(state, row))
      .map(({ ID }) => ID);
    for (const id of this.#attempts.keys()) if (!ids.includes(id)) this.#attempts.delete(id);
    for (const id of ids) {
      const { count = 0, nextMs = 0 } = this.#attempts.get(id) ?? {};
      if (clock.nowMs() < nextMs || !this.#nextStep(store.snapshot(), id)) continue;
      this.#attempts.set(id, { count: count + 1, nextMs: clock.nowMs() + backoffMs(rebuildBackoff, count) });
      const stamp = stampFor(this.#context);
      await writes.write('rebuild replicated volume', (tx) => this.#nextStep(tx, id)?.(tx, stamp()));
    }
    return this.#attempts.size > 0 ? 0 : Infinity;
  }

  #nextStep(state: StateReader, id: string): ((tx: Tx, stamp: Stamp) => void) | undefined {
    const context = this.#context;
    const row = state.get('backupSources', id);
    if (!row) return undefined;
    const source = sourceOf(state, row);
    if (row.IsSeed && healthyUser(state, source))
      return (tx, stamp) => {
        updateBackupSource(tx, row, () => ({ IsSeed: false }));
        rescheduleUsers(tx, [row], stamp);
      };
    if (!awaitsRebuild(state, row) || !isWantedMember(state, row) || rebuildObstacle(state, row))
      return undefined;
    const node = operationOn(state, membersOf(state, row))
      ? undefined
      : rebuildDestination(state, source, context);
    if (!node) return undefined;
    const request = { context, sources: [source], wanted: node.ID, backup: 'empty', by: null };
    return (tx, stamp) => void startRelocation(tx, request, stamp);
  }
}
