// SPDX-License-Identifier: MPL-2.0
// The leader's side of a push. An upload is recorded once it is on the leader's disk, which makes the other servers copy
// it. The image exists only after the commit, which waits for a majority of them.

import {
  type Image_Commit,
  Image_Replicate,
  type Image_Upload,
  make,
  maxImageLayerBytes,
  type Node,
  type RequestOf,
} from '@serai/api';
import { AppError } from '#base';
import { hasSameFiles, type ImageConfig, maxImageLayers } from '#images';
import {
  allowsPool,
  imagePlatformError,
  imagePlatformsOf,
  isImageDigest,
  pushedImageName,
  shortDigest,
} from '#model';
import type { RpcStream } from '#rpc';
import { findImage, type ImageRow, imageKey, nameImage, putImageBlob, type StateReader } from '#state';
import { storageCheck } from '../admission/storage-quota.ts';
import { namespaceOf } from '../core/query.ts';
import { receiveUpload } from '../core/upload.ts';
import type { ImageContext } from './context.ts';

/** Timeout in milliseconds for another server to copy a pushed image. A push fails unless a majority is in time. */
export const imageCopyTimeoutMs = 30 * 60_000;
/** A push is compared with the preferred image, the one with its name, and one that takes that name meanwhile. */
const candidatesPerPush = 3;

const noNamespace = (name: string): AppError =>
  new AppError('invalid', `there is no namespace ${JSON.stringify(name)}`);

/** Returns the platforms of the nodes that a namespace may use, or of those in one pool. */
export function namespacePlatforms(state: StateReader, name: string, pool = ''): string[] {
  const namespace = state.namespace(name);
  if (!namespace) throw noNamespace(name);
  const mayUse = ({ NodePool }: Node): boolean =>
    ['', 'all', NodePool].includes(pool) && (allowsPool(namespace, 'all') || allowsPool(namespace, NodePool));
  return imagePlatformsOf([...state.nodes()].filter(mayUse));
}

/** Returns the blobs that a namespace has to upload. What other namespaces have makes no difference. */
export async function missingBlobs(
  { store, images }: ImageContext,
  namespace: string,
  digests: readonly string[],
): Promise<string[]> {
  if (digests.length > maxImageLayers + 1)
    throw new AppError('invalid', `an image may have ${maxImageLayers} layers`);
  if (!digests.every(isImageDigest))
    throw new AppError('invalid', 'a digest must be "sha256:" followed by 64 hexadecimal digits');
  const state = store.snapshot();
  const missing: string[] = [];
  for (const digest of digests)
    if (
      !state.get('imageBlobs', imageKey(namespace, digest)) ||
      !(await images.files.has({ namespace, digest }))
    )
      missing.push(digest);
  return missing;
}

/** Handles `Image.Upload`. */
export async function receiveBlob(
  { store, writes, images, clock, options: { region } }: ImageContext,
  args: RequestOf<typeof Image_Upload>,
  { stream, signal }: { readonly stream: RpcStream; readonly signal: AbortSignal },
): Promise<void> {
  const namespace = namespaceOf(args);
  const digest = args.Digest;
  if (!store.snapshot().namespace(namespace)) throw noNamespace(namespace);
  const quotaCheck = (state: StateReader): ((sizeBytes: number) => void) => {
    const check = storageCheck(state, { namespace, region, kind: 'images' });
    const countedBytes = state.get('imageBlobs', imageKey(namespace, digest))?.SizeBytes ?? 0;
    return (sizeBytes) => check(sizeBytes - countedBytes);
  };
  const file = async function* (): AsyncGenerator<Uint8Array> {
    const check = quotaCheck(store.snapshot());
    let sizeBytes = 0;
    for await (const piece of receiveUpload(
      stream,
      { name: 'layer', maxBytes: maxImageLayerBytes },
      signal,
    )) {
      sizeBytes += piece.length;
      check(sizeBytes);
      yield piece;
    }
  };
  const record = (SizeBytes: number): Promise<unknown> => {
    const UploadTime = clock.nowNs();
    return writes.write('store image layer', (tx) => {
      quotaCheck(tx)(SizeBytes);
      putImageBlob(tx, { Namespace: namespace, Digest: digest, SizeBytes, UploadTime });
    });
  };
  await images.receive({ namespace, digest }, { file, record, signal });
  await stream.send({ Index: store.index });
}

