// SPDX-License-Identifier: MPL-2.0
// Compares images by their files. A fresh checkout gives every file a new time, and so each copied layer a new digest.
// Docker's build cache ignores those times too.

import { createHash } from 'node:crypto';
import { AppError, readForeignTar } from '#base';
import { type ImageConfig, isSameContent } from './image-config.ts';

/** Maximum number of bytes of an image's changed layers that are compared. An image with more counts as changed. */
const maxComparedBytes = 1024 * 1024 * 1024;

/** Streams a layer's uncompressed content. */
type ReadLayer = (digest: string) => AsyncIterable<Buffer>;

/** Whether two images differ only in how they were built and in the times of their files. @throws if it can't tell */
export async function hasSameFiles(a: ImageConfig, b: ImageConfig, read: ReadLayer): Promise<boolean> {
  if (a.layers.length !== b.layers.length || !isSameContent({ ...a, layers: b.layers }, b)) return false;
  let bytes = 0;
  const counted = async function* (digest: string): AsyncGenerator<Buffer> {
    for await (const piece of read(digest)) {
      bytes += piece.length;
      if (bytes > 2 * maxComparedBytes) throw new AppError('limit', 'the layers are too large to compare');
      yield piece;
    }
  };
  // A change of the code is usually in the top layer.
  for (const [at, layer] of [...a.layers.entries()].reverse()) {
    const other = b.layers[at] ?? '';
    if (layer !== other && !(await isSameLayer(counted(layer), counted(other)))) return false;
  }
  return true;
}

async function isSameLayer(a: AsyncIterable<Buffer>, b: AsyncIterable<Buffer>): Promise<boolean> {
  const others = describeEntries(b);
  try {
    for await (const each of describeEntries(a)) if (each !== (await others.next()).value) return false;
    return (await others.next()).done === true;
  } finally {
    await others.return();
  }
}

/** Yields each entry's metadata, and then the digest of its content. */
async function* describeEntries(layer: AsyncIterable<Buffer>): AsyncGenerator<string | symbol, void> {
  for await (const { content, modifiedMs: _, pax, ...entry } of readForeignTar(layer)) {
    const attributes = [...pax].filter(([key]) => !/^[acm]time$/.test(key));
    // The reader leaves out a device's numbers, so such an entry equals no other.
    yield entry.kind === 'special' ? Symbol() : JSON.stringify([entry, attributes]);
    const hash = createHash('sha256');
    for await (const piece of content) hash.update(piece);
    yield hash.digest('hex');
  }
}
