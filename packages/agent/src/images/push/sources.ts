// SPDX-License-Identifier: MPL-2.0
// What can be pushed: an image of the local Docker or Podman, an archive, or files.

import { createHash } from 'node:crypto';
import { mkdtemp, open, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { AppError, localPlatform } from '#base';
import { imagePlatformError, isImageDigest, pushedImageName, shortDigest } from '#model';
import { type ArchivedImage, ImageArchive, unreadableArchive } from '../archive/image-archive.ts';
import { filesConfig, parseImageConfig } from '../archive/image-config.ts';
import { checkUnchanged, listFiles, type PackedEntry, type PushedPath, packFiles } from '../files.ts';
import type { BuiltImage } from './build.ts';
import { configDigestOf, type EngineOptions, exporting, inspectImage, type LocalImage } from './engine.ts';
import type { BuildExport } from './exports.ts';
import {
  commitImage,
  missingBlobs,
  nodePlatforms,
  type PushOptions,
  type PushResult,
  push,
  type SourceLayer,
} from './push.ts';
import { saveImage } from './save.ts';

/** Normalizes the name, and asks for the nodes' platforms. That also fails early if the caller may not push. */
async function prepare(given: PushOptions): Promise<PushOptions & { readonly platforms: readonly string[] }> {
  const name = pushedImageName(given.name);
  if (name === undefined)
    throw new AppError(
      'invalid',
      `an image's name must be like "web" or "shop/web:1.2", not "${given.name}"`,
    );
  return { ...given, name, platforms: await nodePlatforms(given) };
}

type Prepared = Awaited<ReturnType<typeof prepare>>;

/** Pushes a build from its export. Returns undefined if that is incomplete or damaged. */
async function pushExported(
  image: LocalImage,
  exported: BuildExport,
  options: Prepared,
): Promise<PushResult | undefined> {
  const source = await exported.read(image);
  if (!source) return undefined;
  const mismatch = imagePlatformError(image.platform, options.platforms);
  if (mismatch !== undefined) throw new AppError('invalid', mismatch);
  try {
    return await push(source, options);
  } catch (error) {
    if (options.signal.aborted || !(await exported.dropDamaged())) throw error;
    return undefined;
  }
}

/**
 * Pushes an image of the local Docker or Podman. It is saved to a temporary file unless its build has exported it, or the
 * servers have all of it.
 */
export async function pushLocalImage(
  image: string | (LocalImage & Pick<BuiltImage, 'exported'>),
  given: PushOptions & EngineOptions,
): Promise<PushResult> {
  const options = await prepare(given);
  const local = typeof image === 'string' ? await inspectImage(image, given) : image;
  const exported = typeof image === 'string' ? undefined : image.exported;
  const result = exported && (await pushExported(local, exported, options));
  if (result) return result;
  const { engine, layers } = local;
  const id = configDigestOf(local);
  const digests = [...new Set([id, ...layers])];
  if (digests.every(isImageDigest) && (await missingBlobs(digests, options)).size === 0)
    return await commitImage(id, options);
  const directory = await mkdtemp(join(localPlatform.largeTemporaryDirectory(given.env), 'serai-image-'));
  try {
    const path = join(directory, 'image.tar');
    const onBytes = (bytes: number): void => given.onProgress?.({ step: 'save', bytes });
    // A name may have moved by now, and one without a tag would save all tags.
    await exporting(local, (words) => saveImage({ engine, words, path }, { ...given, onBytes }));
    return await pushSaved({ path, what: `the output of "${engine} save"` }, options);
  } finally {
    await rm(directory, { recursive: true, force: true, maxRetries: 3 });
  }
}

/** Pushes the only image in an archive of `docker save` or `podman save`, or in an OCI archive. */
export async function pushArchive(path: string, options: PushOptions): Promise<PushResult> {
  return await pushSaved({ path, what: `the archive ${path}` }, await prepare(options));
}

interface Saved {
  readonly path: string;
  /** Names the archive in messages. */
  readonly what: string;
}

/** Reads an archive once, and returns its image for each platform, with the paths of all its files. */
async function scan(
  { path, what }: Saved,
  signal: AbortSignal,
): Promise<{ archive: ImageArchive; variants: readonly ArchivedImage[]; paths: ReadonlySet<string> }> {
  const archive = new ImageArchive();
  const paths = new Set<string>();
  await using file = await open(path);
  try {
    for await (const each of archive.files(file)) {
      signal.throwIfAborted();
      paths.add(each.path);
    }
    return { archive, variants: archive.variants(), paths };
  } catch (cause) {
    signal.throwIfAborted();
    throw unreadableArchive(what, cause);
  }
}

async function pushSaved(saved: Saved, options: Prepared): Promise<PushResult> {
  const { archive, variants, paths } = await scan(saved, options.signal);
  const images = variants.flatMap(({ config: configPath, layers: layerPaths }) => {
    const config = archive.document(configPath);
    return config ? { config, layerPaths, ...parseImageConfig(config) } : [];
  });
  const image =
    options.platforms.flatMap((wanted) => images.filter(({ platform }) => platform === wanted))[0] ??
    images[0];
  if (!image) throw new AppError('invalid', `${saved.what} has no image`);
  const mismatch = imagePlatformError(image.platform, options.platforms);
  if (mismatch !== undefined) throw new AppError('invalid', mismatch);
  const { config, layers, layerPaths } = image;
  const pathOf = new Map(layers.map((digest, at) => [digest, layerPaths[at] ?? '']));
  const lacking = layers.find((digest) => !paths.has(pathOf.get(digest) ?? ''));
  if (lacking !== undefined)
    throw new AppError(
      'invalid',
      `${saved.what} lacks layer ${shortDigest(lacking)} of its image: build or pull the image again`,
    );
  const read = (wanted: ReadonlySet<string>): AsyncIterable<SourceLayer> =>
    readLayers(saved.path, new Map([...wanted].map((digest) => [pathOf.get(digest) ?? '', digest])));
  return await push({ config, layers, read }, options);
}

/** Reads an archive again, up to the last wanted layer. `wanted` has their digests by path, and is emptied. */
async function* readLayers(archivePath: string, wanted: Map<string, string>): AsyncGenerator<SourceLayer> {
  await using file = await open(archivePath);
  for await (const { path, sizeBytes, content } of new ImageArchive().files(file)) {
    const digest = wanted.get(path);
    if (digest === undefined) continue;
    yield { digest, sizeBytes, content };
    wanted.delete(path);
    if (wanted.size === 0) return;
  }
}

/**
 * Pushes local files and directories. An `artifact` block whose source is the result's reference puts them into a task's
 * directory.
 */
export async function pushFiles(paths: readonly PushedPath[], given: PushOptions): Promise<PushResult> {
  return await pushEntries(await listFiles(paths), given);
}

async function layerOf(entries: readonly PackedEntry[]): Promise<Omit<SourceLayer, 'content'>> {
  const hash = createHash('sha256');
  let sizeBytes = 0;
  for await (const piece of packFiles(entries)) {
    hash.update(piece);
    sizeBytes += piece.length;
  }
  return { digest: `sha256:${hash.digest('hex')}`, sizeBytes };
}

/** Returns the ID that listed files would get if they were pushed. */
export async function filesId(entries: readonly PackedEntry[]): Promise<string> {
  return `sha256:${createHash('sha256')
    .update(filesConfig((await layerOf(entries)).digest))
    .digest('hex')}`;
}

/** Pushes listed files, with the owners and modes of their entries. */
export async function pushEntries(entries: readonly PackedEntry[], given: PushOptions): Promise<PushResult> {
  const options = await prepare(given);
  try {
    const { digest, sizeBytes } = await layerOf(entries);
    const read = (): SourceLayer[] => [{ digest, sizeBytes, content: packFiles(entries) }];
    return await push({ config: filesConfig(digest), layers: [digest], read }, options);
  } catch (error) {
    // The servers see only that the content does not have its digest.
    if (!given.signal.aborted) await checkUnchanged(entries);
    throw error;
  }
}
