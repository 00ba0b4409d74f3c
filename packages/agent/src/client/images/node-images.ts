// SPDX-License-Identifier: MPL-2.0
// A node's cache of pushed images and files. It downloads the layers that it lacks from the servers, and keeps them for
// as long as an allocation on the node refers to them, so that the next release downloads only what has changed.

import { join } from 'node:path';
import { type Allocation, Image_Fetch, make, type Node } from '@serai/api';
import {
  AppError,
  type Clock,
  counted,
  KeyedSemaphore,
  type Logger,
  type SafeDir,
  type SafeOwner,
  TaskSet,
  type Timer,
} from '#base';
import type { PartialArchive, PushedImageRequest, PushedImages } from '#drivers';
import {
  BlobFiles,
  type BlobKey,
  blobReadTimeoutMs,
  downloadBlob,
  type ImageConfig,
  unpackFiles,
} from '#images';
import { allocImageIds, parsePushedReference } from '#model';
import type { RpcCaller } from '#rpc';
import { followProgress } from '../artifacts/progress.ts';

/** Interval in milliseconds at which layers that no allocation refers to are removed. */
const collectIntervalMs = 300_000;
/** How long the layers that were downloaded for a deployment are kept without an allocation, in milliseconds. */
const downloadedAheadMs = 30 * 60_000;

/** What a node's cache of pushed images needs of its client. */
export interface NodeImagesDependencies {
  readonly rpc: RpcCaller;
  readonly clock: Clock;
  readonly log: Logger;
  readonly node: () => Pick<Node, 'ID' | 'SecretID'>;
  /** The allocations on this node, including those that have ended but are not collected yet. */
  readonly allocs: () => readonly Allocation[];
}

/** Provides the pushed images and files that a node's allocations are pinned to. */
export class NodeImages implements PushedImages {
  readonly #region: string;
  readonly #deps: NodeImagesDependencies;
  readonly #files: BlobFiles;
  readonly #tasks: TaskSet;
  /** Makes allocations that need the same blob share one download. */
  readonly #locks = new KeyedSemaphore({ total: Number.POSITIVE_INFINITY, perKey: 1 });
  /** The images that deployments have asked for, and until when they are kept, on the monotonic clock. */
  readonly #ahead = new Map<BlobKey, number>();
  #users = 0;
  #collecting: Promise<void> = Promise.resolve();
  #timer: Timer | undefined;

  constructor(
    { region, stateDir }: { readonly region: string; readonly stateDir: string },
    dependencies: NodeImagesDependencies,
  ) {
    this.#region = region;
    this.#deps = dependencies;
    this.#files = new BlobFiles(join(stateDir, 'images'));
    this.#tasks = new TaskSet(dependencies.log);
  }

  async start(): Promise<void> {
    await this.#files.removeIncomplete();
    const collect = (): void => this.#tasks.run('collect image layers', () => this.collect());
    this.#timer = this.#deps.clock.every(collectIntervalMs, collect, { unref: true });
  }

  async stop(): Promise<void> {
    this.#timer?.cancel();
    await this.#tasks.stop();
  }

