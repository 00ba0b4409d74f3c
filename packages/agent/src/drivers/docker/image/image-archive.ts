// SPDX-License-Identifier: MPL-2.0
// Loads image archives without their tags. Tags are shared by the whole node, so an archive that kept them could replace
// the image of another namespace's job.

import type { FileHandle } from 'node:fs/promises';
import { posix } from 'node:path';
import { pipeline, Readable } from 'node:stream';
import { buffer, json } from 'node:stream/consumers';
import { AppError, readTar, tarEnd, tarFileHeader, tarPadding } from '#base';
import type { EngineClient, EngineRequest } from '../engine/engine-client.ts';
import { jsonLines } from '../engine/frames.ts';
import { type ImageReference, parseImage, shortImageName } from './image-reference.ts';
import { decoderFor, digested, hasLayers } from './layer-digests.ts';

/** Maximum number of entries in an image archive, which has up to four per layer. Archives with more are rejected. */
const maxImageArchiveEntries = 10_000;
/** Maximum length in characters of a path in an image archive. Archives with a longer one are rejected. */
const maxImageArchivePathLength = 512;
/** Maximum size in bytes of the `manifest.json` of an image archive. Archives with a larger one are rejected. */
const maxImageManifestBytes = 1024 * 1024;
/**
 * Maximum total size in bytes of the small files of an image archive that are kept in memory, because they may be the
 * image's configuration, or the index and manifest of an OCI layout. Further ones are not read as such.
 */
const maxOciMetadataBytes = 4 * 1024 * 1024;
/** Maximum size in bytes of an image's configuration, index or OCI manifest. A larger file is not read as one. */
const maxOciDocumentBytes = 1024 * 1024;

const manifestName = 'manifest.json';

/** An image in the `manifest.json` of `docker save`. */
interface ManifestItem {
  readonly Config?: unknown;
  readonly RepoTags?: unknown;
  readonly Layers?: unknown;
}

interface Wanted {
  /** Undefined for the archive's only image. */
  readonly image: ImageReference | undefined;
  /** Names the archive in messages. */
  readonly what: string;
}

/** Sends an archive with one untagged image to the daemon, and returns the image's ID. */
export async function loadImage(
  engine: EngineClient,
  archive: Iterable<Buffer> | AsyncIterable<Buffer>,
  call: Pick<EngineRequest, 'what' | 'signal'>,
): Promise<string> {
  const stream = Readable.from(archive, { objectMode: false });
  try {
    let id: string | undefined;
    const response = await engine.open('POST', '/images/load', { ...call, query: { quiet: 1 }, stream });
    for await (const line of jsonLines(response)) {
      const { error, stream: text = '' } = line as { error?: string; stream?: string };
      if (error) throw new AppError('invalid', `${call.what} failed: ${error}`);
      id ??= /^Loaded image.*(sha256:[0-9a-f]{64})/.exec(text)?.[1];
    }
    if (id === undefined)
      throw new AppError('invalid', `${call.what} failed: the daemon reported no image ID`);
    return id;
  } finally {
    stream.destroy();
  }
}

/**
 * Rewrites an archive of `docker save`, or an OCI archive, so that it holds only the wanted image, without tags. Every file gets a generated
 * name, so the daemon finds no index in it, of any format, other than the one written here.
 * @throws AppError `invalid` for another format, or when the image is not in it or has other layers than it names.
 */
