// SPDX-License-Identifier: MPL-2.0
// Backs up a CLI context before other credentials replace it: it may hold the only copy of a token.

import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { makeDurableDirectory, type Secret, writeFileAtomic } from '#base';
import { isLink } from './machine-context.ts';
import { contextFiles } from './saved-context.ts';

/**
 * Backs up the CLI's saved address and credentials to a sibling directory and returns that, unless the new credentials
 * are equivalent: the same token or, without one, the same CA. Reads the files directly, so that damaged ones are kept
 * too.
 */
export async function backUpContext(
  directory: string,
  next: { readonly token: Secret | undefined; readonly caFile: string },
): Promise<string | undefined> {
  // A machine's own context has nothing to lose, and its token must stay off the disk.
  if (isLink(join(directory, contextFiles.token))) return undefined;
  const read = (path: string): string => (existsSync(path) ? readFileSync(path, 'utf8').trim() : '');
  const token = read(join(directory, contextFiles.token));
  const ca = read(join(directory, contextFiles.ca));
  if (token === '' ? ca === '' || ca === read(next.caFile) : token === next.token?.reveal()) return undefined;
  // Named by content, so that switching between two clusters does not accumulate copies.
  const id = createHash('sha256').update(`${ca}\n${token}`).digest('hex').slice(0, 8);
  const backup = `${directory}.replaced-${id}`;
  await makeDurableDirectory(backup, 0o700);
  for (const name of Object.values(contextFiles)) {
    const path = join(directory, name);
    if (existsSync(path)) await writeFileAtomic(join(backup, name), readFileSync(path, 'utf8'));
  }
  return backup;
}
