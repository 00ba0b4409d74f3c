// SPDX-License-Identifier: MPL-2.0
// Saving, inspecting and restoring the whole state.

import { tmpdir } from 'node:os';
import type { Readable } from 'node:stream';
import { AppError } from '#base';
import { migrate } from '../migrations/list.ts';
import type { StateReader } from '../reader.ts';
import type { StateEngine, StoredRows } from '../state-engine.ts';
import type { StateStore } from '../store.ts';
import { storedRowsAfter, tableIndexesAfter } from '../stored-rows.ts';
import type { TableSet } from '../table-set.ts';
import { isTableName } from '../tables/rows.ts';
import { Tx } from '../tx.ts';
import type { WriteLoop } from '../write-loop.ts';
import { type OpenedArchive, openArchive, packArchive, type SnapshotMeta, spool } from './archive.ts';

/** Decodes an engine's snapshot stream; every engine has it as `readSnapshot`. */
type ReadRows = (from: Readable) => Promise<StoredRows>;

/** Options for writing, inspecting or restoring a snapshot archive. */
interface ArchiveOptions {
  /** The parent of the private temporary directory. Defaults to the system's. */
  readonly directory?: string;
}

/** A finished snapshot archive, ready to be streamed. */
interface WrittenArchive {
  readonly index: number;
  readonly sizeBytes: number;
  /** `sha-256=<base64>` of the body, for the Digest header */
  readonly checksum: string;
  /** Read or destroy it to remove the temporary file. */
  readonly body: Readable;
}

/** Writes a snapshot archive of the whole state at one index, while writes continue. */
export async function writeArchive(
  dependencies: { readonly engine: Pick<StateEngine, 'snapshot' | 'readSnapshot'> },
  options: ArchiveOptions = {},
): Promise<WrittenArchive> {
  const { engine } = dependencies;
  const directory = options.directory ?? tmpdir();
  const state = await spool(engine.snapshot(), directory);
  try {
    const index = await indexOf(await engine.readSnapshot(state.read()));
    const archive = await packArchive(state, { index }, directory);
    const body = archive.read();
    // Nothing else can be done about a temporary file that does not go.
    body.once('close', () => void archive.discard().catch(() => {}));
    const checksum = `sha-256=${Buffer.from(archive.sha256, 'hex').toString('base64')}`;
    return { index, sizeBytes: archive.size, checksum, body };
  } finally {
    await state.discard();
  }
}

/** Returns the index and closes the row iterator's file. */
async function indexOf({ index, rows }: StoredRows): Promise<number> {
  for await (const _row of rows) break;
  return index;
}

/** The row count and byte size of one table in a snapshot. */
export interface TableSize {
  readonly name: string;
  readonly rows: number;
  readonly bytes: number;
}

/** A snapshot's metadata and table sizes, as `operator snapshot inspect` prints them. */
interface SnapshotInspection extends SnapshotMeta {
  readonly tables: readonly TableSize[];
}

/** Verifies an entire snapshot archive and counts its contents. */
export async function inspectArchive(
  dependencies: { readonly readRows: ReadRows },
  source: Readable,
  options: ArchiveOptions = {},
): Promise<SnapshotInspection> {
  return withArchive(source, options, async ({ meta, state }) => {
    const sizes = new Map<string, { rows: number; bytes: number }>();
    const { index, rows } = await dependencies.readRows(state.read());
    checkIndex(meta, index);
    for await (const { key, value } of rows) {
      const name = key.slice(0, Math.max(0, key.indexOf('/')));
      const size = sizes.get(name) ?? { rows: 0, bytes: 0 };
      size.rows += 1;
      size.bytes += key.length + value.length;
      sizes.set(name, size);
    }
    const tables = [...sizes]
      .map(([name, size]) => ({ name, ...size }))
      .filter(({ name }) => isTableName(name));
    return { ...meta, tables: tables.toSorted((a, b) => b.bytes - a.bytes) };
  });
}

/** The server components needed to replace the cluster state with the contents of a snapshot archive. */
export interface RestoreDependencies {
  readonly engine: Pick<StateEngine, 'readSnapshot' | 'restore'>;
  readonly store: StateStore;
  readonly writes: Pick<WriteLoop, 'pauseWhile'>;
  /** Checks the snapshot's tables first. If it rejects, nothing changes. */
  readonly accept?: (tables: TableSet) => Promise<void>;
  /** Migrates and changes the snapshot's state before it is stored, so that the unchanged state is never in effect. */
  readonly amend?: {
    readonly apply: (restored: Tx, current: StateReader) => void;
    /** The inverse of the engine's `readSnapshot`. */
    readonly encode: (rows: StoredRows) => Readable;
  };
}

/**
 * Restores the state from a snapshot archive, wakes all blocking queries and returns the new index. The archive is
 * verified first: a damaged one throws `invalid` and changes nothing.
 */
export async function readArchive(
  dependencies: RestoreDependencies,
  source: Readable,
  options: ArchiveOptions = {},
): Promise<number> {
  const { engine, store, writes, accept, amend } = dependencies;
  return withArchive(source, options, async ({ meta, state }) => {
    const { index, rows } = await engine.readSnapshot(state.read());
    checkIndex(meta, index);
    const { tables, tableIndexes } = await store.prepare({ index, rows });
    await accept?.(tables);
    return writes.pauseWhile(async () => {
      const { freezeRows } = store;
      const tx = new Tx({ index: Math.max(index, store.index) + 1, tables, tableIndexes, freezeRows });
      if (amend) {
        migrate(tx);
        amend.apply(tx, store.snapshot());
      }
      let stream = state.read();
      if (amend && tx.changes.size > 0) {
        const stored = await engine.readSnapshot(stream);
        stream = amend.encode({ index, rows: storedRowsAfter(tx, stored.rows) });
      }
      const restored = await engine.restore(stream);
      // Nothing may fail from here on. A server that has become a follower meanwhile may have reloaded the state already.
      if (store.index < restored)
        store.replace(restored, { tables: tx.tables, tableIndexes: tableIndexesAfter(tx) });
      return store.index;
    });
  });
}

function checkIndex(meta: SnapshotMeta, index: number): void {
  if (meta.Index === index) return;
  throw new AppError(
    'invalid',
    `invalid snapshot: its metadata has index ${meta.Index}, but its state has index ${index}`,
  );
}

async function withArchive<T>(
  source: Readable,
  options: ArchiveOptions,
  work: (archive: OpenedArchive) => Promise<T>,
): Promise<T> {
  const archive = await openArchive(source, options.directory ?? tmpdir());
  try {
    return await work(archive);
  } finally {
    await archive.state.discard();
  }
}
