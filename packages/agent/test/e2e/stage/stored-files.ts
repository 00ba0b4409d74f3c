// SPDX-License-Identifier: MPL-2.0
// What an agent has written to its disk.

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** Lists the regular files below a directory, except those in directories named `skipped`. */
export function filesBelow(directory: string, skipped = ''): string[] {
  return readdirSync(directory, { withFileTypes: true }).flatMap((entry) => {
    const path = join(directory, entry.name);
    if (entry.isDirectory() && entry.name !== skipped) return filesBelow(path, skipped);
    return entry.isFile() ? [path] : [];
  });
}

/** Returns the bytes of a single server's state. */
export const storedState = (dataDir: string): Buffer =>
  Buffer.concat(filesBelow(join(dataDir, 'server/state')).map((path) => readFileSync(path)));
