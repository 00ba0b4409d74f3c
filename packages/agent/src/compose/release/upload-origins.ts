// SPDX-License-Identifier: MPL-2.0
// Asks Git which checkouts have the files of a mounted directory, and sends the answer with their upload.

import { posix } from 'node:path';
import { mustRunProgram } from '#base';
import { everyCheckout, originTag, type SeedOrigins, seedOriginsPath } from '#model';
import type { Upload } from '../convert/service-context.ts';
import { isDatabaseDirectory } from '../read/database-directory.ts';
import type { ComposeSession } from './session.ts';
import type { ListedUpload } from './uploads.ts';

/** Milliseconds that Git has to list a mounted directory. Then it counts as outside of a repository. */
const gitListTimeoutMs = 30_000;
/** Maximum length in characters of that list. With a longer one, the directory counts as outside of a repository. */
const maxGitListLength = 16 * 1024 * 1024;

/** Returns for each file of a directory that Git doesn't ignore whether it is tracked, or undefined if Git can't tell. */
export async function unignoredFiles(
  cwd: string,
  env: ComposeSession['env'],
): Promise<Map<string, boolean> | undefined> {
  const args = '-c core.fsmonitor=false ls-files -z -t --cached --others --exclude-standard'.split(' ');
  const options = { cwd, env, timeoutMs: gitListTimeoutMs, keptLength: maxGitListLength };
  const result = await mustRunProgram('git', args, options).catch(() => undefined);
  const lines = result?.stdout.split('\0').slice(0, -1);
  return lines && new Map(lines.map((line) => [line.slice(2), !line.startsWith('?')]));
}

/** Adds the `SeedOrigins` to the upload of a directory, and tags it if the same checkouts have all of its files. */
export async function withOrigins(
  listed: ListedUpload,
  { isSeed, isOwnerOnly, holds, paths: [pushed] }: Upload,
  { env, checkout }: Pick<ComposeSession, 'env'> & { readonly checkout: string },
): Promise<ListedUpload> {
  const [top, ...below] = listed.entries;
  if (!isSeed || isOwnerOnly || holds === 'data' || !pushed || top?.kind !== 'directory') return listed;
  if (isDatabaseDirectory(pushed.source)) return listed;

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
