// SPDX-License-Identifier: MPL-2.0
// Loads image archives without their tags. Tags are shared by the whole node, so an archive that kept them could replace
// the image of another namespace's job.

import type { FileHandle } from 'node:fs/promises';
import { Readable } from 'node:stream';
import { decode } from '@serai/api';
import { AppError, tarFileHeader, tarPadding } from '#base';
import {
  type ArchivedImage,
  archiveEnd,
  digested,
  hasLayers,
  ImageArchive,
  unreadableArchive,
} from '#images';
import type { EngineClient, EngineRequest } from '../engine/engine-client.ts';
import { jsonLines } from '../engine/frames.ts';
import { ProgressLine } from '../engine/objects.ts';
import { type ImageReference, parseImage, shortImageName } from './image-reference.ts';

interface Wanted {
  /** Undefined for the archive's only image. */
  readonly image: ImageReference | undefined;
  /** Names the archive in messages. */
  readonly what: string;
}

/**
 * Sends an archive with one untagged image to the daemon, and returns the image's ID. `onListed` gets it as soon as the
 * daemon has the image, which the containerd store keeps even if it then fails to unpack it.
 */
export async function loadImage(
  engine: EngineClient,
  archive: Iterable<Buffer> | AsyncIterable<Buffer>,
  call: Pick<EngineRequest, 'what' | 'signal'>,
  onListed?: (id: string) => Promise<void>,
): Promise<string> {
  const stream = Readable.from(archive, { objectMode: false });
  try {
    let id: string | undefined;
    const response = await engine.open('POST', '/images/load', { ...call, query: { quiet: 1 }, stream });
    for await (const line of jsonLines(response)) {
      const { error, stream: text } = decode(ProgressLine, line);
      if (error) throw new AppError('invalid', `${call.what} failed: ${error}`);
      // The containerd store reports this as ordinary output.
      if (text.startsWith('Error unpacking image'))
        throw new AppError('invalid', `${call.what} failed: ${text.trim()}`);
      if (id !== undefined) continue;
      id = /^Loaded image.*(sha256:[0-9a-f]{64})/.exec(text)?.[1];
      if (id !== undefined) await onListed?.(id);
    }
    if (id === undefined)
      throw new AppError('invalid', `${call.what} failed: the daemon reported no image ID`);
    return id;
  } finally {
    stream.destroy();
  }
}

/**
 * Rewrites an archive of `docker save`, or an OCI archive, so that it holds only the wanted image, without tags. Every file gets a generated
 * name, so the daemon finds no index in it, of any format, other than the one written here.
 * @throws AppError `invalid` for another format, or when the image is not in it or has other layers than it names.
 */
export async function* untaggedArchive(file: FileHandle, wanted: Wanted): AsyncGenerator<Buffer> {
  const archive = new ImageArchive();
  const renamed = new Map<string, string>();
  const diffIds = new Map<string, string>();
  let images: readonly ArchivedImage[];
  try {
    for await (const { path, position, sizeBytes, content } of archive.files(file)) {
      const name = `blob-${position}`;
      renamed.set(path, name);
      yield tarFileHeader({ path: name, sizeBytes, mode: 0o644 });
      diffIds.set(path, yield* digested(content));
      yield tarPadding(sizeBytes);
    }
    images = archive.images();
  } catch (cause) {
    throw unreadableArchive(wanted.what, cause);
  }
  const nameOf = (path: string): string => {
    const name = renamed.get(path);
    if (name !== undefined) return name;
    throw new AppError(
      'invalid',
      `${wanted.what} lacks a file that its manifest.json names; save the image again`,
    );
  };
  const { config, layers } = wantedImage(images, wanted);
  const end = archiveEnd(nameOf(config), layers.map(nameOf));
  const found = layers.map((layer) => diffIds.get(layer));
  if (!hasLayers(archive.document(config), found))
    throw new AppError(
      'invalid',
      `the layers in ${wanted.what} are not those that its image names; save the image again`,
    );
  yield end;
}

function wantedImage(images: readonly ArchivedImage[], { image, what }: Wanted): ArchivedImage {
  const only = images.length === 1 ? images[0] : undefined;
  if (image === undefined) {
    if (only) return only;
    throw new AppError('invalid', `${what} has ${images.length} images; save only one`);
  }
  const isWanted = (tag: string): boolean => shortImageName(parseImage(tag)) === shortImageName(image);
  const tagged = images.find(({ tags }) => tags.some(isWanted));
  if (tagged) return tagged;
  // An image that was saved by its ID or digest has no tag to compare.
  if (only?.tags.length === 0) return only;
  throw new AppError('invalid', `there is no image ${image.name} in ${what}`);
}
