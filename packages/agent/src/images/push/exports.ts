// SPDX-License-Identifier: MPL-2.0
// Keeps the last export of each build in the user's cache directory, as an OCI layout. BuildKit writes only the blobs that
// a layout lacks, so the next export costs what has changed. A command takes a layout by renaming it, so it never shares one.

import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { mkdir, readdir, readFile, rename, rm, stat, statfs, utimes } from 'node:fs/promises';
import { isAbsolute, join } from 'node:path';
import { dayMs, localPlatform, systemClock, systemRandom } from '#base';
import { isImageDigest } from '#model';
import { type ImageConfig, parseImageConfig } from '../archive/image-config.ts';
import { layoutImage } from '../archive/oci-layout.ts';
import type { EngineOptions } from './engine.ts';
import type { PushSource, SourceLayer } from './push.ts';

/** Maximum total size in bytes of the exported builds that the CLI keeps. The least recently used are deleted. */
const maxKeptExportBytes = 10 * 1024 ** 3;
/** Maximum time in milliseconds for which the CLI keeps an exported build that it has not used. */
const maxKeptExportAgeMs = 14 * 86_400_000;

/** Minimum free space in bytes on the disk of the CLI's cache for the first export of a build. With less, it is saved instead. */
const minFirstExportFreeBytes = 5 * 1024 ** 3;
/** Minimum free space in bytes for later exports, which add only what has changed. With less, all exports are deleted. */
const minExportFreeBytes = 2 * 1024 ** 3;

const blobsPath = 'blobs/sha256';
const remove = (path: string): Promise<void> => rm(path, { recursive: true, force: true, maxRetries: 3 });

const freeBytesAt = (path: string): Promise<number> =>
  statfs(path).then(({ bavail, bsize }) => bavail * bsize);

/** Returns a name for a layout that a command uses or deletes. It begins with the time, in case that command is killed. */
const takenPath = (root: string): string => join(root, `${systemClock.nowMs()}-${systemRandom.uuid()}`);

/** An OCI layout that only this command uses, until it is disposed of. */
export class BuildExport {
  readonly directory: string;
  readonly #keptPath: string;
  /** The paths of the latest image's configuration and layers. Until it is read, the layout is kept as it is. */
  #used: ReadonlySet<string> | undefined;
  #isDisposed = false;

  private constructor(directory: string, keptPath: string) {
    this.directory = directory;
    this.#keptPath = keptPath;
  }

