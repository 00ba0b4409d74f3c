// SPDX-License-Identifier: MPL-2.0
// Pushes an image from a directory on another machine, and reads only the layers that the servers lack.

import { AppError } from '#base';
import { maxImageConfigBytes, parseImageConfig } from '../archive/image-config.ts';
import { layoutPath } from '../archive/oci-layout.ts';
import { type PushOptions, type PushResult, push, type SourceLayer } from './push.ts';

/** Pushes the image whose `config.json` and uncompressed layers `open` reads. The files are not trusted. */
export async function pushLayout(
  open: (path: string) => Promise<AsyncIterable<Uint8Array>>,
  options: PushOptions,
): Promise<PushResult> {
  let config = Buffer.alloc(0);
  for await (const piece of await open('config.json')) {
    config = Buffer.concat([config, piece]);
    if (config.length > maxImageConfigBytes)
      throw new AppError('invalid', `the image's configuration is larger than ${maxImageConfigBytes} bytes`);
  }
  const buffers = async function* (pieces: AsyncIterable<Uint8Array>): AsyncGenerator<Buffer> {
    for await (const piece of pieces) yield Buffer.from(piece);
  };
  // A layer's size is only for progress reports.
  const unknownSize = 0;
  const read = async function* (wanted: ReadonlySet<string>): AsyncGenerator<SourceLayer> {
    for (const digest of wanted)
      yield { digest, sizeBytes: unknownSize, content: buffers(await open(layoutPath({ digest }))) };
  };
  return await push({ config, layers: parseImageConfig(config).layers, read }, options);
}
