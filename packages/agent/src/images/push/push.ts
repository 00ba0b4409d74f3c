// SPDX-License-Identifier: MPL-2.0
// The push protocol: ask which blobs the namespace lacks, upload those, and commit. Nothing changes for jobs before the
// commit, and a repeated push continues with the blobs that are still missing.

import { createHash } from 'node:crypto';
import { createGzip } from 'node:zlib';
import { type ApiClient, type PushedImage, routes } from '@serai/api';
import { AppError } from '#base';
import { pushedReference } from '#model';
import { decoderFor, isGzip, through } from '../archive/layer-digests.ts';

/** Maximum number of times that a push uploads missing layers, which the servers may delete meanwhile. Then it fails. */
const maxPushRounds = 3;
/** The fastest levels of gzip end here. Higher ones are slower than most uplinks. */
const gzipLevel = 3;

/** What a push is doing. */
export type PushProgress =
  | { readonly step: 'save'; readonly bytes: number }
  /** Uploading the `layer`th of the `layers` that are missing. Its bytes are counted before compression. */
  | {
      readonly step: 'upload';
      readonly layer: number;
      readonly layers: number;
      readonly bytes: number;
      readonly totalBytes: number;
    }
  | { readonly step: 'commit' };

/** Where to push, and under which name. */
export interface PushOptions {
  /** Its namespace receives the image. */
  readonly client: ApiClient;
  /** Such as `web:1`. */
  readonly name: string;
  /** An image's ID, or `name`. That image, or the one with the name, is used instead if it has the same files and settings. */
  readonly prefer?: string | undefined;
  readonly signal: AbortSignal;
  /** Called for every piece of data, so it must be cheap. */
  readonly onProgress?: ((progress: PushProgress) => void) | undefined;
}

/** The outcome of a push. */
export interface PushResult {
  readonly image: PushedImage;
  /** What a task's `image` or an artifact's `source` must say to get exactly this content. */
  readonly reference: string;
  readonly sentLayers: number;
  readonly sentBytes: number;
}

type Content = AsyncIterable<Buffer> | Iterable<Buffer>;

/** A layer to upload. Its content may be compressed with gzip or zstd. */
export interface SourceLayer {
  readonly digest: string;
  readonly sizeBytes: number;
  readonly content: Content;
}

/** An image to push. */
export interface PushSource {
  readonly config: Buffer;
  readonly layers: readonly string[];
  /** Yields each wanted layer once, in any order. */
  readonly read: (wanted: ReadonlySet<string>) => AsyncIterable<SourceLayer> | Iterable<SourceLayer>;
}

/**
 * Returns the platforms of the nodes that the client's namespace may use, or of one node pool's, the most common first.
 * It is empty if no node can run pushed images.
 */
export async function nodePlatforms(
  { client, signal }: Pick<PushOptions, 'client' | 'signal'>,
  nodePool = '',
): Promise<readonly string[]> {
  return (await client.value(routes.images.platforms, { query: { node_pool: nodePool }, signal })) ?? [];
}

/** Returns the blobs that the namespace lacks. */
export async function missingBlobs(
  Digests: readonly string[],
  { client, signal }: PushOptions,
): Promise<Set<string>> {
  return new Set((await client.value(routes.images.check, { body: { Digests }, signal })).Missing);
}

/** Names an image whose blobs have all been uploaded. */
export async function commitImage(ID: string, options: PushOptions): Promise<PushResult> {
  const { client, name, prefer, signal, onProgress } = options;
  const body = prefer ? { ID, Prefer: prefer } : { ID };
  onProgress?.({ step: 'commit' });
  const image = await client.value(routes.images.commit, { params: { name }, body, signal });
  return { image, reference: pushedReference(name, image.ID), sentLayers: 0, sentBytes: 0 };
}

/** Uploads what the namespace lacks of an image, and names it. */
export async function push({ config, layers, read }: PushSource, options: PushOptions): Promise<PushResult> {
  const id = `sha256:${createHash('sha256').update(config).digest('hex')}`;
  const sent = { sentLayers: 0, sentBytes: 0 };
  for (let round = 0; round <= maxPushRounds; round++) {
    const missing = await missingBlobs([...new Set([id, ...layers])], options);
    if (missing.size === 0) return { ...(await commitImage(id, options)), ...sent };
    if (round === maxPushRounds) break;
    if (missing.delete(id)) sent.sentBytes += await upload(id, [config], options);
    let layer = 0;
    for await (const { digest, sizeBytes: totalBytes, content } of missing.size > 0 ? read(missing) : []) {
      const place = { step: 'upload', layer: ++layer, layers: missing.size, totalBytes } as const;
      const reported = counting(content, (bytes) => options.onProgress?.({ ...place, bytes }));
      sent.sentBytes += await upload(digest, reported, options);
      sent.sentLayers += 1;
    }
  }
  throw new AppError('unavailable', 'the servers keep losing layers of the image: try again');
}

/** Uploads one blob, and returns the number of bytes sent. */
async function upload(digest: string, content: Content, { client, signal }: PushOptions): Promise<number> {
  const failed = new AbortController();
  let sentBytes = 0;
  const body = counting(gzipped(content), (bytes) => {
    sentBytes = bytes;
  });
  try {
    const either = AbortSignal.any([signal, failed.signal]);
    await client.value(routes.images.upload, { params: { digest }, body, signal: either });
    return sentBytes;
  } catch (error) {
    // A server may reject an upload before its end.
    failed.abort();
    throw error;
  }
}

async function* counting(content: Content, onBytes: (bytes: number) => void): AsyncGenerator<Buffer> {
  let bytes = 0;
  for await (const piece of content) {
    bytes += piece.length;
    onBytes(bytes);
    yield piece;
  }
}

/** Compresses content with gzip unless it already is. */
async function* gzipped(content: Content): AsyncGenerator<Buffer> {
  const rest = counting(content, () => {});
  let start: Buffer = Buffer.alloc(0);
  while (start.length < 4) {
    const next = await rest.next();
    if (next.done) break;
    start = Buffer.concat([start, next.value]);
  }
  const whole = (async function* (): AsyncGenerator<Buffer> {
    yield start;
    yield* rest;
  })();
  if (isGzip(start)) return yield* whole;
  const decoder = decoderFor(start);
  yield* through(decoder ? through(whole, decoder) : whole, createGzip({ level: gzipLevel }));
}