/** Handles `Image.Commit`. */
export async function commitImage(
  context: ImageContext,
  args: RequestOf<typeof Image_Commit>,
  signal: AbortSignal,
): Promise<{ readonly image: ImageRow; readonly index: number }> {
  const { store, writes, images, clock } = context;
  const namespace = namespaceOf(args);
  const name = pushedImageName(args.Name);
  if (name === undefined)
    throw new AppError('invalid', `an image's name must be like "web" or "shop/web:1.2"`);
  const requireUploaded = async (digests: readonly string[]): Promise<void> => {
    const [missing] = await missingBlobs(context, namespace, digests);
    if (missing !== undefined)
      throw new AppError(
        'conflict',
        `layer ${shortDigest(missing)} has not been uploaded: push the image again`,
      );
  };
  await requireUploaded([args.ID]);
  const config = await images.files.config({ namespace, digest: args.ID });
  const Platform = config.platform;
  const mismatch = imagePlatformError(Platform, namespacePlatforms(store.snapshot(), namespace));
  if (mismatch !== undefined) throw new AppError('invalid', mismatch);
  const own = { ID: args.ID, Blobs: [...new Set([args.ID, ...config.layers])] };
  const compared = new Set<string>();
  // The image with this name may be that of a release that has not stored its job yet.
  const nextCandidate = (state: StateReader): ImageRow | undefined =>
    args.Prefer && compared.size < candidatesPerPush
      ? [args.Prefer, '']
          .map((id) => findImage(state, namespace, { name, id }))
          .find((each) => each && !compared.has(each.ID))
      : undefined;
  for (;;) {
    const stored = nextCandidate(store.snapshot());
    if (stored) compared.add(stored.ID);
    if (stored && !(await isInterchangeable(context, { stored, pushed: config }, signal))) continue;
    const { ID, Blobs } = stored ?? own;
    await requireUploaded(Blobs);
    await awaitMajority(context, { Namespace: namespace, Digests: Blobs }, signal);
    const row = { Namespace: namespace, ID, LastName: name, Platform, Blobs, ModifyTime: clock.nowNs() };
    const { index, result } = await writes.write('push image', (tx) =>
      stored || !nextCandidate(tx) ? nameImage(tx, row) : undefined,
    );
    if (result) return { image: result, index };
  }
}

async function isInterchangeable(
  { images: { files, comparisons } }: ImageContext,
  { stored, pushed }: { readonly stored: ImageRow; readonly pushed: ImageConfig },
  signal: AbortSignal,
): Promise<boolean> {
  const namespace = stored.Namespace;
  const read = async function* (digest: string): AsyncGenerator<Buffer> {
    for await (const piece of files.content({ namespace, digest })) {
      signal.throwIfAborted();
      yield piece;
    }
  };
  try {
    const config = await files.config({ namespace, digest: stored.ID });
    return await comparisons.for(namespace).run(signal, () => hasSameFiles(config, pushed, read));
  } catch {
    signal.throwIfAborted();
    // If a part of the stored image is lost, the new one repairs the service.
    return false;
  }
}

/** Waits until a majority of the servers, which includes this one, has the blobs. The others go on copying them. */
async function awaitMajority(
  { servers: { members }, calls, options }: ImageContext,
  blobs: { readonly Namespace: string; readonly Digests: readonly string[] },
  signal: AbortSignal,
): Promise<void> {
  const needed = Math.floor((members.length + 1) / 2) + 1;
  const args = make(Image_Replicate.request, { Region: options.region, ...blobs });
  const enough = new AbortController();
  const failures: string[] = [];
  let copies = 1;
  const ask = members.map(async (peer) => {
    try {
      const either = AbortSignal.any([signal, enough.signal]);
      await calls.to(peer).call(Image_Replicate, args, { signal: either, timeoutMs: imageCopyTimeoutMs });
      if (++copies >= needed) enough.abort();
    } catch (error) {
      failures.push(`${peer.name}: ${AppError.from(error).message}`);
    }
  });
  await Promise.all(ask);
  signal.throwIfAborted();
  if (copies < needed)
    throw new AppError(
      'conflict',
      `the image needs copies on ${needed} of ${members.length + 1} servers, but has ${copies} (${failures.join('; ')}): fix that, and push it again`,
    );
}
