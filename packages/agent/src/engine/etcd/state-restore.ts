// SPDX-License-Identifier: MPL-2.0
// Restores a snapshot into etcd. Its rows are written alongside the old ones in many small transactions, and a final
// transaction switches to them. Each requires an unchanged head, so a retry that arrives late has no effect.

import { AppError, type Logger, type Random } from '#base';
import type { BatchLimits, Row, RowsAt } from '../contract.ts';
import { bulkStep, type EtcdClient } from './client/etcd-client.ts';
import { formatHead, parseHead, type StateHead, type StateKeys } from './state-keys.ts';
import { type HeadAt, rangeMethod, readHead } from './state-view.ts';
import { transact } from './transact.ts';
import { decodeRange, type EtcdCompare, encodeRange } from './wire/kv.ts';

/**
 * Rows written per transaction. etcd serves no consistent read while it applies one, and servers replace a leader whose
 * etcd seems unresponsive.
 */
const blockRows = 500;
/** Target size in bytes of one transaction, for the same reason. A larger row is written alone. */
const blockBytes = 512 * 1024;
/** Rows deleted per request. A higher value means fewer calls, but longer pauses for others. */
const clearedRows = 5_000;

/** The services and limits needed to restore a snapshot into etcd. */
interface RestoreDependencies {
  readonly client: Pick<EtcdClient, 'call'>;
  readonly keys: StateKeys;
  readonly limits: BatchLimits;
  readonly random: Random;
  readonly log: Logger;
}

/**
 * Replaces the server state in etcd with a snapshot's rows, and returns the new commit index, key prefix and etcd
 * revision. A damaged snapshot changes nothing.
 * @throws AppError `conflict` if another server wrote meanwhile, which also changes nothing
 */
export async function restoreRows(source: RowsAt, parts: RestoreDependencies): Promise<HeadAt> {
  const { client, keys, random, log } = parts;
  const before = await readHead(client, keys, bulkStep);
  const generation = Buffer.from(random.bytes(6)).toString('hex');
  const head = { index: Math.max(before.index, source.index) + 1, generation };
  const giveUp = async (error: unknown): Promise<never> => {
    await clear(client, [keys.generation(generation)], []).catch(() => {});
    throw error;
  };
  await writeRows(source.rows, { generation, before }, parts).catch(giveUp);
  const revision = (await pointTo(head, before, parts)) ?? (await giveUp(overtaken()));
  // Leftover rows are harmless. Once the head has moved on, the other generations may include a new leader's restore.
  await clear(client, keys.otherGenerations(generation), keys.headIs(head)).catch((error: unknown) =>
    log.warn('rows from before the restore are still in etcd: the next restore deletes them', { error }),
  );
  return { ...head, revision };
}

/**
 * Switches the head to the new generation and returns the revision, or undefined if another server wrote first. If it
 * throws, the outcome is unknown, so nothing may be deleted.
 */
async function pointTo(
  head: StateHead,
  before: StateHead,
  { client, keys, random }: RestoreDependencies,
): Promise<number | undefined> {
  const transaction = {
    guards: keys.headIs(before),
    operations: [{ put: keys.head, value: formatHead(head, random.uuid()) }],
    otherwise: [{ range: { key: keys.head } }],
  };
  const { succeeded, found, revision } = await transact(client, transaction, bulkStep).catch(
    (error: unknown) => {
      throw new AppError(
        'unavailable',
        `etcd did not confirm the restore, so the state is either the old one or the snapshot: restore it again (${AppError.from(error).message})`,
        { cause: error },
      );
    },
  );
  // After a lost response the retry finds the new generation, on which another server may already have committed.
  const now = found[0]?.[0]?.value;
  return succeeded || (now && parseHead(now).generation === head.generation) ? revision : undefined;
}

async function writeRows(
  rows: AsyncIterable<Row>,
  { generation, before }: { readonly generation: string; readonly before: StateHead },
  { client, keys, limits }: RestoreDependencies,
): Promise<void> {
  const mostRows = Math.min(blockRows, limits.maxChanges);
  const mostBytes = Math.min(blockBytes, limits.maxBytes);
  let block: Row[] = [];
  let bytes = 0;
  const flush = async (): Promise<void> => {
    const operations = block.map(({ key, value }) => ({ put: keys.row(generation, key), value }));
    block = [];
    bytes = 0;
    const { succeeded } = await transact(client, { guards: keys.headIs(before), operations }, bulkStep);
    if (!succeeded) throw overtaken();
  };
  for await (const row of rows) {
    const size = Buffer.byteLength(row.key) + row.value.length;
    if (size > limits.maxBytes) throw tooLarge(row.key, { size, maxBytes: limits.maxBytes });
    if (block.length > 0 && (block.length >= mostRows || bytes + size > mostBytes)) await flush();
    block.push(row);
    bytes += size;
  }
  if (block.length > 0) await flush();
}

function overtaken(): AppError {
  return new AppError(
    'conflict',
    'another server wrote to the state while the snapshot was restored: nothing was changed, try again',
  );
}

function tooLarge(key: string, { size, maxBytes }: { size: number; maxBytes: number }): AppError {
  const name = key.replaceAll('\0', '/');
  return new AppError(
    'limit',
    `"${name}" has ${size} bytes, and a row in etcd at most ${maxBytes}: nothing was changed. Make it smaller or delete it where the state is now, and try again`,
  );
}

/** Deletes all keys in the ranges, for as long as the guards hold. */
async function clear(
  client: Pick<EtcdClient, 'call'>,
  ranges: readonly { readonly key: string; readonly end: string }[],
  guards: readonly EtcdCompare[],
): Promise<void> {
  for (const range of ranges) {
    for (;;) {
      const request = encodeRange({ ...range, limit: clearedRows, keysOnly: true });
      const last = decodeRange(await client.call(rangeMethod, request, bulkStep)).rows.at(-1);
      if (!last) break;
      const operations = [{ delete: range.key, end: `${last.key}\0` }];
      const { succeeded } = await transact(client, { guards, operations }, bulkStep);
      if (!succeeded) throw new AppError('conflict', 'another server has written to the state');
    }
  }
}
