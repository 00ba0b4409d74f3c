// SPDX-License-Identifier: MPL-2.0
// Reads a log file: verifies every batch, finds the end, and distinguishes a torn write after a crash from corruption.

import { batchIndexOf, decodeBatch } from '../change-codec.ts';
import type { CommittedBatch } from '../contract.ts';
import { FrameReader, frameHeaderBytes, frameKind, magicBytes, parseFrameHeader } from '../frame.ts';
import { corruptFileError } from './data-directory.ts';
import { chunksOf, type DiskFile } from './disk.ts';

/**
 * The result of verifying a write-ahead log of the embedded storage engine: where its valid batches end, and the size
 * of any torn write.
 */
export interface LogScan {
  /** The index of the last batch. */
  readonly index: number;
  /** The offset after the last batch. */
  readonly end: number;
  readonly size: number;
  /** The bytes of a torn write after `end`, which was never acknowledged. */
  readonly cutBytes: number;
}

/**
 * Verifies a write-ahead log of the embedded storage engine, whose batches start after index `from`. Only the log that
 * was being written may end in a torn batch.
 * @throws AppError `invalid` if batches are damaged or missing
 */
export async function scanLog(
  file: DiskFile,
  log: { readonly path: string; readonly from: number; readonly visit?: (batch: CommittedBatch) => void },
): Promise<LogScan> {
  const size = await file.size();
  const reader = new FrameReader(chunksOf(file, { from: 0, to: size }));
  let index = log.from;
  for (;;) {
    const frame = await reader.next();
    const end = reader.offset;
    if (frame === 'end') return { index, end, size, cutBytes: 0 };
    if (frame === 'cut' || frame === 'damaged') {
      if (await somethingFollows(file, { from: end + 1, to: size })) {
        throw corruptFileError(log.path, `a checksum does not match at byte ${end}`);
      }
      return { index, end, size, cutBytes: size - end };
    }
    if (frame.kind === frameKind.closed) return { index, end: frame.offset, size, cutBytes: 0 };
    const found = frame.kind === frameKind.batch ? batchIndexOf(frame.payload) : -1;
    if (found !== index + 1) {
      throw corruptFileError(log.path, `expected the batch of index ${index + 1} at byte ${frame.offset}`);
    }
    log.visit?.(decodeBatch(frame.payload));
    index = found;
  }
}

/** Whether a later frame header exists, which proves that the damaged frame was once complete. */
async function somethingFollows(file: DiskFile, range: { from: number; to: number }): Promise<boolean> {
  let carried = Buffer.alloc(0);
  for await (const chunk of chunksOf(file, range)) {
    const bytes = carried.length > 0 ? Buffer.concat([carried, chunk]) : chunk;
    for (let at = bytes.indexOf(magicBytes); at >= 0; at = bytes.indexOf(magicBytes, at + 1)) {
      if (at + frameHeaderBytes > bytes.length) break;
      if (parseFrameHeader(bytes.subarray(at, at + frameHeaderBytes))) return true;
    }
    carried = Buffer.from(bytes.subarray(Math.max(0, bytes.length - frameHeaderBytes + 1)));
  }
  return false;
}
