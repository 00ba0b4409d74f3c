// SPDX-License-Identifier: MPL-2.0
// Recovers the state from the database file of an etcd that no longer starts. The file has every revision of every key,
// and the newest one is used.

import { open, stat } from 'node:fs/promises';
import { Readable } from 'node:stream';
import { AppError } from '#base';
import type { Row, RowsAt } from '../../contract.ts';
import { encodeRowStream } from '../../row-stream.ts';
import { parseHead, StateKeys } from '../state-keys.ts';
import type { HeadAt } from '../state-view.ts';
import { decodeKeyValue } from '../wire/kv.ts';
import { BoltFile } from './bolt-file.ts';

const bucket = 'key';
/** The length of a revision key. A deletion has an additional marker byte. */
const revisionBytes = 17;

/** The state in an etcd's database file. */
export interface StoredState extends RowsAt {
  readonly head: HeadAt;
}

/**
 * Reads all rows from the database file of a stopped etcd.
 * @throws AppError `not-found` if it never held a state under this prefix
 */
export async function readEtcdDatabaseState(path: string, prefix: string): Promise<StoredState> {
  const keys = new StateKeys(prefix);
  const file = await open(path, 'r');
  try {
    const { head, newest } = await newestVersions(await BoltFile.open(file), keys);
    if (!head) throw new AppError('not-found', `"${path}" holds no state below "${prefix}"`);
    return { head, index: head.index, rows: rowsOf(path, { keys, head, newest }) };
  } finally {
    await file.close();
  }
}

/**
 * Reads all rows from the database file of a running etcd, which serves no request until it has had a quorum.
 * @throws AppError `conflict` if etcd wrote to the file meanwhile
 */
export async function readIdleEtcdState(path: string, prefix: string): Promise<StoredState> {
  const version = async (): Promise<bigint> => (await stat(path, { bigint: true })).ctimeNs;
  const before = await version();
  const state = await readEtcdDatabaseState(path, prefix);
  const rows: Row[] = [];
  for await (const { key, value } of state.rows) rows.push({ key, value: Buffer.from(value) });
  if ((await version()) !== before) throw new AppError('conflict', `"${path}" changed while it was read`);
  return { ...state, rows: Readable.from(rows) };
}

/** Reads the state from a stopped etcd's database file as a snapshot stream that an engine can restore. */
export function etcdDatabaseSnapshot(path: string, prefix: string): Readable {
  async function* bytes(): AsyncGenerator<Buffer> {
    yield* encodeRowStream(await readEtcdDatabaseState(path, prefix));
  }
  return Readable.from(bytes(), { objectMode: false });
}

/** Reads the text of one key from a stopped etcd's database file. Returns undefined if it does not exist. */
export async function readEtcdDatabaseValue(path: string, key: string): Promise<string | undefined> {
  const file = await open(path, 'r');
  try {
    let text: string | undefined;
    for await (const { key: revision, value } of (await BoltFile.open(file)).entries(bucket)) {
      const row = decodeKeyValue(value);
      if (row.key === key) text = revision.length > revisionBytes ? undefined : row.value.toString('utf8');
    }
    return text;
  } finally {
    await file.close();
  }
}

interface Found {
  readonly keys: StateKeys;
  readonly head: HeadAt;
  /** revision of each key's newest version */
  readonly newest: ReadonlyMap<string, string>;
}

async function newestVersions(
  database: BoltFile,
  keys: StateKeys,
): Promise<{ readonly head: HeadAt | undefined; readonly newest: Map<string, string> }> {
  const newest = new Map<string, string>();
  let head: HeadAt | undefined;
  for await (const { key: revision, value } of database.entries(bucket)) {
    const row = decodeKeyValue(value);
    if (row.key < keys.watched.key || row.key >= keys.watched.end) continue;
    if (revision.length > revisionBytes) newest.delete(row.key);
    else if (row.key === keys.head) head = { ...parseHead(row.value), revision: row.modRevision };
    else newest.set(row.key, revision.toString('latin1'));
  }
  return { head, newest };
}

async function* rowsOf(path: string, { keys, head, newest }: Found): AsyncGenerator<Row> {
  const file = await open(path, 'r');
  try {
    for await (const { key: revision, value } of (await BoltFile.open(file)).entries(bucket)) {
      const row = decodeKeyValue(value);
      if (newest.get(row.key) !== revision.toString('latin1')) continue;
      const key = keys.keyOf(head.generation, row.key);
      if (key !== undefined) yield { key, value: row.value };
    }
  } finally {
    await file.close();
  }
}
