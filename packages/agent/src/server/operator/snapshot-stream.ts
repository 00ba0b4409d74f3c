// SPDX-License-Identifier: MPL-2.0
// Saving and restoring the whole state over a stream.

import { Readable } from 'node:stream';
import {
  make,
  type SnapshotRestoreResponse as Restored,
  SnapshotRestoreResponse,
  SnapshotSaveResponse,
  type StreamErrWrapper,
} from '@serai/api';
import { AppError } from '#base';
import type { RpcStream } from '#rpc';
import { type RootKeyRow, readArchive, type TableSet, writeArchive } from '#state';
import type { OperatorContext } from './context.ts';

/** Largest archive a restore takes, in bytes. */
export const maxArchiveBytes = 8 * 2 ** 30;

/** The caller marks the end of the archive with an Error frame of this text. */
const endOfArchive = 'EOF';

export async function saveSnapshot(context: OperatorContext, stream: RpcStream): Promise<void> {
  const archive = await writeArchive(context);
  const head = make(SnapshotSaveResponse, {
    SnapshotChecksum: archive.checksum,
    Index: archive.index,
    KnownLeader: true,
  });
  await stream.send(head);
  for await (const piece of archive.body) await stream.send(piece);
}

export async function restoreSnapshot(
  context: OperatorContext,
  stream: RpcStream,
  signal: AbortSignal,
): Promise<void> {
  const accept = async (tables: TableSet): Promise<void> => {
    context.checkState?.(tables, 'snapshot');
    await context.keyring.check(tables.rootKeys.rows.values() as readonly RootKeyRow[]);
  };
  await readArchive(
    { ...context, accept },
    Readable.from(sentBytes(stream, { name: 'archive', maxBytes: maxArchiveBytes }, signal)),
  );
  await context.keyring.settled();
  const reply: Restored = make(SnapshotRestoreResponse, { Index: context.store.index, KnownLeader: true });
  await stream.send(reply);
}

/** What a caller sends in pieces, to its end. @throws AppError when it breaks off */
export async function* sentBytes(
  stream: RpcStream,
  { name, maxBytes }: { readonly name: string; readonly maxBytes: number },
  signal: AbortSignal,
): AsyncGenerator<Uint8Array> {
  let total = 0;
  for await (const frame of stream.frames()) {
    signal.throwIfAborted();
    const { Error: end, Payload: payload } = frame as StreamErrWrapper;
    if (end) {
      if (end.Message === endOfArchive) return;
      throw new AppError('invalid', `the ${name} broke off: ${end.Message}`);
    }
    if (!payload) continue;
    total += payload.length;
    if (total > maxBytes) throw new AppError('limit', `the ${name} is larger than ${maxBytes} bytes`);
    yield payload;
  }
  throw new AppError('invalid', `the ${name} broke off before its end`);
}
