// SPDX-License-Identifier: MPL-2.0
// The blobs of pushed images as files: `<directory>/<namespace>/<hex digest>`. A blob is a layer or a configuration,
// compressed with gzip and named by the digest of its uncompressed content. A file appears only once it is verified and
// synced, and never changes.

import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { open, readdir, rm, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { createGunzip } from 'node:zlib';
import { maxImageLayerBytes } from '@serai/api';
import {
  AppError,
  type DiskSpace,
  diskReserves,
  fileSystemUsage,
  makeDurableDirectory,
  readBody,
  tarFileHeader,
  tarPadding,
  writeFileAtomic,
} from '#base';
import { isImageDigest, shortDigest } from '#model';
import { archiveEnd, tarFile } from '../archive/image-archive.ts';
import { type ImageConfig, maxImageConfigBytes, parseImageConfig } from '../archive/image-config.ts';
import { digested, isGzip, through } from '../archive/layer-digests.ts';
import { layoutPath, ociArchiveEnd, type StoredBlob } from '../archive/oci-layout.ts';

/** Bytes that are written between two checks of the free space. */
const checkEveryBytes = 8 * 1024 * 1024;
/** Bytes of a blob in one RPC reply. */
const partBytes = 1024 * 1024;

/** Identifies a blob. Namespaces share nothing, since a layer's digest would otherwise give access to its content. */
export interface BlobKey {
  readonly namespace: string;
  readonly digest: string;
}

/** Some bytes of a blob's file, and the size of the whole file. */
export interface BlobPart {
  readonly Data: Uint8Array | null;
  readonly SizeBytes: number;
}

/** Whether an error says that a blob's content does not match its digest. */
export const isDamagedBlob = (error: unknown): boolean => AppError.from(error).context['isDamaged'] === true;

const isNamespace = (name: string): boolean => /^[\w-]{1,128}$/.test(name);

function ifMissing(error: unknown): undefined {
  if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
  throw error;
}

/** Passes a blob's file through, and throws before its end unless it is gzip data with this digest. */
async function* verified(file: AsyncIterable<Uint8Array>, digest: string): AsyncGenerator<Buffer> {
  let start: Buffer = Buffer.alloc(0);
  const pieces = async function* (): AsyncGenerator<Buffer> {
    for await (const piece of file) {
      if (start.length < 2) start = Buffer.concat([start, piece.subarray(0, 2)]);
      yield Buffer.from(piece.buffer, piece.byteOffset, piece.byteLength);
    }
  };
  try {
    if ((yield* digested(pieces(), maxImageLayerBytes)) === digest && isGzip(start)) return;
  } catch (error) {
    if (!/^Z(STD)?_/.test(String((error as NodeJS.ErrnoException).code))) throw error;
  }
  throw new AppError(
    'invalid',
    `layer ${shortDigest(digest)} is damaged: it is not gzip data whose content has that digest`,
    { context: { isDamaged: true } },
  );
}

/** A directory of blobs, on a server or in a node's cache. */
export class BlobFiles {
  readonly #directory: string;
  readonly #diskSpace: (directory: string) => Promise<DiskSpace>;
  /** The digests and sizes of the compressed files by path, as far as this process has written or read them. */
  readonly #stored = new Map<string, StoredBlob>();

  /** The directory is created with the first blob. */
  constructor(directory: string, diskSpace: (directory: string) => Promise<DiskSpace> = fileSystemUsage) {
    this.#directory = directory;
    this.#diskSpace = diskSpace;
  }

  async has(key: BlobKey): Promise<boolean> {
    return (await stat(this.#path(key)).catch(ifMissing)) !== undefined;
  }

  /** Stores a blob durably, and returns its size. @throws AppError if it is damaged or the disk is too full */
  async write(key: BlobKey, file: AsyncIterable<Uint8Array>): Promise<number> {
    const path = this.#path(key);
    await makeDurableDirectory(dirname(path), 0o700);
    const hash = createHash('sha256');
    async function* hashed(): AsyncGenerator<Uint8Array> {
      for await (const piece of file) {
        hash.update(piece);
        yield piece;
      }
    }
    await writeFileAtomic(path, this.#whileThereIsRoom(verified(hashed(), key.digest)));
    const { size } = await stat(path);
    this.#stored.set(path, { digest: `sha256:${hash.digest('hex')}`, size });
    return size;
  }

  /** Reads a part of a blob's file. Returns undefined if there is none. */
  async read(key: BlobKey, offset: number): Promise<BlobPart | undefined> {
    await using file = await open(this.#path(key)).catch(ifMissing);
    if (!file) return undefined;
    const { size } = await file.stat();
    const bytes = Buffer.allocUnsafe(Math.max(0, Math.min(partBytes, size - offset)));
    const { bytesRead } = await file.read(bytes, 0, bytes.length, offset);
    return { Data: bytes.subarray(0, bytesRead), SizeBytes: size };
  }

  /** Streams a blob's uncompressed content. It throws at the end if the file is damaged. */
  content(key: BlobKey): AsyncIterable<Buffer> {
    return through(verified(createReadStream(this.#path(key)), key.digest), createGunzip());
  }

  /** Reads the blob that is an image's configuration. If it is damaged, it is dropped, so that it is obtained again. */
  async config(key: BlobKey): Promise<ImageConfig> {
    try {
      return parseImageConfig(await this.#configBytes(key));
    } catch (failure) {
      if (failure instanceof AppError && !isDamagedBlob(failure)) throw failure;
      await this.dropIfDamaged(key);
      throw new AppError(
        'unavailable',
        "the stored copy of the image's configuration is unreadable: try again",
        {
          cause: failure,
        },
      );
    }
  }

  /** Streams an image as an archive for a container engine, without the files of the `omitted` bottom layers. */
  async *archive(image: BlobKey, { layers }: ImageConfig, omitted = 0): AsyncGenerator<Buffer> {
    const nameOf = (digest: string): string => digest.replace(':', '-');
    yield tarFile('config', await this.#configBytes(image));
    for (const digest of new Set(layers.slice(omitted)))
      yield* this.#tarEntry({ ...image, digest }, nameOf(digest));
    yield archiveEnd('config', layers.map(nameOf));
  }

  /** Streams the same as an OCI archive. Docker's containerd store accepts missing layers only in that format. */
  async *ociArchive(image: BlobKey, { layers }: ImageConfig, omitted = 0): AsyncGenerator<Buffer> {
    const stored: StoredBlob[] = [];
    for (const digest of layers) stored.push(await this.#storedBlob({ ...image, digest }));
    for (const key of [...new Set(layers.slice(omitted))].map((digest) => ({ ...image, digest })))
      yield* this.#tarEntry(key, layoutPath(await this.#storedBlob(key)));
    yield ociArchiveEnd(await this.#configBytes(image), stored);
  }

  /** Returns the size of the layers' files in `archive`. */
  async archiveBytes(image: BlobKey, { layers }: ImageConfig, omitted = 0): Promise<number> {
    let bytes = 0;
    for (const digest of new Set(layers.slice(omitted)))
      bytes += (await stat(this.#path({ ...image, digest }))).size;
    return bytes;
  }

  /** Reads a blob's whole file, and removes it if it is damaged. Returns whether it did. */
  async dropIfDamaged(key: BlobKey): Promise<boolean> {
    try {
      for await (const _ of verified(createReadStream(this.#path(key)), key.digest));
      return false;
    } catch (error) {
      if (isDamagedBlob(error)) await this.remove(key);
      else ifMissing(error);
      return isDamagedBlob(error);
    }
  }

  async remove(key: BlobKey): Promise<void> {
    await rm(this.#path(key), { force: true });
    this.#stored.delete(this.#path(key));
  }

  async list(): Promise<BlobKey[]> {
    return (await this.#entries())
      .map(({ namespace, name }) => ({ namespace, digest: `sha256:${name}` }))
      .filter(({ digest }) => isImageDigest(digest));
  }

  /** Removes what the writes of a killed process have left. Call it before the first write. */
  async removeIncomplete(): Promise<void> {
    for (const { namespace, name } of await this.#entries())
      if (name.endsWith('.tmp')) await rm(join(this.#directory, namespace, name), { force: true });
  }

  async *#tarEntry(key: BlobKey, name: string): AsyncGenerator<Buffer> {
    const { size: sizeBytes } = await stat(this.#path(key));
    yield tarFileHeader({ path: name, sizeBytes, mode: 0o644 });
    yield* createReadStream(this.#path(key), { highWaterMark: partBytes }) as AsyncIterable<Buffer>;
    yield tarPadding(sizeBytes);
  }

  async #storedBlob(key: BlobKey): Promise<StoredBlob> {
    const path = this.#path(key);
    const known = this.#stored.get(path);
    if (known) return known;
    const hash = createHash('sha256');
    for await (const piece of createReadStream(path, { highWaterMark: partBytes })) hash.update(piece);
    const blob = { digest: `sha256:${hash.digest('hex')}`, size: (await stat(path)).size };
    this.#stored.set(path, blob);
    return blob;
  }

  #configBytes(key: BlobKey): Promise<Buffer> {
    const error = (): AppError =>
      new AppError('invalid', `the image's configuration is larger than ${maxImageConfigBytes} bytes`);
    return readBody(this.content(key), { maxBytes: maxImageConfigBytes, error });
  }

  async #entries(): Promise<{ readonly namespace: string; readonly name: string }[]> {
    const found: { readonly namespace: string; readonly name: string }[] = [];
    for (const entry of (await readdir(this.#directory, { withFileTypes: true }).catch(ifMissing)) ?? []) {
      if (!entry.isDirectory() || !isNamespace(entry.name)) continue;
      for (const name of await readdir(join(this.#directory, entry.name)))
        found.push({ namespace: entry.name, name });
    }
    return found;
  }

  #path({ namespace, digest }: BlobKey): string {
    if (!isNamespace(namespace)) throw new AppError('invalid', 'images belong to exactly one namespace');
    if (!isImageDigest(digest))
      throw new AppError('invalid', 'a digest must be "sha256:" followed by 64 hexadecimal digits');
    return join(this.#directory, namespace, digest.slice('sha256:'.length));
  }

  async *#whileThereIsRoom(pieces: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    let uncheckedBytes = checkEveryBytes;
    for await (const piece of pieces) {
      uncheckedBytes += piece.length;
      if (uncheckedBytes >= checkEveryBytes) {
        uncheckedBytes = 0;
        const { size, available } = await this.#diskSpace(this.#directory);
        const floorBytes = diskReserves(size).images;
        if (available < floorBytes)
          throw new AppError(
            'unavailable',
            `the disk for images is full, apart from the ${Math.round(floorBytes / 2 ** 20)} MiB that stay free for other data: delete images or add space`,
          );
      }
      yield piece;
    }
  }
}
