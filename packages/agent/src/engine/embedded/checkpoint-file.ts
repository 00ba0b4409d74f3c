// SPDX-License-Identifier: MPL-2.0
// Writes a checkpoint from an older checkpoint and the logs after it. It only reads and writes files, so a large one can
// run in a worker thread.

import { Worker } from 'node:worker_threads';
import { AppError, installPaths } from '#base';
import { encodeRowStream } from '../row-stream.ts';
import type { Disk } from './disk.ts';
import { openView, type ViewFiles, writeStream } from './state-view.ts';

/**
 * The input and output files for writing a checkpoint, the embedded storage engine's file of all rows at one index. It
 * must be cloneable, since it is passed to a worker thread.
 */
export interface CheckpointJob {
  /** The input files. Only a restore deletes them before the checkpoint is complete. */
  readonly files: ViewFiles;
  /** The output file, which is replaced if it exists. */
  readonly path: string;
}

/**
 * The message that a worker thread sends when it has finished writing a checkpoint, the embedded storage engine's file
 * of all rows at one index.
 */
export type CheckpointReply =
  | { readonly kind: 'done' }
  | { readonly kind: 'error'; readonly message: string };

/** The log may grow to this multiple of the row data that it added. */
const logPerGrowth = 3;
/**
 * Maximum log size in bytes up to which a checkpoint is postponed because the log mostly adds new rows. A higher value
 * makes startup slower.
 */
const maxGrowingLogBytes = 4 * 2 ** 30;

/**
 * Whether the embedded storage engine's write-ahead log is large enough to be compacted into a checkpoint. A checkpoint
 * only drops overwritten and deleted rows, so it is postponed for a log of mostly new rows.
 */
export function wantsCheckpoint(
  log: { readonly end: number; readonly grownBytes: number },
  leastBytes: number,
): boolean {
  return log.end >= Math.max(leastBytes, Math.min(maxGrowingLogBytes, logPerGrowth * log.grownBytes));
}

/** Writes a checkpoint, the embedded storage engine's file of all rows at one index, in the current thread. */
export async function writeCheckpoint(disk: Disk, job: CheckpointJob, signal?: AbortSignal): Promise<void> {
  const view = await openView(disk, job.files);
  try {
    await writeStream(disk, job.path, untilAborted(encodeRowStream(view), signal));
  } finally {
    await view.discard();
  }
}

/**
 * Writes a checkpoint, the embedded storage engine's file of all rows at one index, in a worker thread, since a
 * gigabyte of rows takes seconds of CPU time. The file is durable when the promise resolves.
 */
export function writeCheckpointInThread(job: CheckpointJob, signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    const worker = new Worker(installPaths.worker('engine/embedded/checkpoint-worker'), {
      workerData: job,
      name: 'checkpoint',
    });
    let finished = false;
    const finish = (error?: Error): void => {
      if (finished) return;
      finished = true;
      signal.removeEventListener('abort', onAbort);
      // Wait for the thread to exit, so that it cannot write while the file is being removed.
      worker.terminate().then(() => (error ? reject(error) : resolve()), reject);
    };
    const onAbort = (): void => finish(AppError.from(signal.reason));
    signal.addEventListener('abort', onAbort, { once: true });
    worker.once('message', (reply: CheckpointReply) =>
      finish(reply.kind === 'done' ? undefined : new AppError('unavailable', reply.message)),
    );
    worker.once('error', (error) => finish(error));
    worker.once('exit', () =>
      finish(new AppError('internal', 'the checkpoint thread exited without a result')),
    );
    if (signal.aborted) onAbort();
  });
}

async function* untilAborted(
  chunks: AsyncIterable<Buffer>,
  signal: AbortSignal | undefined,
): AsyncGenerator<Buffer> {
  for await (const chunk of chunks) {
    signal?.throwIfAborted();
    yield chunk;
  }
}
