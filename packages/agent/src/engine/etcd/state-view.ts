// SPDX-License-Identifier: MPL-2.0
// All rows at one revision of etcd, read page by page.

import { AppError, type Clock } from '#base';
import { GrpcError, grpcStatus } from '#grpc';
import type { Row } from '../contract.ts';
import { readAhead } from '../read-ahead.ts';
import { bulkStep, type CallOptions, type EtcdClient } from './client/etcd-client.ts';
import { isCompacted, isTooLong } from './client/etcd-errors.ts';
import { type PageRange, pagesBelow } from './pages.ts';
import { emptyHead, parseHead, type StateHead, type StateKeys } from './state-keys.ts';
import {
  decodeRange,
  decodeWatchResponse,
  encodeRange,
  encodeWatchStart,
  type RangeResult,
} from './wire/kv.ts';

/** The gRPC path of etcd's Range method. */
export const rangeMethod = '/etcdserverpb.KV/Range';
/** The gRPC path of etcd's Watch method. */
export const watchMethod = '/etcdserverpb.Watch/Watch';

/**
 * The last committed index of the server state in etcd and the key prefix that holds its rows, with the etcd revision
 * at which they were read.
 */
export interface HeadAt extends StateHead {
  readonly revision: number;
}

/**
 * Reads the server state's last committed index and current key prefix from etcd. The read is linearizable, so it sees
 * every acknowledged commit.
 */
export async function readHead(
  client: Pick<EtcdClient, 'call'>,
  keys: StateKeys,
  options: CallOptions = {},
): Promise<HeadAt> {
  const answer = await client.call(rangeMethod, encodeRange({ key: keys.head }), options);
  const { rows, revision } = decodeRange(answer);
  const head = rows[0] ? parseHead(rows[0].value) : emptyHead;
  return { ...head, revision };
}

/** Timeout in milliseconds for finding out which server wrote an index in etcd. After it, the lookup fails. */
const writerTimeoutMs = 3_000;

/**
 * Returns the value that the commit with this index wrote to etcd's `state/head` key, which identifies that commit. The
 * commit must exist, after the given revision.
 */
export async function headAtIndex(
  { index, revision }: Pick<HeadAt, 'index' | 'revision'>,
  from: { readonly client: EtcdClient; readonly keys: StateKeys; readonly clock: Clock },
): Promise<string> {
  const unknown = new GrpcError(grpcStatus.unavailable, 'cannot determine who wrote an index in etcd');
  const stream = await from.client.stream(watchMethod);
  const timer = from.clock.after(writerTimeoutMs, () => stream.fail(unknown));
  try {
    stream.send(encodeWatchStart({ key: from.keys.head, end: '', revision: revision + 1 }));
    for await (const message of stream.messages()) {
      const { events, canceled } = decodeWatchResponse(message);
      const found = events.find(({ row }) => parseHead(row.value).index >= index);
      if (found) return found.row.value.toString('utf8');
      // Compacted away.
      if (canceled) break;
    }
    throw unknown;
  } finally {
    timer.cancel();
    stream.close();
  }
}

/** Yields all key-value rows of the server state in etcd, as of the revision at which its `state/head` key was read. */
export async function* rowsAt(client: EtcdClient, keys: StateKeys, head: HeadAt): AsyncGenerator<Row> {
  const prefix = keys.row(head.generation, '');
  const pages = pagesBelow(prefix, (range) => readPage(client, { ...range, revision: head.revision }));
  for await (const page of readAhead(pages))
    for (const { key, value } of page) yield { key: key.slice(prefix.length), value };
}

/** Returns undefined if that many rows do not fit in one message. */
async function readPage(
  client: EtcdClient,
  range: PageRange & { readonly revision: number },
): Promise<RangeResult | undefined> {
  try {
    return decodeRange(await client.call(rangeMethod, encodeRange(range), bulkStep));
  } catch (error) {
    if (isTooLong(error) && range.limit > 1) return undefined;
    if (!isCompacted(error)) throw error;
    throw new AppError(
      'conflict',
      'reading the state took so long that etcd has dropped the revision it was read at: read it again',
      { cause: error },
    );
  }
}
