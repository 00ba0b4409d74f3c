// SPDX-License-Identifier: MPL-2.0
// The index and manifest of an OCI layout with one image, as BuildKit writes them and Docker's containerd store reads them.

import { createHash } from 'node:crypto';
import { decode, int, list, str, struct } from '@serai/api';
import { AppError, tarEnd } from '#base';
import { isImageDigest } from '#model';
import { tarFile } from './image-archive.ts';

/** Maximum number of an OCI layout's indexes that lead to its image's manifest. A layout with more is not read. */
const maxNestedIndexes = 2;

const Descriptor = struct('Descriptor', { digest: str, size: int });
const Document = struct('Document', {
  manifests: list(Descriptor),
  config: Descriptor,
  layers: list(Descriptor),
});

/** The digest and size of a blob as it is stored, which may be compressed. */
export interface StoredBlob {
  readonly digest: string;
  readonly size: number;
}

/** Returns the path of a blob in an OCI layout. @throws AppError `invalid` */
export function layoutPath({ digest }: Pick<StoredBlob, 'digest'>): string {
  if (!isImageDigest(digest)) throw new AppError('invalid', 'a blob of the image has no SHA-256 digest');
  return `blobs/${digest.replace(':', '/')}`;
}

/** Returns the paths of the first image in an OCI layout. BuildKit lists attestations after it. @throws if it has none */
export async function layoutImage(
  read: (path: string) => Promise<Buffer>,
): Promise<{ readonly config: string; readonly layers: readonly string[] }> {
  let path = 'index.json';
  for (let depth = 0; depth <= maxNestedIndexes; depth++) {
    const { manifests, config, layers } = decode(Document, JSON.parse(String(await read(path))));
    if (!manifests?.[0]) return { config: layoutPath(config), layers: (layers ?? []).map(layoutPath) };
    path = layoutPath(manifests[0]);
  }
  throw new AppError('invalid', `the image is below more than ${maxNestedIndexes} indexes`);
}

const storedBlob = (content: Buffer): StoredBlob => ({
  digest: `sha256:${createHash('sha256').update(content).digest('hex')}`,
  size: content.length,
});

/**
 * Returns all of an OCI archive that follows its gzipped layers. The image has no tag. Its manifest is the one that containerd
 * writes for an archive in Docker's format, so that the image gets the same ID from both.
 */
export function ociArchiveEnd(config: Buffer, layers: readonly StoredBlob[]): Buffer {
  const typed = (type: string, { digest, size }: StoredBlob) => ({
    mediaType: `application/vnd.docker.${type}`,
    digest,
    size,
  });
  const json = (value: object): Buffer => Buffer.from(JSON.stringify(value));
  const manifestType = 'distribution.manifest.v2+json';
  const manifest = json({
    schemaVersion: 2,
    mediaType: `application/vnd.docker.${manifestType}`,
    config: typed('container.image.v1+json', storedBlob(config)),
    layers: layers.map((layer) => typed('image.rootfs.diff.tar.gzip', layer)),
  });
  return Buffer.concat([
    ...[config, manifest].map((blob) => tarFile(layoutPath(storedBlob(blob)), blob)),
    tarFile('oci-layout', json({ imageLayoutVersion: '1.0.0' })),
    tarFile('index.json', json({ schemaVersion: 2, manifests: [typed(manifestType, storedBlob(manifest))] })),
    tarEnd,
  ]);
}
