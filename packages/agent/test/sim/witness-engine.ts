// SPDX-License-Identifier: MPL-2.0
// Sits between the write loop and the embedded engine, and records every acknowledged batch. After a crash, the engine
// must contain exactly those, and either all or none of the batch in flight.

import type { Readable } from 'node:stream';
import type { Batch, Change, CommitOutcome, CommittedBatch, Engine, Leadership, Row, RowsAt } from '#engine';

/** The data that must be durable. It outlives the engine. */
export class Ledger {
  index = 0;
  readonly rows = new Map<string, Uint8Array>();
  /** Unacknowledged batches, all for the next index. One of them may survive a crash. */
  open: Batch[] = [];

  acknowledge(batch: Batch): void {
    this.index = batch.index;
    apply(this.rows, batch.changes);
    this.open = [];
  }

  /** Returns the differences between the ledger and the engine. An in-flight batch that survived is adopted. */
  compare(index: number, found: ReadonlyMap<string, Uint8Array>): string[] {
    const survivor = this.open.find((batch) => index === this.index + 1 && isThere(batch, found));
    this.open = [];
    if (survivor) this.acknowledge(survivor);
    const wrong: string[] = [];
    if (index !== this.index) wrong.push(`index ${index} after the restart, ${this.index} was acknowledged`);
    for (const [key, value] of this.rows) {
      const there = found.get(key);
      if (!there) wrong.push(`row "${key}" is lost`);
      else if (Buffer.compare(there, value) !== 0) wrong.push(`row "${key}" is another one`);
    }
    for (const key of found.keys()) if (!this.rows.has(key)) wrong.push(`row "${key}" came back`);
    return wrong.slice(0, 10);
  }
}

function isThere({ changes }: Batch, found: ReadonlyMap<string, Uint8Array>): boolean {
  return changes.every(({ key, value }) => {
    const row = found.get(key);
    return value === null ? row === undefined : row !== undefined && Buffer.compare(row, value) === 0;
  });
}

function apply(rows: Map<string, Uint8Array>, changes: readonly Change[]): void {
  for (const { key, value } of changes) {
    if (value === null) rows.delete(key);
    else rows.set(key, value);
  }
}

export class WitnessEngine implements Engine {
  readonly #engine: Engine;
  readonly #ledger: Ledger;
  readonly #onCommitted: (batch: Batch) => void;

  constructor(engine: Engine, ledger: Ledger, onCommitted: (batch: Batch) => void) {
    this.#engine = engine;
    this.#ledger = ledger;
    this.#onCommitted = onCommitted;
  }

  get limits(): Engine['limits'] {
    return this.#engine.limits;
  }
  open(): Promise<RowsAt> {
    return this.#engine.open();
  }
  async commit(batch: Batch): Promise<CommitOutcome> {
    this.#ledger.open.push(batch);
    const outcome = await this.#engine.commit(batch);
    if (outcome === 'committed') {
      this.#ledger.acknowledge(batch);
      this.#onCommitted(batch);
    }
    return outcome;
  }
  follow(from: number, signal?: AbortSignal): AsyncIterable<CommittedBatch> {
    return this.#engine.follow(from, signal);
  }
  committedIndex(): Promise<number> {
    return this.#engine.committedIndex();
  }
  leadership(candidate: string, signal?: AbortSignal): AsyncIterable<Leadership> {
    return this.#engine.leadership(candidate, signal);
  }
  snapshot(): Readable {
    return this.#engine.snapshot();
  }
  readSnapshot(from: Readable): Promise<RowsAt> {
    return this.#engine.readSnapshot(from);
  }
  restore(from: Readable): Promise<number> {
    return this.#engine.restore(from);
  }
  close(): Promise<void> {
    return this.#engine.close();
  }
}

export async function collectRows(rows: AsyncIterable<Row>): Promise<Row[]> {
  const all: Row[] = [];
  for await (const row of rows) all.push(row);
  return all;
}
