// SPDX-License-Identifier: MPL-2.0
// Restores a snapshot into etcd. Its rows are written alongside the old ones in as many transactions as needed, and a
// final transaction switches to them.

import { AppError, type Logger, type Random } from '#base';
import type { BatchLimits, Row, RowsAt } from '../contract.ts';
import type { EtcdClient } from './client/etcd-client.ts';
import { formatHead, type StateHead, type StateKeys } from './state-keys.ts';
import { type HeadAt, rangeMethod, readHead } from './state-view.ts';
import { transact } from './transact.ts';
import { decodeRange, encodeRange } from './wire/kv.ts';

/** Rows deleted per request. A higher value means fewer calls, but longer pauses for others. */
const clearedRows = 5_000;

/** The services and limits needed to restore a snapshot into etcd. */
interface RestoreDependencies {
  readonly client: EtcdClient;
  readonly keys: StateKeys;
  readonly limits: BatchLimits;
  readonly random: Random;
  readonly log: Logger;
}

/**
 * Replaces the server state in etcd with a snapshot's rows, and returns the new commit index, key prefix and etcd
 * revision. A damaged snapshot changes nothing.
 */
export async function restoreRows(source: RowsAt, parts: RestoreDependencies): Promise<HeadAt> {
  const { client, keys, random, log } = parts;
  const before = await readHead(client, keys);
  const generation = Buffer.from(random.bytes(6)).toString('hex');
  const head = { index: Math.max(before.index, source.index) + 1, generation };
  try {
    await writeRows(source.rows, generation, parts);
  } catch (error) {
    await clear(client, [keys.generation(generation)]).catch(() => {});
    throw error;
  }
  const revision = await pointTo(head, before, parts);
  // Leftover rows are harmless.
  await clear(client, keys.otherGenerations(generation)).catch((error: unknown) =>
    log.warn('rows from before the restore are still in etcd: the next restore deletes them', { error }),
  );
  return { ...head, revision };
}

/** Switches the head to the new generation and returns the revision. After a failure the outcome is unknown, so nothing is deleted. */
async function pointTo(
  head: StateHead,
  before: StateHead,
  { client, keys, random }: RestoreDependencies,
): Promise<number> {
  const text = formatHead(head, random.uuid());
  const { succeeded, found, revision } = await transact(client, {
    guards: keys.headIs(before),
    operations: [{ put: keys.head, value: text }],
    otherwise: [{ range: { key: keys.head } }],
  });
  if (succeeded || found[0]?.[0]?.value.toString('utf8') === text) return revision;
  throw new AppError(
    'conflict',
    'another server wrote to the state while the snapshot was restored: nothing was changed, try again',
  );
}

async function writeRows(
  rows: AsyncIterable<Row>,
  generation: string,
  parts: RestoreDependencies,
): Promise<void> {
  const { client, keys, limits } = parts;
  let block: Row[] = [];
  let bytes = 0;
  const flush = async (): Promise<void> => {
    const operations = block.map(({ key, value }) => ({ put: keys.row(generation, key), value }));
    block = [];
    bytes = 0;
    await transact(client, { guards: [], operations });
  };
  for await (const row of rows) {
    const size = Buffer.byteLength(row.key) + row.value.length;
    if (size > limits.maxBytes) throw tooLarge(row.key, { size, maxBytes: limits.maxBytes });
    if (block.length > 0 && (block.length >= limits.maxChanges || bytes + size > limits.maxBytes))
      await flush();
    block.push(row);
    bytes += size;
  }
  if (block.length > 0) await flush();
}

function tooLarge(key: string, { size, maxBytes }: { size: number; maxBytes: number }): AppError {
  const name = key.replaceAll('\0', '/');
  return new AppError(
    'limit',
    `"${name}" has ${size} bytes, and a row in etcd at most ${maxBytes}: nothing was changed. Make it smaller or delete it where the state is now, and try again`,
  );
}

async function clear(
  client: EtcdClient,
  ranges: readonly { readonly key: string; readonly end: string }[],
): Promise<void> {
  for (const range of ranges) {
    for (;;) {
      const page = decodeRange(
        await client.call(rangeMethod, encodeRange({ ...range, limit: clearedRows, keysOnly: true })),
      );
      const last = page.rows.at(-1);
      if (!last) break;
      const operations = [{ delete: range.key, end: `${last.key}\0` }];
      await transact(client, { guards: [], operations });
    }
  }
}
