// SPDX-License-Identifier: MPL-2.0
// The leader revokes tasks' tokens once their allocation is over or their node is lost. A vault that is away gets the rest
// later; nobody waits for it.

import type { Allocation, Node } from '@serai/api';
import { AppError, type TaskSet } from '#base';
import { isClientTerminal } from '#model';
import {
  deleteVaultAccessors,
  isVaultTokenOver,
  type RowChange,
  type StateSnapshot,
  type VaultAccessorRow,
} from '#state';
import type { VaultContext } from './context.ts';

/** Tokens that are revoked at the same time. */
const maxRevokesAtOnce = 64;
/** Between two attempts for those that could not be revoked. Milliseconds. */
const revokeAgainMs = 300_000;
/** A random part of the pause is added to it. */
const pauseSpread = 0.1;

type Result = { readonly accessor: string; readonly outcome: 'revoked' | 'kept' | 'run out' };

interface Waiting {
  readonly row: VaultAccessorRow;
  /** Unix milliseconds */
  readonly sinceMs: number;
  /** … before which it is not tried again */
  nextMs: number;
}

export class VaultRevoker {
  readonly #context: VaultContext;
  readonly #tasks: TaskSet;
  /** by accessor */
  readonly #waiting = new Map<string, Waiting>();
  /** aborted when there is something new to revoke */
  #news = new AbortController();
  #running = false;

  constructor(context: VaultContext, tasks: TaskSet) {
    this.#context = context;
    this.#tasks = tasks;
  }

  /** Tokens that wait for their end. */
  get waiting(): number {
    return this.#waiting.size;
  }

  restore(snapshot: StateSnapshot): void {
    this.#waiting.clear();
    for (const row of snapshot.list('vaultAccessors')) if (isVaultTokenOver(snapshot, row)) this.#add(row);
    this.#kick();
  }

  onCommit(changes: readonly RowChange[], snapshot: StateSnapshot): void {
    if (snapshot.count('vaultAccessors') === 0) return;
    for (const { table, key, after } of changes) {
      const rows =
        table === 'allocs' && (!after || isClientTerminal(after as Allocation))
          ? snapshot.byIndex('vaultAccessors', 'alloc', key)
          : table === 'nodes' && (!after || (after as Node).Status === 'down')
            ? snapshot.byIndex('vaultAccessors', 'node', key)
            : [];
      for (const row of rows) this.#add(row);
    }
    this.#kick();
  }

  #add(row: VaultAccessorRow): void {
    if (this.#waiting.has(row.Accessor)) return;
    this.#waiting.set(row.Accessor, { row, sinceMs: this.#context.clock.nowMs(), nextMs: 0 });
    this.#news.abort();
  }

  #kick(): void {
    if (this.#running || this.#waiting.size === 0) return;
    this.#running = true;
    this.#tasks.run('revoke vault tokens', async (signal) => {
      try {
        while (this.#waiting.size > 0 && !signal.aborted) await this.#round(signal);
      } finally {
        this.#running = false;
      }
    });
  }

  /** All whose time has come; or a wait until there are some. */
  async #round(signal: AbortSignal): Promise<void> {
    const { clock, writes } = this.#context;
    this.#news = new AbortController();
    const nowMs = clock.nowMs();
    const due = [...this.#waiting].filter(([, { nextMs }]) => nextMs <= nowMs).map(([accessor]) => accessor);
    if (due.length === 0) {
      const nextMs = Math.min(...Array.from(this.#waiting.values(), (each) => each.nextMs));
      // woken by the next token that is to be revoked
      await clock.sleep(nextMs - nowMs, AbortSignal.any([signal, this.#news.signal])).catch(() => {});
      return;
    }
    for (let at = 0; at < due.length && !signal.aborted; at += maxRevokesAtOnce) {
      const results = await Promise.all(
        due.slice(at, at + maxRevokesAtOnce).map((each) => this.#revoke(each)),
      );
      const done = results.filter(({ outcome }) => outcome !== 'kept').map(({ accessor }) => accessor);
      if (done.length > 0) await writes.write('vault tokens ended', (tx) => deleteVaultAccessors(tx, done));
      for (const accessor of done) this.#waiting.delete(accessor);
      // A vault that does not answer one call has no use for a thousand.
      if (done.length === 0) break;
    }
    this.#postpone(due);
  }

  #postpone(due: readonly string[]): void {
    const { clock, random, log } = this.#context;
    const left = due.flatMap((accessor) => this.#waiting.get(accessor) ?? []);
    if (left.length === 0) return;
    for (const each of left) each.nextMs = clock.nowMs() + revokeAgainMs * (1 + random.float() * pauseSpread);
    log.warn('tokens of tasks that are over could not be revoked yet', { tokens: left.length });
  }

  async #revoke(accessor: string): Promise<Result> {
    const { vaults, clock, metrics, log } = this.#context;
    const waiting = this.#waiting.get(accessor);
    if (!waiting) return { accessor, outcome: 'revoked' };
    const startMs = clock.monotonicMs();
    try {
      await vaults.maker(waiting.row.Cluster).revoke(accessor);
      metrics.incr('nomad.nomad.vault.distributed_tokens_revoked');
      return { accessor, outcome: 'revoked' };
    } catch (error) {
      log.debug('a vault token was not revoked', { reason: AppError.from(error).message });
      // Nobody renews it since its task has ended.
      const isOver = clock.nowMs() - waiting.sinceMs > waiting.row.TtlMs;
      return { accessor, outcome: isOver ? 'run out' : 'kept' };
    } finally {
      metrics.sample('nomad.nomad.vault.revoke_tokens', clock.monotonicMs() - startMs);
    }
  }
}
