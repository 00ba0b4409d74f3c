// SPDX-License-Identifier: MPL-2.0
// Saving and restoring the whole state over a stream.

import { Readable } from 'node:stream';
import {
  make,
  type SnapshotRestoreResponse as Restored,
  SnapshotRestoreResponse,
  SnapshotSaveResponse,
} from '@serai/api';
import { AppError } from '#base';
import { encodeRowStream } from '#engine';
import type { RpcStream } from '#rpc';
import { type RootKeyRow, readArchive, type TableSet, wasNotWritten, writeArchive } from '#state';
import { receiveUpload } from '../core/upload.ts';
import type { OperatorContext } from './context.ts';
import { preserveTrust } from './preserve-trust.ts';

/** Maximum size of a snapshot archive to restore, in bytes. */
export const maxArchiveBytes = 8 * 2 ** 30;

/** Sends a snapshot archive of the whole state over an RPC stream. */
export async function saveSnapshot(context: OperatorContext, stream: RpcStream): Promise<void> {
  const archive = await writeArchive(context);
  const head = make(SnapshotSaveResponse, {
    SnapshotChecksum: archive.checksum,
    Index: archive.index,
    KnownLeader: true,
  });
  try {
    await stream.send(head);
    for await (const piece of archive.body) await stream.send(piece);
  } finally {
    // This removes the temporary file if the caller has left before the first piece.
    archive.body.destroy();
  }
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
  ).catch((error: unknown) => {
    if (!wasNotWritten(error)) throw error;
    // Status 409 tells the caller that it can send the snapshot again.
    throw new AppError('conflict', 'the leader changed during the restore: nothing was changed, try again', {
      cause: error,
    });
  });
  await context.keyring.settled();
  const reply: Restored = make(SnapshotRestoreResponse, { Index: context.store.index, KnownLeader: true });
  await stream.send(reply);
}
