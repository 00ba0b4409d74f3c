// SPDX-License-Identifier: MPL-2.0
// The format of checkpoints and snapshots: all rows at one index, as a header, blocks of rows and a trailer.

import { crc32 } from 'node:zlib';
import { AppError } from '#base';
import { decodeRows, encodeRows } from './change-codec.ts';
import type { Row, RowsAt } from './contract.ts';
import { encodeFrame, type Frame, FrameReader, frameKind } from './frame.ts';

/** Target size of a block of rows, in bytes. A higher value means fewer checksums and reads, but more memory. */
const blockBytes = 256 * 1024;

const format = 'serai-rows';
const formatVersion = 1;

interface Trailer {
  readonly rows: number;
  /** A CRC-32 of all blocks' checksums, which detects missing or reordered blocks. */
  readonly crc: number;
}

/** Encodes a storage engine's rows in the format of checkpoints and snapshots, reading them lazily. */
export async function* encodeRowStream(rowsAt: RowsAt): AsyncGenerator<Buffer> {
  yield encodeFrame(frameKind.header, json({ format, version: formatVersion, index: rowsAt.index }));
  let block: Row[] = [];
  let bytes = 0;
  let rows = 0;
  let crc = 0;
  const flush = (): Buffer => {
    const payload = encodeRows(block);
    rows += block.length;
    crc = crc32(crcBytes(payload), crc);
    block = [];
    bytes = 0;
    return encodeFrame(frameKind.rows, payload);
  };
  for await (const row of rowsAt.rows) {
    block.push(row);
    bytes += row.key.length + row.value.length;
    if (bytes >= blockBytes) yield flush();
  }
  if (block.length > 0) yield flush();
  yield encodeFrame(frameKind.trailer, json({ rows, crc } satisfies Trailer));
}

function crcBytes(payload: Buffer): Buffer {
  const bytes = Buffer.allocUnsafe(4);
  bytes.writeUInt32LE(crc32(payload));
  return bytes;
}

function json(value: unknown): Buffer {
  return Buffer.from(JSON.stringify(value), 'utf8');
}

/** Creates the error for a damaged row stream, given the reason. */
type DamageErrorFactory = (why: string) => AppError;

/** Creates the error for a snapshot of the server state that is corrupt or truncated. */
export const damagedSnapshot: DamageErrorFactory = (why) =>
  new AppError('invalid', `the snapshot is damaged: ${why}. Nothing was changed; use another copy of it`);

/**
 * Decodes a storage engine's checkpoint or snapshot: the header immediately, and the rows on demand. Damage throws the
 * error from `damaged`. Iteration completes only after the trailer is verified.
 */
export async function decodeRowStream(
  chunks: AsyncIterable<Buffer>,
  damaged: DamageErrorFactory,
): Promise<RowsAt> {
  const reader = new FrameReader(chunks);
  const first = await reader.next();
  if (typeof first === 'string' || first.kind !== frameKind.header) {
    await reader.close();
    throw damaged(first === 'end' ? 'it is empty' : 'it does not start with a header');
  }
  const header = parseHeader(first, damaged);
  return { index: header.index, rows: rowsOf(reader, damaged) };
}

function parseHeader(frame: Frame, damaged: DamageErrorFactory): { index: number } {
  const header = parseJson(frame.payload);
  if (header?.['format'] !== format) throw damaged('it is something else');
  if (header['version'] !== formatVersion) {
    throw damaged(`it has format version ${String(header['version'])}, this program reads ${formatVersion}`);
  }
  const { index } = header;
  if (typeof index !== 'number' || !Number.isSafeInteger(index) || index < 0) {
    throw damaged('its index is not a number');
  }
  return { index };
}

async function* rowsOf(reader: FrameReader, damaged: DamageErrorFactory): AsyncGenerator<Row> {
  let rows = 0;
  let crc = 0;
  try {
    for (;;) {
      const frame = await reader.next();
      if (frame === 'damaged') throw damaged(`a checksum does not match at byte ${reader.offset}`);
      if (frame === 'cut' || frame === 'end') throw damaged(`it is cut off at byte ${reader.offset}`);
      if (frame.kind === frameKind.trailer) {
        checkTrailer(frame, { rows, crc }, damaged);
        break;
      }
      if (frame.kind !== frameKind.rows) throw damaged(`unexpected frame at byte ${frame.offset}`);
      crc = crc32(crcBytes(frame.payload), crc);
      for (const row of decodeRows(frame.payload)) {
        rows += 1;
        yield row;
      }
    }
    if ((await reader.next()) !== 'end') throw damaged('something follows its end');
  } finally {
    await reader.close();
  }
}

function checkTrailer(frame: Frame, seen: Trailer, damaged: DamageErrorFactory): void {
  const trailer = parseJson(frame.payload);
  if (trailer?.['rows'] !== seen.rows || trailer['crc'] !== seen.crc) {
    throw damaged('blocks are missing or in another order');
  }
}

function parseJson(payload: Buffer): Record<string, unknown> | undefined {
  try {
    const value: unknown = JSON.parse(payload.toString('utf8'));
    return typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : undefined;
  } catch {
    return undefined;
  }
}
