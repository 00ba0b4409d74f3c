// SPDX-License-Identifier: MPL-2.0
// Verifies the layers of an image archive. The daemon reuses a layer that it has without reading the archive's, so an
// unverified archive could name another namespace's layer and receive its files.

import { createHash } from 'node:crypto';
import type { Transform } from 'node:stream';
import { finished } from 'node:stream/promises';
import { createGunzip, createZstdDecompress } from 'node:zlib';

/** Returns the decoder for gzip or zstd data that begins with these bytes, or undefined for other data. */
export function decoderFor(start: Buffer): Transform | undefined {
  const magic = start.toString('hex', 0, 4);
  if (magic.startsWith('1f8b')) return createGunzip();
  return magic === '28b52ffd' ? createZstdDecompress() : undefined;
}

/** Passes a file's bytes through, and returns the digest of its uncompressed content: a layer's diff ID. */
export async function* digested(
  content: AsyncIterable<Buffer> | Iterable<Buffer>,
): AsyncGenerator<Buffer, string> {
  const hash = createHash('sha256');
  let start: Buffer | undefined = Buffer.alloc(0);
  let decoder: Transform | undefined;
  try {
    for await (const piece of content) {
      yield piece;
      let bytes = piece;
      if (start) {
        start = Buffer.concat([start, piece]);
        if (start.length < 4) continue;
        decoder = decoderFor(start)
          ?.on('data', (data: Buffer) => hash.update(data))
          .on('error', () => {});
        [bytes, start] = [start, undefined];
      }
      if (decoder) await decode(decoder, bytes);
      else hash.update(bytes);
    }
    if (decoder) await finished(decoder.end(), { writable: false });
    return `sha256:${hash.update(start ?? '').digest('hex')}`;
  } finally {
    decoder?.destroy();
  }
}

/** Whether an image's configuration names exactly the layers with these diff IDs. */
export function hasLayers(config: Buffer | undefined, diffIds: readonly (string | undefined)[]): boolean {
  try {
    const named = onlyField(onlyField(JSON.parse(String(config)), 'rootfs'), 'diff_ids');
    return JSON.stringify(named) === JSON.stringify(diffIds);
  } catch {
    return false;
  }
}

/** Returns a field unless it also appears in another case, which the daemon would read in its place. */
function onlyField(object: unknown, name: string): unknown {
  const [field, other] = Object.entries(object as object).filter(
    ([key]) => key.toUpperCase() === name.toUpperCase(),
  );
  return other ? undefined : field?.[1];
}

/** Resolves when a decoder has consumed the bytes, or has stopped. `finished` reports its error. */
function decode(decoder: Transform, bytes: Buffer): Promise<void> {
  return new Promise((resolve) => {
    if (decoder.destroyed) return resolve();
    decoder.once('close', resolve).write(bytes, () => {
      decoder.off('close', resolve);
      resolve();
    });
  });
}
