// SPDX-License-Identifier: MPL-2.0
// Saves an image of the local Docker or Podman to a file. Neither can leave out layers, so this is most of a small push.

import { createWriteStream, fstatSync } from 'node:fs';
import { open } from 'node:fs/promises';
import type { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { systemClock } from '#base';
import { discard, type EngineOptions, type ImageEngine, run } from './engine.ts';

/** Bytes of a piped image that may wait for the disk, so that the engine does not pause for each write. */
const pipeBufferBytes = 4 * 1024 * 1024;
/** Time in milliseconds between reports of the archive's size. */
const reportEveryMs = 50;

/** Runs an engine's `save` command into a file. `onBytes` receives the size so far. */
export async function saveImage(
  { engine, words, path }: { readonly engine: ImageEngine; readonly words: string[]; readonly path: string },
  options: EngineOptions & { readonly onBytes: (bytes: number) => void },
): Promise<void> {
  await using file = await open(path, 'w', 0o600);
  const savedBytes = (): number => fstatSync(file.fd).size;
  const timer = systemClock.every(reportEveryMs, () => {
    const bytes = savedBytes();
    if (bytes > 0) options.onBytes(bytes);
  });
  try {
    await run(engine, words, { ...options, outputFd: file.fd, read: discard }).catch((error: unknown) => {
      if (options.signal.aborted || savedBytes() > 0) throw error;
    });
    if (savedBytes() > 0) return;
    // A sandboxed command, such as Docker's snap, can't write to this process's files. It gets a pipe, which is slower.
    const read = (output: Readable): Promise<void> =>
      pipeline(output, createWriteStream(path, { highWaterMark: pipeBufferBytes }));
    await run(engine, words, { ...options, read });
  } finally {
    timer.cancel();
  }
}
