// SPDX-License-Identifier: MPL-2.0
// Writes the example files of the `init` commands.

import { writeFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import type { CommandContext } from './command.ts';

/**
 * Writes an example specification, such as a job file, into the working directory for a CLI `init` command.
 * @throws if the file already exists
 */
export async function writeExample(
  { cwd }: Pick<CommandContext, 'cwd'>,
  {
    filename,
    text,
    mode = 0o660,
  }: { readonly filename: string; readonly text: string; readonly mode?: number },
): Promise<void> {
  try {
    await writeFile(resolve(cwd, filename), text, { flag: 'wx', mode });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
    throw new Error(`File ${JSON.stringify(filename)} already exists: remove it or name another file`);
  }
}