  withArchive<T>(
    request: PushedImageRequest,
    load: (archive: AsyncIterable<Buffer>, partial?: PartialArchive, bytes?: number) => Promise<T>,
  ): Promise<T> {
    return this.#using(request, async (image, config, knownLayers) => {
      const partial = {
        classic: this.#files.archive(image, config, knownLayers),
        containerd: this.#files.ociArchive(image, config, knownLayers),
        wholeBytes: await this.#files.archiveBytes(image, config, 0),
      };
      const bytes = await this.#files.archiveBytes(image, config, knownLayers);
      return await load(this.#files.archive(image, config), knownLayers > 0 ? partial : undefined, bytes);
    });
  }

  /** Unpacks pushed files into an empty directory. */
  unpack(
    request: PushedImageRequest,
    target: { readonly into: SafeDir; readonly owner: SafeOwner | undefined },
  ): Promise<void> {
    return this.#using(request, async (image, { layers: [digest = ''] }) => {
      // Unpacking stops at the archive's end marker, before a damaged file would be noticed.
      if (await this.#files.dropIfDamaged({ ...image, digest })) throw damagedCache();
      await unpackFiles(this.#files.content({ ...image, digest }), target);
    });
  }

  /** Removes the blobs that no allocation refers to, unless some are in use right now. */
  collect(): Promise<void> {
    if (this.#users > 0) return Promise.resolve();
    const collecting = this.#removeUnused();
    this.#collecting = collecting.catch(() => {});
    return collecting;
  }

  async #removeUnused(): Promise<void> {
    const unused = new Map((await this.#files.list()).map((key) => [`${key.namespace}/${key.digest}`, key]));
    for (const [image, untilMs] of this.#ahead)
      if (untilMs <= this.#deps.clock.monotonicMs()) this.#ahead.delete(image);
    if (unused.size === 0) return;
    const ofAllocs = this.#deps
      .allocs()
      .flatMap((alloc) =>
        [...allocImageIds(alloc)].map((digest) => ({ namespace: alloc.Namespace, digest })),
      );
    for (const { namespace, digest } of [...ofAllocs, ...this.#ahead.keys()]) {
      if (!unused.delete(`${namespace}/${digest}`)) continue;
      const config = await this.#files.config({ namespace, digest }).catch(() => undefined);
      for (const layer of config?.layers ?? []) unused.delete(`${namespace}/${layer}`);
    }
    for (const key of unused.values()) await this.#files.remove(key);
  }

  async #using<T>(
    request: PushedImageRequest,
    use: (image: BlobKey, config: ImageConfig, knownLayers: number) => Promise<T>,
  ): Promise<T> {
    const image = this.#pinnedImage(request);
    if ('jobId' in request) this.#ahead.set(image, this.#deps.clock.monotonicMs() + downloadedAheadMs);
    this.#users += 1;
    try {
      await this.#collecting;
      await this.#download([image], request);
      const config = await this.#files.config(image);
      const layers = [...new Set(config.layers)].map((digest) => ({ ...image, digest }));
      let knownLayers = 0;
      for (const digest of config.layers) {
        if (!(await this.#files.has({ ...image, digest }))) break;
        knownLayers += 1;
      }
      await this.#download(layers, request, true);
      try {
        return await use(image, config, knownLayers);
      } catch (error) {
        request.signal.throwIfAborted();
        const dropped = await Promise.all(layers.map((layer) => this.#files.dropIfDamaged(layer)));
        throw dropped.includes(true) ? damagedCache() : error;
      }
    } finally {
      this.#users -= 1;
    }
  }

  /** Admission has checked that a pinned image is in the job's namespace. It never saw one that a variable names. */
  #pinnedImage(request: PushedImageRequest): BlobKey {
    const { reference } = request;
    const digest = parsePushedReference(reference)?.id ?? '';
    // The leader has taken the reference from the stored job.
    if ('jobId' in request) return { namespace: request.namespace, digest };
    const { allocId } = request;
    const alloc = this.#deps.allocs().find(({ ID }) => ID === allocId);
    if (alloc && allocImageIds(alloc).has(digest)) return { namespace: alloc.Namespace, digest };
    throw new AppError(
      'invalid',
      `the servers did not pin ${reference}: write its name into the job without variables, and submit the job again`,
    );
  }

  async #download(keys: readonly BlobKey[], request: PushedImageRequest, isReported = false): Promise<void> {
    const { signal, report } = request;
    const user =
      'jobId' in request
        ? { Namespace: request.namespace, JobID: request.jobId }
        : { AllocID: request.allocId };
    const { rpc, clock, node } = this.#deps;
    const missing: BlobKey[] = [];
    for (const key of keys) if (!(await this.#files.has(key))) missing.push(key);
    if (missing.length === 0) return;
    const name = parsePushedReference(request.reference)?.name ?? '';
    if (isReported) report(`Downloading ${counted(missing.length, 'layer')} of ${name} from the servers`);
    const progress = followProgress(name, { clock, report });
    let bytes = 0;
    const download = (key: BlobKey): Promise<void> =>
      downloadBlob(this.#files, key, async (position) => {
        const { ID: NodeID, SecretID: AuthToken } = node();
        const of = { Region: this.#region, AuthToken, NodeID, ...user, Digest: key.digest };
        const args = make(Image_Fetch.request, { ...of, ...position });
        const part = await rpc.call(Image_Fetch, args, { signal, timeoutMs: blobReadTimeoutMs(position) });
        bytes += part.Data?.length ?? 0;
        progress.update({ bytes, totalBytes: null });
        return part;
      });
    try {
      for (const key of missing)
        await this.#locks.for(`${key.namespace}/${key.digest}`).run(signal, async () => {
          if (!(await this.#files.has(key))) await download(key);
        });
    } catch (cause) {
      signal.throwIfAborted();
      // The restart policy tries again, by when a server may be back or the image pushed again.
      throw new AppError('unavailable', `downloading ${name} failed: ${AppError.from(cause).message}`, {
        cause,
      });
    } finally {
      progress.stop();
    }
  }
}

const damagedCache = (): AppError =>
  new AppError('unavailable', "a layer in the node's cache was damaged; the next attempt downloads it again");