  /** Takes the layout of the build that `key` names, or an empty one. Returns undefined without a writable cache directory with space. */
  static async take(
    key: string,
    env: EngineOptions['env'],
    measure = freeBytesAt,
  ): Promise<BuildExport | undefined> {
    const home = env[localPlatform.homeVariable];
    const caches = env['XDG_CACHE_HOME'] || env['LOCALAPPDATA'] || (home && join(home, '.cache'));
    if (!caches || !isAbsolute(caches)) return undefined;
    const root = join(caches, 'serai/builds');
    const taken = new BuildExport(
      takenPath(root),
      join(root, createHash('sha256').update(key).digest('hex')),
    );
    try {
      await mkdir(root, { recursive: true, mode: 0o700 });
      const freeBytes = await measure(root);
      if (freeBytes < minExportFreeBytes) return await pruneExports(root, 0).then(() => undefined);
      try {
        await rename(taken.#keptPath, taken.directory);
      } catch {
        if (freeBytes < minFirstExportFreeBytes) return undefined;
        await mkdir(taken.directory);
      }
      await remove(join(taken.directory, 'index.json'));
      return taken;
    } catch {
      return undefined;
    }
  }

  /** Returns the exported image, or undefined unless it is complete and has the platform and layers of `built`. */
  async read(built: ImageConfig): Promise<PushSource | undefined> {
    const pathOf = (blob: string): string => join(this.directory, blob);
    this.#used = new Set();
    try {
      const image = await layoutImage((path) => readFile(pathOf(path)));
      const config = await readFile(pathOf(image.config));
      const { platform, layers } = parseImageConfig(config);
      if (platform !== built.platform || layers.join() !== built.layers.join()) return undefined;
      const paths = image.layers.map(pathOf);
      const sizes = await Promise.all(paths.map(async (path) => (await stat(path)).size));
      this.#used = new Set([pathOf(image.config), ...paths]);
      function* read(wanted: ReadonlySet<string>): Generator<SourceLayer> {
        for (const digest of wanted) {
          const at = layers.indexOf(digest);
          yield { digest, sizeBytes: sizes[at] ?? 0, content: createReadStream(paths[at] ?? '') };
        }
      }
      return { config, layers, read };
    } catch {
      return undefined;
    }
  }

  /** Deletes the blobs that a power cut has damaged, which BuildKit would never replace. Returns whether there were any. */
  async dropDamaged(): Promise<boolean> {
    let isDamaged = false;
    for (const path of await blobsOf(this.directory)) {
      const hash = createHash('sha256');
      for await (const piece of createReadStream(path)) hash.update(piece);
      if (path.endsWith(hash.digest('hex'))) continue;
      await remove(path);
      isDamaged = true;
    }
    return isDamaged;
  }

  /** Puts the layout back without the blobs of earlier builds, and prunes the others. It never fails. */
  async [Symbol.asyncDispose](): Promise<void> {
    const { directory } = this;
    if (this.#isDisposed) return;
    this.#isDisposed = true;
    try {
      // An image that another service has already pushed is never read.
      if (!this.#used) {
        const image = await layoutImage((path) => readFile(join(directory, path))).catch(() => undefined);
        this.#used = image && new Set([image.config, ...image.layers].map((blob) => join(directory, blob)));
      }
      for (const path of await blobsOf(directory)) if (this.#used?.has(path) === false) await remove(path);
      await remove(join(directory, 'ingest'));
      const now = new Date(systemClock.nowMs());
      await utimes(directory, now, now);
      await rename(directory, this.#keptPath);
    } catch {
      // A concurrent command has put its own layout there.
      await remove(directory).catch(() => {});
    }
    await pruneExports(join(directory, '..')).catch(() => {});
  }
}

async function blobsOf(layout: string): Promise<string[]> {
  const names = await readdir(join(layout, blobsPath)).catch(() => []);
  return names.map((name) => join(layout, blobsPath, name));
}

/**
 * Deletes the cached build exports (OCI layouts) that exceed the age or size limit, least recently used first. An export at
 * rest is named by a hash. One in use is renamed to start with a timestamp, and counts as abandoned after a day.
 */
export async function pruneExports(root: string, maxBytes = maxKeptExportBytes): Promise<void> {
  const nowMs = systemClock.nowMs();
  const kept: { readonly path: string; readonly usedMs: number; readonly bytes: number }[] = [];
  for (const name of await readdir(root)) {
    const path = join(root, name);
    if (nowMs - Number(/^(\d{13})-/.exec(name)?.[1]) > dayMs) await remove(path);
    if (!isImageDigest(`sha256:${name}`)) continue;
    // A concurrent command may take it at any time.
    const [layout, ...blobs] = await Promise.all(
      [path, ...(await blobsOf(path))].map((each) => stat(each).catch(() => undefined)),
    );
    const bytes = blobs.reduce((sum, blob) => sum + (blob?.size ?? 0), 0);
    if (layout) kept.push({ path, usedMs: layout.mtimeMs, bytes });
  }
  let leftBytes = maxBytes;
  for (const { path, usedMs, bytes } of kept.sort((a, b) => b.usedMs - a.usedMs)) {
    if (bytes <= leftBytes && nowMs - usedMs <= maxKeptExportAgeMs) {
      leftBytes -= bytes;
      continue;
    }
    const taken = takenPath(root);
    await rename(path, taken).catch(() => {});
    await remove(taken);
  }
}
