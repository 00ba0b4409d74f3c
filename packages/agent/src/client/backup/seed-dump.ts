// SPDX-License-Identifier: MPL-2.0
// Prepares another database's dump for the database that is about to load it.

import { createReadStream, existsSync } from 'node:fs';
import { appendFile, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { AppError, writeFileAtomic } from '#base';
import { dumpingTask } from './dump.ts';
import { askDatabase, type CommandRun } from './recipe-scripts.ts';
import type { VolumeTask } from './volume-tasks.ts';

/**
 * Appends the SQL that sets a database's present passwords to a dump. That SQL is kept in the restore's stage, since the
 * volume may be empty when the order is repeated.
 * @throws AppError if the database does not answer, or the dump lacks the database that the task is set up for
 */
export async function prepareSeed(
  tasks: readonly VolumeTask[],
  { file, stage }: { readonly file: string; readonly stage: string },
  run: CommandRun,
): Promise<void> {
  const kept = join(stage, 'passwords');
  if (!existsSync(kept)) {
    const of = dumpingTask(tasks);
    if (!of)
      throw new AppError('conflict', 'the database must run, so that its passwords can be kept: start it');

    const line = (await askDatabase(of, ['ownDatabase'], run)).trimEnd();
    if (line !== '' && !(await contains(file, `\n${line}`, run.signal)))
      throw new AppError(
        'conflict',
        `the dump lacks the database that task ${of.task.name} is set up for, which would stay empty: give both projects the same POSTGRES_DB or MYSQL_DATABASE`,
      );

    const sql = await askDatabase(of, ['passwords'], run);
    await writeFileAtomic(kept, Buffer.from(sql, 'latin1'), { mode: 0o600, directoryMode: 0o700 });
  }
  await appendFile(file, await readFile(kept));
}

async function contains(file: string, text: string, signal: AbortSignal): Promise<boolean> {
  let window = '';
  for await (const chunk of createReadStream(file, { encoding: 'latin1', signal })) {
    window = `${window.slice(-text.length)}${chunk}`;
    if (window.includes(text)) return true;
  }
  return false;
}