export async function* untaggedArchive(file: FileHandle, wanted: Wanted): AsyncGenerator<Buffer> {
  const renamed = new Map<string, string>();
  const links = new Map<string, string>();
  const documents = new Map<string, Buffer>();
  const diffIds = new Map<string, string>();
  let keptBytes = 0;
  let manifest: unknown;
  let entries = 0;
  try {
    for await (const { path: given, kind, target, sizeBytes, content } of readTar(await decompressed(file))) {
      if (++entries > maxImageArchiveEntries)
        throw new Error(`it has more than ${maxImageArchiveEntries} entries`);
      if (Math.max(given.length, target.length) > maxImageArchivePathLength)
        throw new Error('a path is too long');
      const path = posix.normalize(given);
      // `docker save` stores a repeated layer as a link to the first copy.
      if (kind === 'symlink') links.set(path, posix.join(posix.dirname(path), target));
      if (kind !== 'file') continue;
      if (path === manifestName) {
        if (sizeBytes > maxImageManifestBytes) throw new Error(`its ${manifestName} is too large`);
        manifest = await json(content);
        continue;
      }
      const name = `blob-${entries}`;
      renamed.set(path, name);
      yield fileHeader(name, sizeBytes);
      if (sizeBytes <= maxOciDocumentBytes && keptBytes + sizeBytes <= maxOciMetadataBytes) {
        const bytes = await buffer(content);
        if (bytes.toString('latin1', 0, 1) === '{') {
          documents.set(path, bytes);
          keptBytes += sizeBytes;
        }
        diffIds.set(path, yield* digested([bytes]));
      } else diffIds.set(path, yield* digested(content));
      yield tarPadding(sizeBytes);
    }
    manifest ??= ociManifest(documents);
    if (!Array.isArray(manifest)) throw new Error(`it has no ${manifestName}`);
  } catch (cause) {
    throw new AppError(
      'invalid',
      `${wanted.what} can't be loaded: ${AppError.from(cause).message}; create it with "docker save", uncompressed or compressed with gzip or zstd`,
      { cause },
    );
  }
  const pathOf = (given: unknown): string => {
    const path = typeof given === 'string' ? posix.normalize(given) : '';
    return links.get(path) ?? path;
  };
  const nameOf = (given: unknown): string => {
    const name = renamed.get(pathOf(given));
    if (name !== undefined) return name;
    throw new AppError(
      'invalid',
      `${wanted.what} lacks a file that its ${manifestName} names; save the image again`,
    );
  };
  const { Config, Layers } = itemOf(manifest, wanted);
  const end = archiveEnd(nameOf(Config), listOf(Layers).map(nameOf));
  if (
    !hasLayers(
      documents.get(pathOf(Config)),
      listOf(Layers).map((layer) => diffIds.get(pathOf(layer))),
    )
  )
    throw new AppError(
      'invalid',
      `the layers in ${wanted.what} are not those that its image names; save the image again`,
    );
  yield end;
}

/** Describes the images of an OCI layout as `manifest.json` would. Returns undefined if the files are not one. */
function ociManifest(documents: ReadonlyMap<string, Buffer>): ManifestItem[] | undefined {
  if (!documents.has('index.json')) return undefined;
  const read = (path: string): Readonly<Record<string, unknown>> =>
    JSON.parse(String(documents.get(path) ?? '{}'));
  const pathOf = (descriptor: unknown): string =>
    `blobs/${String((descriptor as { digest?: unknown } | null | undefined)?.digest).replace(':', '/')}`;
  const [first, ...more] = listOf(read('index.json')['manifests']);
  if (more.length > 0) throw new Error('it is an OCI archive with several images');
  const { config, layers } = read(pathOf(first));
  return [{ Config: pathOf(config), Layers: listOf(layers).map(pathOf) }];
}

function itemOf(manifest: readonly (ManifestItem | null)[], { image, what }: Wanted): ManifestItem {
  if (image === undefined) {
    if (manifest[0] && manifest.length === 1) return manifest[0];
    throw new AppError('invalid', `${what} has ${manifest.length} images; save only one`);
  }
  const isWanted = (tag: unknown): boolean =>
    typeof tag === 'string' && shortImageName(parseImage(tag)) === shortImageName(image);
  const tagged = manifest.find((item) => listOf(item?.RepoTags).some(isWanted));
  if (tagged) return tagged;
  // An image that was saved by its ID or digest has no tag to compare.
  const [only] = manifest;
  if (only && manifest.length === 1 && listOf(only.RepoTags).length === 0) return only;
  throw new AppError('invalid', `there is no image ${image.name} in ${what}`);
}

const listOf = (value: unknown): readonly unknown[] => (Array.isArray(value) ? value : []);

async function decompressed(file: FileHandle): Promise<Readable> {
  const start = await file.read(Buffer.alloc(4), 0, 4, 0);
  const bytes = file.createReadStream({ start: 0 });
  const decoder = decoderFor(start.buffer);
  // The reader of the decoder receives any error.
  return decoder ? pipeline(bytes, decoder, () => {}) : bytes;
}

function fileHeader(path: string, sizeBytes: number, mode = 0o644): Buffer {
  return tarFileHeader({ path, sizeBytes, mode });
}

/** Encodes one file as a complete entry of a tar archive, for building Docker image archives. */
export function tarFile(path: string, content: Buffer, mode?: number): Buffer {
  return Buffer.concat([fileHeader(path, content.length, mode), content, tarPadding(content.length)]);
}

/**
 * Returns the final bytes of a Docker image archive: the manifest of one untagged image and the tar end marker. The
 * arguments are paths in the archive.
 */
export function archiveEnd(config: string, layers: readonly string[]): Buffer {
  const manifest = JSON.stringify([{ Config: config, RepoTags: null, Layers: layers }]);
  return Buffer.concat([tarFile(manifestName, Buffer.from(manifest)), tarEnd]);
}
