// SPDX-License-Identifier: MPL-2.0
// Tells the nodes which checkouts have the files of a mounted directory, as part of their upload.

import { posix } from 'node:path';
import { unignoredFiles } from '#images';
import { everyCheckout, originTag, type SeedOrigins, seedOriginsPath } from '#model';
import type { Upload } from '../convert/service-context.ts';
import { isDatabaseDirectory } from '../read/database-directory.ts';
import type { ComposeSession } from './session.ts';
import type { ListedUpload } from './uploads.ts';

/** Adds the `SeedOrigins` to the upload of a directory, and tags it if the same checkouts have all of its files. */
export async function withOrigins(
  listed: ListedUpload,
  { isSeed, isOwnerOnly, holds, checkout, paths: [pushed] }: Upload,
  env: ComposeSession['env'],
): Promise<ListedUpload> {
  const [top, ...below] = listed.entries;
  if (!isSeed || isOwnerOnly || holds === 'data' || !pushed || top?.kind !== 'directory') return listed;
  if (!checkout || isDatabaseDirectory(pushed.source)) return listed;

  const entries = below.map(({ path, kind }) => ({ path: posix.relative(top.path, path), kind }));
  const known =
    (await unignoredFiles(pushed.source, env)) ?? entries.map(({ path }) => [path, false] as const);
  const paths = new Map<string, string>();
  for (const [file, isTracked] of known)
    for (let path = posix.join(file, '.'); path !== '.'; path = posix.dirname(path))
      if (isTracked || !paths.has(path)) paths.set(path, isTracked ? everyCheckout : checkout);

  const origins: SeedOrigins = { Checkout: checkout, Paths: Object.fromEntries(paths) };
  const bytes = Buffer.from(JSON.stringify(origins));
  const file = {
    path: seedOriginsPath(top.path),
    kind: 'file',
    mode: 0o644,
    sizeBytes: bytes.length,
    bytes,
  } as const;
  const ofFiles = new Set(
    entries.filter(({ kind }) => kind !== 'directory').map(({ path }) => paths.get(path)),
  );
  const tag = ofFiles.has(undefined) ? '' : originTag(ofFiles.has(checkout) ? checkout : everyCheckout);
  return { ...listed, entries: [...listed.entries, { ...top, ...file }], suffix: tag + listed.suffix };
}
