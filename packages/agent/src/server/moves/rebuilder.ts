// SPDX-License-Identifier: MPL-2.0
// The leader's duty that gives a replicated volume its members back, one at a time, after a restore or a machine's removal.

import { backoffMs } from '#base';
import { type BackupSourceRow, type StateReader, updateBackupSource } from '#state';
import type { BackupContext } from '../backup/context.ts';
import { operationOn } from '../backup/operation.ts';
import { stampFor } from '../core/stamp.ts';
import { rescheduleUsers } from '../volumes/holds.ts';
import {
  dataStatusOf,
  healthyUser,
  isWantedMember,
  rebuildObstacle,
} from '../volumes/replicas/replica-health.ts';
import { awaitsRebuild, membersOf } from '../volumes/replicas/replica-set.ts';
import { sourceOf } from '../volumes/sources.ts';
import { rebuildDestination } from './destination.ts';
import { startRelocation } from './relocate.ts';

/** The delay before a member's failed rebuild is repeated. */
const rebuildBackoff = { minMs: 15_000, maxMs: 900_000 };

/** Starts the rebuilds of one leadership term. */
export class ReplicaRebuilder {
  readonly #context: BackupContext;
  readonly #attempts = new Map<string, { readonly count: number; readonly nextMs: number }>();
  /** The IDs of the allocations that were healthy at the last tick. */
  #healthy: ReadonlySet<string> = new Set();

  constructor(context: BackupContext) {
    this.#context = context;
  }

  /** Records the replicas' health and starts due rebuilds. Returns the milliseconds until it must run again. */
  async tick(): Promise<number> {
    const { store } = this.#context;
    const members = [...store.snapshot().list('backupSources')].filter(({ ReplicaOf }) => ReplicaOf);
    const healthy = new Set<string>();
    for (const row of members) {
      const alloc = healthyUser(store.snapshot(), sourceOf(store.snapshot(), row));
      if (alloc) healthy.add(alloc.ID);
      await this.#recordDataStatus(row, {
        isNewlyHealthy: alloc !== undefined && !this.#healthy.has(alloc.ID),
      });
    }
    this.#healthy = healthy;

    const waiting = members.filter((row) => awaitsRebuild(store.snapshot(), row));
    for (const id of this.#attempts.keys())
      if (!waiting.some(({ ID }) => ID === id)) this.#attempts.delete(id);
    for (const row of waiting) await this.#rebuildIfDue(row);
    return this.#attempts.size > 0 ? 0 : Infinity;
  }

  /** Records whether a replica has the data, and reschedules the instances that waited for a healthy one. */
  async #recordDataStatus(
    row: BackupSourceRow,
    { isNewlyHealthy }: { readonly isNewlyHealthy: boolean },
  ): Promise<void> {
    const { store, writes } = this.#context;
    const nowMs = this.#context.clock.nowMs();
    const { HasData, BehindSinceMs } = dataStatusOf(store.snapshot(), row, nowMs);
    if (!isNewlyHealthy && HasData === Boolean(row.HasData) && BehindSinceMs === (row.BehindSinceMs ?? 0))
      return;

    const stamp = stampFor(this.#context);
    await writes.write('note data of replicated volume', (tx) => {
      updateBackupSource(tx, row, dataStatusOf(tx, row, nowMs));
      rescheduleUsers(tx, [row], stamp());
    });
  }

  async #rebuildIfDue(known: BackupSourceRow): Promise<void> {
    const context = this.#context;
    const { store, writes, clock } = context;
    const { count = 0, nextMs = 0 } = this.#attempts.get(known.ID) ?? {};
    if (clock.nowMs() < nextMs || !this.#destination(store.snapshot(), known)) return;
    this.#attempts.set(known.ID, {
      count: count + 1,
      nextMs: clock.nowMs() + backoffMs(rebuildBackoff, count),
    });

    const stamp = stampFor(context);
    await writes.write('rebuild replicated volume', (tx) => {
      const wanted = this.#destination(tx, known);
      const sources = [sourceOf(tx, known)];
      if (wanted) startRelocation(tx, { context, sources, wanted, backup: 'empty', by: null }, stamp());
    });
  }

  /** Returns the ID of the node on which a replica is to be rebuilt now, if any. */
  #destination(state: StateReader, known: BackupSourceRow): string | undefined {
    const source = sourceOf(state, known);
    const { row } = source;
    const isDue = awaitsRebuild(state, row) && isWantedMember(state, row) && !rebuildObstacle(state, row);
    if (!isDue || operationOn(state, membersOf(state, row))) return undefined;
    return rebuildDestination(state, source, this.#context)?.ID;
  }
}
