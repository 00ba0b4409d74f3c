// SPDX-License-Identifier: MPL-2.0
// Tells the nodes which checkouts have the files of a mounted directory, as part of their upload.

import { posix } from 'node:path';
import { filesId, type PackedEntry, unignoredFiles } from '#images';
import { everyCheckout, originTag, type SeedOrigins, seedOriginsPath, shortDigest } from '#model';
import type { Upload } from '../convert/service-context.ts';
import { isDatabaseDirectory } from '../read/database-directory.ts';
import { isPlaceholder } from '../read/project.ts';
import type { ComposeSession } from './session.ts';
import type { ListedUpload } from './uploads.ts';

/** Python and macOS leave these in any directory, and make them again. */
const generatedFile = /\/(__pycache__\/|\.DS_Store$)/;

/** Returns the first uploaded file of a directory that Git ignores, and a part of a tag that changes with any of them. */
export async function ignoredPart(
  [top, ...below]: readonly PackedEntry[],
  { paths: [pushed] }: Upload,
  unignored: ReadonlyMap<string, boolean> | undefined,
): Promise<{ readonly example: string; readonly tag: string } | undefined> {
  if (!top || !unignored) return undefined;
  const known = new Set([...unignored.keys()].map((file) => posix.join(top.path, file, '.').normalize()));
  // Git lists a nested repository without its files.
  const isKnown = (path: string): boolean =>
    path !== '.' && (known.has(path) || isKnown(posix.dirname(path)));
  const files = below
    .filter(({ kind, source }) => kind !== 'directory' && !pushed?.emptied?.includes(source))
    .filter(({ path }) => !isKnown(path.normalize()) && !isPlaceholder(path) && !generatedFile.test(path))
    .map((entry) => ({ ...entry, uid: 0, gid: 0, mode: 0 }));
  return files[0] && { example: files[0].source, tag: `-ignored.${shortDigest(await filesId(files))}` };
}

/** Adds the `SeedOrigins` to the upload of a directory. Its tag says which checkouts have all files, or which are ignored. */
export async function withOrigins(
  listed: ListedUpload,
  upload: Upload,
  env: ComposeSession['env'],
): Promise<ListedUpload> {
  const { isSeed, isOwnerOnly, holds, checkout } = upload;
  const [pushed] = upload.paths;
  const [top, ...below] = listed.entries;
  if (!isSeed || isOwnerOnly || holds === 'data' || !pushed || top?.kind !== 'directory') return listed;
  if (!checkout || isDatabaseDirectory(pushed.source)) return listed;

  const entries = below.map(({ path, kind }) => ({ path: posix.relative(top.path, path), kind }));
  const unignored = await unignoredFiles(pushed.source, env);
  const known = unignored ?? entries.map(({ path }) => [path, false] as const);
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
  const tag = ofFiles.has(undefined)
    ? ((await ignoredPart(listed.entries, upload, unignored))?.tag ?? '')
    : originTag(ofFiles.has(checkout) ? checkout : everyCheckout);
  return { ...listed, entries: [...listed.entries, { ...top, ...file }], suffix: tag + listed.suffix };
}
