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
import { encodeRowStream } from '#engine';
import type { RpcStream } from '#rpc';
import { type RootKeyRow, readArchive, type TableSet, writeArchive } from '#state';
import type { OperatorContext } from './context.ts';
import { preserveTrust } from './preserve-trust.ts';

/** Maximum size of a snapshot archive to restore, in bytes. */
export const maxArchiveBytes = 8 * 2 ** 30;

/** The caller marks the end of the archive with an Error frame of this text. */
const endOfArchive = 'EOF';

/** Sends a snapshot archive of the whole state over an RPC stream. */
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

/** Receives a snapshot archive over an RPC stream, checks it and replaces the state with it, except for withdrawn trust. */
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
    {
      ...context,
      accept,
      amend: { apply: preserveTrust, encode: (rows) => Readable.from(encodeRowStream(rows)) },
    },
    Readable.from(receiveUpload(stream, { name: 'archive', maxBytes: maxArchiveBytes }, signal)),
  );
  await context.keyring.settled();
  const reply: Restored = make(SnapshotRestoreResponse, { Index: context.store.index, KnownLeader: true });
  await stream.send(reply);
}

/** Yields the chunks that a caller uploads over a stream. @throws AppError if it is truncated or too large */
export async function* receiveUpload(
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
      throw new AppError('invalid', `the ${name} upload was interrupted: ${end.Message}`);
    }
    if (!payload) continue;
    total += payload.length;
    if (total > maxBytes) throw new AppError('limit', `the ${name} is larger than ${maxBytes} bytes`);
    yield payload;
  }
  throw new AppError('invalid', `the ${name} upload is incomplete`);
}
