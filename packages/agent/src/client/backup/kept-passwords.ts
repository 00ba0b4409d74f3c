// SPDX-License-Identifier: MPL-2.0
// Keeps the passwords of a database that is about to load another database's dump.

import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { AppError, writeFileAtomic } from '#base';
import { dumpingTask } from './dump.ts';
import { askDatabase, type CommandRun } from './recipe-scripts.ts';
import type { VolumeTask } from './volume-tasks.ts';

/**
 * Returns the SQL that sets a database's present passwords. It is kept in the restore's stage, since the volume may be
 * empty when the order is repeated. @throws AppError if the database does not answer
 */
export async function keptPasswords(
  tasks: readonly VolumeTask[],
  stage: string,
  run: CommandRun,
): Promise<Buffer> {
  const file = join(stage, 'passwords');
  if (!existsSync(file)) {
    const of = dumpingTask(tasks);
    if (!of)
      throw new AppError('conflict', 'the database must run, so that its passwords can be kept: start it');
    const sql = await askDatabase(of, ['passwords'], run);
    await writeFileAtomic(file, Buffer.from(sql, 'latin1'), { mode: 0o600, directoryMode: 0o700 });
  }
  return await readFile(file);
}
