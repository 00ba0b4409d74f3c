// SPDX-License-Identifier: MPL-2.0
// Keeps this server's blob files in step with the state: it copies the ones that it lacks from the other servers, and
// removes those whose rows are gone.

import { Image_Read, make } from '@serai/api';
import {
  AppError,
  type Clock,
  type Conditions,
  counted,
  KeyedSemaphore,
  type Logger,
  Notifier,
  TaskSet,
  type Timer,
} from '#base';
import {
  type BlobFiles,
  type BlobKey,
  type BlobPart,
  type BlobPosition,
  blobReadTimeoutMs,
  downloadBlob,
} from '#images';
import { type CommitListener, imageKey, type StateStore } from '#state';
import type { Peer } from '../cluster/peers.ts';
import type { RegionServers } from '../cluster/region-servers.ts';
import type { ServerCalls } from '../cluster/server-calls.ts';

/** Maximum number of image layers that a server receives at once. Further uploads wait. */
const maxImageUploads = 32;
/** Maximum number of one namespace's image layers that a server receives at once. Further uploads wait. */
const maxNamespaceImageUploads = 4;
/** Interval in milliseconds at which the files are compared with the state, besides after each change. */
const syncIntervalMs = 30_000;
/** How long a file without a row is kept, in milliseconds. It may be from a backup whose state is yet to be restored. */
const strayGraceMs = 24 * 3_600_000;

const missingCondition = 'image-layers';

/** Why this server lacks a blob, and since when. */
export interface MissingBlob {
  readonly reason: string;
  readonly sinceMs: number;
}

interface ReplicaDependencies {
  /** Undefined for a server without a data directory, which rejects pushes. */
  readonly files: BlobFiles | undefined;
  readonly region: string;
  readonly store: StateStore;
  readonly servers: Pick<RegionServers, 'livePeers'>;
  readonly calls: ServerCalls;
  readonly conditions: Conditions;
  readonly clock: Clock;
  readonly log: Logger;
}

const keyText = ({ namespace, digest }: BlobKey): string => imageKey(namespace, digest);

/** One server's copy of the blobs of all pushed images. */
export class ImageReplica {
  /** Lets each namespace compare the files of one pair of images at a time. */
  readonly comparisons = new KeyedSemaphore({ total: Number.POSITIVE_INFINITY, perKey: 1 });
  readonly #deps: ReplicaDependencies;
  readonly #tasks: TaskSet;
  readonly #changed = new Notifier();
  /** Serializes the changes of each blob's file. */
  readonly #locks = new KeyedSemaphore({ total: Number.POSITIVE_INFINITY, perKey: 1 });
  readonly #uploadSlots = new KeyedSemaphore({ total: maxImageUploads, perKey: maxNamespaceImageUploads });
  readonly #uploads = new Set<BlobKey>();
  readonly #missing = new Map<string, MissingBlob>();
  /** When each file without a row is due for removal, on the monotonic clock. */
  readonly #strays = new Map<string, number>();
  #isStale = true;
  #timer: Timer | undefined;
  #unsubscribe = (): void => {};

  constructor(dependencies: ReplicaDependencies) {
    this.#deps = dependencies;
    this.#tasks = new TaskSet(dependencies.log);
  }

  async start(): Promise<void> {
    const { files, store, clock } = this.#deps;
    if (!files) return;
    await files.removeIncomplete();
    this.#unsubscribe = store.onCommit(this.#onCommit);
    this.#timer = clock.every(syncIntervalMs, () => this.#wake(), { unref: true });
    this.#tasks.run('image files', (signal) => this.#run(signal));
  }

  async stop(): Promise<void> {
    this.#unsubscribe();
    this.#timer?.cancel();
    await this.#tasks.stop();
  }

