// SPDX-License-Identifier: MPL-2.0
// Reads a tar archive as a stream: the V7, ustar, pax and GNU formats.

import { AppError } from '../errors.ts';
import { decodeFileName } from '../fs/file-name.ts';
import { parsePax, parseTarBlock, type TarBlock, type TarEntry, tarBlockBytes } from './header.ts';
import { readGnuSparseMap, readPaxSparseMap, type SparseMap } from './sparse.ts';

/** Maximum size in bytes of the pax records or long name of one tar entry. An archive with larger ones is rejected. */
const maxPaxBytes = 1024 * 1024;

/** The bytes of a tar archive. */
export interface TarSource extends AsyncIterable<Uint8Array> {
  /** Leaves out the bytes that follow the last piece. With it, unwanted content is not read. */
  readonly skip?: (bytes: number) => void;
}

/** A tar entry with a stream of its content. */
export interface TarItem extends TarEntry {
  /** A file's data. It must be read before the next item is requested; the rest is skipped. */
  readonly content: AsyncIterable<Buffer>;
}

/** An entry of a tar archive from another tool, which may also be a hard link, a special file or sparse. */
export interface ForeignTarItem extends Omit<TarItem, 'kind'> {
  /** `special`: a device, FIFO or volume label. */
  readonly kind: TarEntry['kind'] | 'hardlink' | 'special';
  /** If set, `content` and `sizeBytes` cover only the data regions. */
  readonly sparse: SparseMap | undefined;
  /** Its pax records, which include its extended attributes. */
  readonly pax: ReadonlyMap<string, string>;
}

/**
 * Reads an archive that Serai wrote: files, directories and symbolic links, up to the end marker. Other entries are skipped.
 * @throws AppError `invalid` if the archive is broken or truncated.
 */
export async function* readTar(source: TarSource): AsyncGenerator<TarItem> {
  await using bytes = new ByteReader(source, source.skip);
  for await (const { kind, sparse, pax: _, ...item } of untilEndMarker(bytes, { isRequired: true })) {
    if (sparse) throw new AppError('invalid', 'an archive has an unexpected sparse file');
    if (kind !== 'hardlink' && kind !== 'special') yield { ...item, kind };
  }
}

/**
 * Reads an archive from any tool. The end marker is optional, and the source is read to its end, so that a decompressor
 * verifies its checksum.
 * @throws AppError `invalid` if the archive is broken or has an entry of an unknown type.
 */
export async function* readForeignTar(source: AsyncIterable<Uint8Array>): AsyncGenerator<ForeignTarItem> {
  await using bytes = new ByteReader(source);
  if (await bytes.isAtEnd()) throw new AppError('invalid', 'the archive is empty');
  while (!(await bytes.isAtEnd())) yield* untilEndMarker(bytes, { isRequired: false });
}

const kinds: Readonly<Record<string, ForeignTarItem['kind']>> = {
  '0': 'file',
  '1': 'hardlink',
  '2': 'symlink',
  '3': 'special',
  '4': 'special',
  '5': 'directory',
  '6': 'special',
  '7': 'file',
  D: 'directory',
  S: 'file',
  V: 'special',
};

const paddingOf = (sizeBytes: number): number =>
  (tarBlockBytes - (sizeBytes % tarBlockBytes)) % tarBlockBytes;

async function* untilEndMarker(
  bytes: ByteReader,
  { isRequired }: { readonly isRequired: boolean },
): AsyncGenerator<ForeignTarItem> {
  let pax = new Map<string, string>();
  while (isRequired || pax.size > 0 || !(await bytes.isAtEnd())) {
    const header = await bytes.exactly(tarBlockBytes);
    const block = parseTarBlock(header);
    if (!block) return;
    if ('xgLK'.includes(block.type)) {
      pax = await readExtension(bytes, block, pax);
      continue;
    }
    const entry = entryOf(block, pax);
    const left = { bytes: entry.sizeBytes };
    const sparse =
      block.type === 'S'
        ? await readGnuSparseMap(header, () => bytes.exactly(tarBlockBytes))
        : await readPaxSparseMap(pax, () => {
            left.bytes -= tarBlockBytes;
            return bytes.exactly(tarBlockBytes);
          });
    if (sparse && sparse.regions.reduce((sum, { length }) => sum + length, 0) !== left.bytes)
      throw new AppError('invalid', 'an archive has a sparse file whose map does not match its data');
    yield { ...entry, sizeBytes: left.bytes, sparse, pax, content: bytes.part(left) };
    pax = new Map();
    await bytes.skip(left);
    await bytes.exactly(paddingOf(entry.sizeBytes));
  }
}

