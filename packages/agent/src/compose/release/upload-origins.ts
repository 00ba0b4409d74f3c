// SPDX-License-Identifier: MPL-2.0
// Tells the nodes which checkouts have the files of a mounted directory, as part of their upload. A checkout is one
// copy of the project, on one machine. A node deletes a file from a volume only if the uploading checkout should have it.
//
// Example: Git tracks `a.conf`, so every checkout has it. `b.conf` is new, so only this one does. If a release from another
// checkout lacks both, the node deletes only `a.conf`.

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

/** Describes the uploaded files of a directory that Git ignores: one example, and a tag that changes with any of them. */
export async function ignoredPart(
  [directory, ...below]: readonly PackedEntry[],
  { paths: [pushed] }: Upload,
  unignored: ReadonlyMap<string, boolean> | undefined,
): Promise<{ readonly example: string; readonly tag: string } | undefined> {
  if (!directory || !unignored) return undefined;
  const listedByGit = new Set(
    [...unignored.keys()].map((file) => posix.join(directory.path, file, '.').normalize()),
  );
  // Git lists a nested repository without its files.
  const isListed = (path: string): boolean =>
    path !== '.' && (listedByGit.has(path) || isListed(posix.dirname(path)));
  const files = below
    .filter(({ kind, source }) => kind !== 'directory' && !pushed?.emptied?.includes(source))
    .filter(({ path }) => !isListed(path.normalize()) && !isPlaceholder(path) && !generatedFile.test(path))
    .map((entry) => ({ ...entry, uid: 0, gid: 0, mode: 0 }));
  return files[0] && { example: files[0].source, tag: `-ignored.${shortDigest(await filesId(files))}` };
}

/** Maps files and their parent directories to who has them: `everyCheckout` if Git tracks them, or else this checkout. */
function originsOfPaths(
  files: Iterable<readonly [path: string, isTracked: boolean]>,
  checkout: string,
): Map<string, string> {
  const origins = new Map<string, string>();
  for (const [file, isTracked] of files)
    for (let path = posix.join(file, '.'); path !== '.'; path = posix.dirname(path))
      if (isTracked || !origins.has(path)) origins.set(path, isTracked ? everyCheckout : checkout);
  return origins;
}

/**
 * Adds a file to the upload of a directory that fills a volume (a seed). It says which checkouts have each path, since a node
 * deletes a file only if the uploading checkout should have it. Uploads of data, or of only a directory's owner and mode, stay as they are.
 */
export async function withOrigins(
  listed: ListedUpload,
  upload: Upload,
  env: ComposeSession['env'],
): Promise<ListedUpload> {
  const { isSeed, isOwnerOnly, holds, checkout } = upload;
  const [pushed] = upload.paths;
  const [directory, ...below] = listed.entries;
  if (!isSeed || isOwnerOnly || holds === 'data' || !pushed || directory?.kind !== 'directory') return listed;
  if (!checkout || isDatabaseDirectory(pushed.source)) return listed;

  const entries = below.map(({ path, kind }) => ({ path: posix.relative(directory.path, path), kind }));
  const unignored = await unignoredFiles(pushed.source, env);
  // Outside of a repository, all files count as untracked.
  const paths = originsOfPaths(unignored ?? entries.map(({ path }) => [path, false] as const), checkout);

  const origins: SeedOrigins = { Checkout: checkout, Paths: Object.fromEntries(paths) };
  const bytes = Buffer.from(JSON.stringify(origins));
  const file = {
    path: seedOriginsPath(directory.path),
    kind: 'file',
    mode: 0o644,
    sizeBytes: bytes.length,
    bytes,
  } as const;

  // `suffix` ends the upload's name in the job, where the next release reads it. The tag in it says which checkouts
  // have all of the files, or identifies the ignored ones.
  const files = entries.filter(({ kind }) => kind !== 'directory');
  const hasIgnoredFiles = files.some(({ path }) => !paths.has(path));
  const hasUntrackedFiles = files.some(({ path }) => paths.get(path) === checkout);
  const tag = hasIgnoredFiles
    ? ((await ignoredPart(listed.entries, upload, unignored))?.tag ?? '')
    : originTag(hasUntrackedFiles ? checkout : everyCheckout);
  return { ...listed, entries: [...listed.entries, { ...directory, ...file }], suffix: tag + listed.suffix };
}