  /** @throws AppError `unsupported` if this server keeps none */
  get files(): BlobFiles {
    if (this.#deps.files) return this.#deps.files;
    throw new AppError('unsupported', 'this server has no directory for images');
  }

  /** The blobs that this server lacks and has failed to copy, by their keys in the state. */
  get missing(): ReadonlyMap<string, MissingBlob> {
    return this.#missing;
  }

  /** Whether an upload to this namespace is running or waiting. */
  isReceiving(namespace: string): boolean {
    return this.#uploads.values().some((key) => key.namespace === namespace);
  }

  /** Stores an uploaded blob, and then has `record` write its row. If that fails, a new blob is removed again. */
  async receive(
    key: BlobKey,
    upload: {
      readonly file: () => AsyncIterable<Uint8Array>;
      readonly record: (sizeBytes: number) => Promise<unknown>;
      readonly signal: AbortSignal;
    },
  ): Promise<void> {
    const { files } = this;
    const { file, record, signal } = upload;
    const store = async (): Promise<void> => {
      const sizeBytes = await files.write(key, file());
      try {
        await record(sizeBytes);
      } catch (error) {
        if (!this.#isRecorded(key)) await files.remove(key);
        throw error;
      }
      this.#missing.delete(keyText(key));
    };
    const own = { ...key };
    this.#uploads.add(own);
    try {
      await this.#uploadSlots.for(key.namespace).run(signal, () => this.#locked(key, signal, store));
    } finally {
      this.#uploads.delete(own);
      this.#wake();
    }
  }

  /** Makes sure that this server has a blob. @throws AppError `unavailable` that says why it can't get it */
  copy(key: BlobKey): Promise<void> {
    const { servers, clock, log } = this.#deps;
    const { signal } = this.#tasks;
    return this.#locked(key, signal, async () => {
      let reason: string | undefined = (await this.files.has(key)) ? undefined : 'no running server has it';
      for (const peer of servers.livePeers) {
        if (reason === undefined) break;
        try {
          await downloadBlob(this.files, key, (position) => this.#readFrom(peer, { key, position, signal }));
          reason = undefined;
        } catch (error) {
          signal.throwIfAborted();
          const { code, message } = AppError.from(error);
          if (code !== 'not-found') reason = message;
        }
      }
      const known = this.#missing.get(keyText(key));
      this.#missing.delete(keyText(key));
      if (reason === undefined) return;
      if (!known) log.warn('a layer of an image is missing', { ...key, reason });
      this.#missing.set(keyText(key), { reason, sinceMs: known?.sinceMs ?? clock.nowMs() });
      throw new AppError('unavailable', reason);
    });
  }

  /** Reads a part of this server's copy of a blob. Returns undefined if it has none. */
  async read(key: BlobKey, { Offset, Verify }: BlobPosition): Promise<BlobPart | undefined> {
    if (Verify && (await this.files.dropIfDamaged(key))) {
      this.#deps.log.error('removed a damaged layer of an image', { ...key });
      this.#wake();
    }
    return await this.files.read(key, Offset);
  }

  /** Reads a part of a blob from this server or, while that lacks it, from another. */
  async readAnywhere(
    key: BlobKey,
    position: BlobPosition,
    signal: AbortSignal,
  ): Promise<BlobPart | undefined> {
    let part = await this.read(key, position);
    for (const peer of this.#deps.servers.livePeers)
      part ??= await this.#readFrom(peer, { key, position, signal }).catch(() => undefined);
    return part;
  }

  #readFrom(
    peer: Peer,
    { key, position, signal }: { key: BlobKey; position: BlobPosition; signal: AbortSignal },
  ): Promise<BlobPart> {
    const { calls, region } = this.#deps;
    const args = make(Image_Read.request, {
      Region: region,
      Namespace: key.namespace,
      Digest: key.digest,
      Offset: position.Offset,
      Verify: position.Verify,
    });
    return calls.to(peer).call(Image_Read, args, { signal, timeoutMs: blobReadTimeoutMs(position) });
  }

  #locked<T>(key: BlobKey, signal: AbortSignal, work: () => Promise<T>): Promise<T> {
    return this.#locks.for(keyText(key)).run(signal, work);
  }

  #isRecorded(key: BlobKey): boolean {
    return this.#deps.store.snapshot().get('imageBlobs', keyText(key)) !== undefined;
  }

  readonly #onCommit: CommitListener = ({ changes, reset }) => {
    if (reset) this.#wake();
    for (const { table, key, after } of changes) {
      if (table !== 'imageBlobs') continue;
      if (after) this.#strays.delete(key);
      else this.#strays.set(key, Number.NEGATIVE_INFINITY);
      this.#wake();
    }
  };

  #wake(): void {
    this.#isStale = true;
    this.#changed.notify();
  }

  async #run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      if (!this.#isStale) await this.#changed.next(signal);
      this.#isStale = false;
      await this.#sync(signal).catch((error: unknown) => {
        if (!signal.aborted) this.#deps.log.error('failed to update the files of images', { error });
      });
      this.#reportMissing();
    }
  }

  #reportMissing(): void {
    const { conditions } = this.#deps;
    const [first] = this.#missing.values();
    if (!first) conditions.clear(missingCondition);
    else
      conditions.raise({
        id: missingCondition,
        what: `it lacks ${counted(this.#missing.size, 'layer')} of pushed images, and cannot copy one: ${first.reason}`,
        fix: 'free disk space if it is short, or copy server/images from a backup into the data directory',
      });
  }

  /** Skips the namespaces that are receiving an upload, which may hold a blob's lock for as long as its caller likes. */
  async #sync(signal: AbortSignal): Promise<void> {
    const { store, clock } = this.#deps;
    const onDisk = new Map((await this.files.list()).map((key) => [keyText(key), key]));
    const state = store.snapshot();
    for (const text of this.#missing.keys())
      if (onDisk.has(text) || !state.get('imageBlobs', text)) this.#missing.delete(text);
    for (const text of this.#strays.keys())
      if (!onDisk.has(text) || state.get('imageBlobs', text)) this.#strays.delete(text);
    for (const [text, key] of onDisk) {
      if (this.#isRecorded(key) || this.isReceiving(key.namespace)) continue;
      const dueMs = this.#strays.get(text) ?? clock.monotonicMs() + strayGraceMs;
      this.#strays.set(text, dueMs);
      if (dueMs <= clock.monotonicMs())
        await this.#locked(key, signal, async () => this.#isRecorded(key) || this.files.remove(key));
    }
    for (const { Namespace: namespace, Digest: digest } of state.list('imageBlobs')) {
      const key = { namespace, digest };
      if (onDisk.has(keyText(key)) || !this.#isRecorded(key) || this.isReceiving(namespace)) continue;
      // The failure is remembered in `missing`.
      await this.copy(key).catch(() => signal.throwIfAborted());
    }
  }
}