/** Reads pax records or a GNU long name, and returns what applies to the next entry. Global records are ignored. */
async function readExtension(
  bytes: ByteReader,
  { type, entry: { sizeBytes } }: TarBlock,
  pax: Map<string, string>,
): Promise<Map<string, string>> {
  if (sizeBytes < 0 || sizeBytes > maxPaxBytes)
    throw new AppError('limit', `an archive has an extended header of more than ${maxPaxBytes} bytes`);
  const body = await bytes.exactly(sizeBytes);
  await bytes.exactly(paddingOf(sizeBytes));
  if (type === 'g') return pax;
  if (type === 'x') return new Map(parsePax(body));
  return pax.set(type === 'L' ? 'path' : 'linkpath', decodeFileName(body).split('\0')[0] ?? '');
}

function entryOf(
  { type, entry }: TarBlock,
  pax: ReadonlyMap<string, string>,
): Omit<ForeignTarItem, 'content' | 'sparse' | 'pax'> {
  const number = (key: string, value: number): number => {
    const stated = Number(pax.get(key) ?? value);
    if (!Number.isSafeInteger(stated) || stated < 0)
      throw new AppError('invalid', `an archive has an invalid ${key}`);
    return stated;
  };
  const path = pax.get('GNU.sparse.name') ?? pax.get('path') ?? entry.path;
  // The V7 format marks directories only by their name.
  const kind = type === '0' && path.endsWith('/') && entry.sizeBytes === 0 ? 'directory' : kinds[type];
  if (!kind)
    throw new AppError(
      'invalid',
      `an archive has an entry ${JSON.stringify(path)} of the unsupported type ${JSON.stringify(type)}`,
    );
  return {
    ...entry,
    kind,
    path,
    // Links, devices and directories have no data, whatever their size says.
    sizeBytes: '123456'.includes(type) ? 0 : number('size', entry.sizeBytes),
    target: pax.get('linkpath') ?? entry.target,
    uid: Number(pax.get('uid') ?? entry.uid) >>> 0,
    gid: Number(pax.get('gid') ?? entry.gid) >>> 0,
  };
}

class ByteReader {
  readonly #source: AsyncIterator<Uint8Array>;
  readonly #skip: TarSource['skip'];
  #piece: Buffer = Buffer.alloc(0);

  constructor(source: AsyncIterable<Uint8Array>, skip?: TarSource['skip']) {
    this.#skip = skip;
    this.#source = source[Symbol.asyncIterator]();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#source.return?.();
  }

  async isAtEnd(): Promise<boolean> {
    while (this.#piece.length === 0) {
      const next = await this.#source.next();
      if (next.done) return true;
      this.#piece = Buffer.from(next.value.buffer, next.value.byteOffset, next.value.byteLength);
    }
    return false;
  }

  async exactly(count: number): Promise<Buffer> {
    const pieces: Buffer[] = [];
    for await (const piece of this.part({ bytes: count })) pieces.push(piece);
    return Buffer.concat(pieces);
  }

  /** Discards the next bytes. If the source skips past its end, the next read fails. */
  async skip(left: { bytes: number }): Promise<void> {
    if (this.#skip && left.bytes > this.#piece.length) {
      this.#skip(left.bytes - this.#piece.length);
      left.bytes = this.#piece.length;
    }
    for await (const _ of this.part(left));
  }

  /** Yields the next bytes and subtracts them from `left`. */
  async *part(left: { bytes: number }): AsyncGenerator<Buffer> {
    while (left.bytes > 0) {
      if (await this.isAtEnd()) throw new AppError('invalid', 'an archive ends too early');
      const piece = this.#piece.subarray(0, left.bytes);
      this.#piece = this.#piece.subarray(piece.length);
      left.bytes -= piece.length;
      yield piece;
    }
  }
}
