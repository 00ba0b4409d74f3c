// SPDX-License-Identifier: MPL-2.0
// Recognizes the data directory of a database server on this machine.

import { readdirSync } from 'node:fs';
import { join } from 'node:path';

/** The files that mark the data directories of PostgreSQL, MySQL or MariaDB, MongoDB and Redis. */
const databaseMarkers = ['PG_VERSION', 'ibdata1', 'WiredTiger', 'appendonlydir'];

/** Whether a directory is a database server's, or only leads to one. False if it can't be read. */
export function isDatabaseDirectory(path: string): boolean {
  try {
    const all = readdirSync(path, { withFileTypes: true });
    if (all.some(({ name }) => databaseMarkers.includes(name))) return true;
    const [only, other] = all.filter(({ name }) => !name.startsWith('.'));
    return only?.isDirectory() === true && !other && isDatabaseDirectory(join(path, only.name));
  } catch {
    return false;
  }
}
