// SPDX-License-Identifier: MPL-2.0
// The file that names the agent in the background. Its first line is the process id, as other tools expect it; the second
// one says which process had that id, so that another one that got it later is never taken for the agent.

import { link, readFile, rm, writeFile } from 'node:fs/promises';
import { AppError } from '#base';
import { processIdentity } from './process-identity.ts';

export interface KnownProcess {
  readonly pid: number;
  readonly identity: string;
}

export type IdentityOf = (pid: number) => string | undefined;

/** The process that the file names, if it still runs. */
export async function runningProcess(
  path: string,
  identityOf: IdentityOf = processIdentity,
): Promise<KnownProcess | undefined> {
  const known = await readPidFile(path);
  return known && identityOf(known.pid) === known.identity ? known : undefined;
}

async function readPidFile(path: string): Promise<KnownProcess | undefined> {
  let text: string;
  try {
    text = await readFile(path, 'utf8');
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT') return undefined;
    throw new AppError('invalid', `can't read the pid file ${path}: ${message}`);
  }
  const [, pid = '', identity = ''] = /^(\d{1,10})\n(.+)\n$/.exec(text) ?? [];
  // Half a file, or somebody else's, names nobody.
  return identity === '' ? undefined : { pid: Number(pid), identity };
}

/**
 * Names the process, unless the file names another one that runs.
 * @throws AppError `conflict` with its number
 */
export async function writePidFile(
  path: string,
  process: KnownProcess,
  identityOf: IdentityOf = processIdentity,
): Promise<void> {
  const temporary = `${path}.${process.pid}.tmp`;
  await writeFile(temporary, `${process.pid}\n${process.identity}\n`, { mode: 0o600 });
  try {
    for (;;) {
      try {
        // Unlike a rename it fails when somebody was faster.
        await link(temporary, path);
        return;
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
      }
      const other = await runningProcess(path, identityOf);
      if (other) throw new AppError('conflict', `an agent with pid ${other.pid} runs already (${path})`);
      await rm(path, { force: true });
    }
  } finally {
    await rm(temporary, { force: true });
  }
}

/** Removes the file if it names this process. */
export async function removePidFile(path: string, process: KnownProcess): Promise<void> {
  const known = await readPidFile(path);
  if (known?.pid === process.pid && known.identity === process.identity) await rm(path, { force: true });
}
