// SPDX-License-Identifier: MPL-2.0
// Pushed images: their blobs, their names, and what keeps them.

import { AppError } from '#base';
import { type PushedReference, pinnedImageIds } from '#model';
import type { StateReader } from '../reader.ts';
import { type ImageBlobRow, type ImageRow, imageKey } from '../tables/image-rows.ts';
import { jobPrefix } from '../tables/keys.ts';
import type { Tx } from '../tx.ts';

/** Maximum number of pushed images in a namespace, including those kept for rollbacks. Further pushes are rejected. */
export const maxNamespaceImages = 1_000;
/** Maximum number of layers of a namespace's pushed images. Further uploads are rejected. */
export const maxNamespaceImageLayers = 20_000;
/** Maximum number of names of one pushed image. Further pushes under a new name are rejected. */
export const maxImageNames = 100;

/** Returns the images of a namespace. */
export const imagesOf = (state: StateReader, namespace: string): readonly ImageRow[] =>
  state.byIndex('images', 'namespace', namespace);

/** Returns the blobs of a namespace. */
export const imageBlobsOf = (state: StateReader, namespace: string): readonly ImageBlobRow[] =>
  state.byIndex('imageBlobs', 'namespace', namespace);

/** Finds a namespace's image by the ID of a reference if it has one, and otherwise by its name. */
export function findImage(
  state: StateReader,
  namespace: string,
  { name, id }: PushedReference,
): ImageRow | undefined {
  if (id !== '') return state.get('images', imageKey(namespace, id));
  return imagesOf(state, namespace).find(({ Names }) => Names.includes(name));
}

/** Returns the jobs of a namespace that use each image, by image ID. Every stored version and queued release counts. */
export function imageUsers(state: StateReader, namespace: string): ReadonlyMap<string, ReadonlySet<string>> {
  const users = new Map<string, Set<string>>();
  const drafts = state.list('releaseDrafts').filter(({ Job }) => Job.Namespace === namespace);
  // The ended allocations of a purged job keep its versions stored, but those never run again.
  const versions = state
    .list('jobVersions', { prefix: jobPrefix(namespace, '') })
    .filter(
      ({ Job: { ID } }) =>
        state.job(namespace, ID) || state.activeAllocsIncludingPurged(namespace, ID).length > 0,
    );
  for (const { Job: job } of [...versions, ...drafts])
    for (const id of pinnedImageIds(job.TaskGroups ?? []))
      users.set(id, (users.get(id) ?? new Set<string>()).add(job.ParentID || job.ID));
  return users;
}

const tooMany = (what: string): AppError =>
  new AppError('invalid', `${what}, which is the limit: remove some with "serai image delete"`);

/** Records an uploaded blob. */
export function putImageBlob(tx: Tx, blob: ImageBlobRow): void {
  const { Namespace: namespace } = blob;
  if (!tx.namespace(namespace))
    throw new AppError('invalid', `there is no namespace ${JSON.stringify(namespace)}`);
  const existing = tx.get('imageBlobs', imageKey(namespace, blob.Digest));
  if (!existing && tx.countByIndex('imageBlobs', 'namespace', namespace) >= maxNamespaceImageLayers)
    throw tooMany(`the images of the namespace have ${maxNamespaceImageLayers} layers`);
  // Other servers keep their copy of an earlier upload, which may be compressed differently.
  tx.put('imageBlobs', { ...blob, SizeBytes: Math.max(blob.SizeBytes, existing?.SizeBytes ?? 0) });
}

/** Stores an image under a name, which the image that had it loses. Its blobs must be recorded. */
export function nameImage(
  tx: Tx,
  image: Pick<ImageRow, 'Namespace' | 'ID' | 'LastName' | 'Platform' | 'Blobs' | 'ModifyTime'>,
): ImageRow {
  const { Namespace: namespace, LastName: name, ModifyTime } = image;
  if (image.Blobs.some((digest) => !tx.get('imageBlobs', imageKey(namespace, digest))))
    throw new AppError('conflict', 'a layer of the image was deleted during the push: push it again');
  const existing = tx.get('images', imageKey(namespace, image.ID));
  if (existing?.Names.includes(name)) return existing;
  if (!existing && tx.countByIndex('images', 'namespace', namespace) >= maxNamespaceImages)
    throw tooMany(`the namespace has ${maxNamespaceImages} images`);
  const Names = [...(existing?.Names ?? []), name].sort();
  if (Names.length > maxImageNames) throw tooMany(`the image has ${maxImageNames} names`);
  const former = findImage(tx, namespace, { name, id: '' });
  if (former) {
    const left = former.Names.filter((each) => each !== name);
    tx.put('images', { ...former, Names: left, ModifyTime, ModifyIndex: tx.index });
  }
  const row = { ...image, Names, CreateIndex: existing?.CreateIndex ?? tx.index, ModifyIndex: tx.index };
  tx.put('images', row);
  return row;
}

/**
 * Removes names from an image, and returns what is left of it. If it then has no name and no job version uses it, it is
 * deleted with the blobs that no other image has.
 */
export function unnameImage(
  tx: Tx,
  image: ImageRow,
  { names, nowNs }: { readonly names: readonly string[]; readonly nowNs: number },
): ImageRow {
  const { Namespace: namespace } = image;
  const Names = image.Names.filter((name) => !names.includes(name));
  const row = { ...image, Names, ModifyTime: nowNs, ModifyIndex: tx.index };
  if (Names.length > 0 || imageUsers(tx, namespace).has(image.ID)) {
    tx.put('images', row);
    return row;
  }
  tx.delete('images', imageKey(namespace, image.ID));
  const needed = neededBlobs(tx, namespace);
  for (const digest of image.Blobs)
    if (!needed.has(digest)) tx.delete('imageBlobs', imageKey(namespace, digest));
  return row;
}

const neededBlobs = (state: StateReader, namespace: string): ReadonlySet<string> =>
  new Set(imagesOf(state, namespace).flatMap(({ Blobs }) => Blobs));

/** A row that garbage collection deletes. */
export interface ImageGarbage {
  readonly table: 'images' | 'imageBlobs';
  readonly key: string;
}

/**
 * Lists a namespace's images without a name or a job version, and then the blobs that no other image has, unless they
 * have changed since `beforeNs`.
 */
export function imageGarbage(state: StateReader, namespace: string, beforeNs: number): ImageGarbage[] {
  const images = imagesOf(state, namespace);
  const unnamed = images.filter(({ Names, ModifyTime }) => Names.length === 0 && ModifyTime < beforeNs);
  const users = unnamed.length > 0 ? imageUsers(state, namespace) : undefined;
  const unused = new Set(unnamed.filter(({ ID }) => !users?.has(ID)));
  const needed = new Set(images.flatMap((image) => (unused.has(image) ? [] : image.Blobs)));
  return [
    ...[...unused].map(({ ID }): ImageGarbage => ({ table: 'images', key: imageKey(namespace, ID) })),
    ...imageBlobsOf(state, namespace)
      .filter(({ Digest, UploadTime }) => !needed.has(Digest) && UploadTime < beforeNs)
      .map(({ Digest }): ImageGarbage => ({ table: 'imageBlobs', key: imageKey(namespace, Digest) })),
  ];
}
