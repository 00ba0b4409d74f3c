// SPDX-License-Identifier: MPL-2.0
// The configuration of a pushed image: the JSON document that names its platform and layers, and whose digest is its ID.

import { isDeepStrictEqual } from 'node:util';
import { AppError } from '#base';
import { filesPlatform, isImageDigest } from '#model';
import { namedLayers } from './layer-digests.ts';

/** Maximum size in bytes of a pushed image's configuration. Images with a larger one are rejected. */
export const maxImageConfigBytes = 1024 * 1024;
/** Maximum number of layers of a pushed image. Images with more are rejected. */
export const maxImageLayers = 256;

/** Marks the configuration of pushed files. */
const filesField = 'serai.files';

/** What Serai reads from an image's configuration. */
export interface ImageConfig {
  /** Such as `linux/amd64`. */
  readonly platform: string;
  /** The digests of its uncompressed layers, from the bottom up. A layer may occur more than once. */
  readonly layers: readonly string[];
  /** The defaults of its containers, such as `Env` and `Cmd`. */
  readonly settings?: unknown;
}

/** Whether containers of two images are the same. When, where and by which steps the images were built does not count. */
export function isSameContent(a: ImageConfig, b: ImageConfig): boolean {
  return isDeepStrictEqual(contentOf(a), contentOf(b));
}

/** Builders differ in which unset fields they write. Docker's legacy builder puts its previous step's ID into `Image`. */
function contentOf({ platform, layers, settings }: ImageConfig): unknown {
  const set = Object.entries(settings ?? {}).filter(([key, value]) => value && key !== 'Image');
  return [platform, layers, Object.fromEntries(set)];
}

const isDigest = (value: unknown): value is string => typeof value === 'string' && isImageDigest(value);

/** Parses an image's configuration. @throws AppError `invalid` */
export function parseImageConfig(config: Buffer): ImageConfig {
  const invalid = (why: string): AppError => new AppError('invalid', `the image's configuration ${why}`);
  const named = namedLayers(config);
  const layers: readonly unknown[] | undefined = Array.isArray(named) ? named : undefined;
  if (!layers?.every(isDigest)) throw invalid('does not list its layers by their SHA-256 digests');
  if (layers.length > maxImageLayers) throw invalid(`lists more than ${maxImageLayers} layers`);
  const fields: Readonly<Record<string, unknown>> = JSON.parse(String(config));
  const { os, architecture } = fields;
  const digests = layers.filter(isDigest);
  if (fields[filesField] === true && digests.length === 1)
    return { platform: filesPlatform, layers: digests };
  const platform = typeof os === 'string' && typeof architecture === 'string' ? `${os}/${architecture}` : '';
  if (!/^[a-z0-9]{1,32}\/\w{1,32}$/.test(platform))
    throw invalid('names no operating system and architecture');
  return { platform, layers: digests, settings: fields['config'] };
}

/** Returns the configuration of pushed files, whose only layer is their tar archive. */
export const filesConfig = (layer: string): Buffer =>
  Buffer.from(JSON.stringify({ [filesField]: true, rootfs: { type: 'layers', diff_ids: [layer] } }));
