// SPDX-License-Identifier: MPL-2.0
// Makes sure that the layers of pushed images outlast a server's removal.

import { Image_Replicate, make } from '@serai/api';
import { AppError } from '#base';
import type { ImageContext } from './context.ts';
import { imageCopyTimeoutMs } from './push.ts';

/** Waits until the running servers that stay have all layers. Returns why none of them has, or ''. */
export async function layerObstacle(
  { store, servers, calls, images, options }: ImageContext,
  leavingId: string,
  signal: AbortSignal,
): Promise<string> {
  const blobs = [...store.snapshot().list('imageBlobs')];
  if (blobs.length === 0) return '';

  const copies = servers.livePeers
    .filter(({ id }) => id !== leavingId)
    .map(async (peer) => {
      for (const [Namespace, own] of Map.groupBy(blobs, (blob) => blob.Namespace)) {
        const Digests = own.map(({ Digest }) => Digest);
        const args = make(Image_Replicate.request, { Region: options.region, Namespace, Digests });
        await calls.to(peer).call(Image_Replicate, args, { signal, timeoutMs: imageCopyTimeoutMs });
      }
    });
  const copyHere = async (): Promise<void> => {
    for (const { Namespace: namespace, Digest: digest } of blobs) await images.copy({ namespace, digest });
  };
  if (options.serverId !== leavingId) copies.push(copyHere());

  const failures = (await Promise.allSettled(copies)).flatMap((each) =>
    each.status === 'rejected' ? AppError.from(each.reason).message : [],
  );
  if (failures.length < copies.length) return '';
  return `no other server has all layers of the pushed images: ${failures[0] ?? 'none is running'}. See "serai attention", and push or delete any image that is damaged`;
}
