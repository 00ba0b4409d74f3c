// SPDX-License-Identifier: MPL-2.0
// The pid file of a background process. Its first line is the PID, as other tools expect. The second identifies the
// process, so that another one that reuses the PID is never mistaken for it.

import { link, readFile, rm, writeFile } from 'node:fs/promises';
import { AppError } from '#base';
import { processIdentity } from './process-identity.ts';

/** A PID, with the identity that tells its process from a later one with the same PID. */
export interface IdentifiedProcess {
  readonly pid: number;
  readonly identity: string;
}

/** Returns the identity of the process with a PID, or undefined if there is none. */
type ProcessIdentityLookup = (pid: number) => string | undefined;

/** Returns the process that a pid file names, if it is still running. */
export async function runningProcess(
  path: string,
  identityOf: ProcessIdentityLookup = processIdentity,
): Promise<IdentifiedProcess | undefined> {
  const known = await readPidFile(path);
  return known && identityOf(known.pid) === known.identity ? known : undefined;
}

async function readPidFile(path: string): Promise<IdentifiedProcess | undefined> {
  let text: string;
  try {
    text = await readFile(path, 'utf8');
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT') return undefined;
    throw new AppError('invalid', `can't read the pid file ${path}: ${message}`);
  }
  const [, pid = '', identity = ''] = /^(\d{1,10})\n(.+)\n$/.exec(text) ?? [];
  // A partial or foreign file names no process.
  return identity === '' ? undefined : { pid: Number(pid), identity };
}

/**
 * Writes a pid file, unless it names another running process.
 * @throws AppError `conflict` with that process's PID
 */
export async function writePidFile(
  path: string,
  process: IdentifiedProcess,
  identityOf: ProcessIdentityLookup = processIdentity,
): Promise<void> {
  const temporary = `${path}.${process.pid}.tmp`;
  await writeFile(temporary, `${process.pid}\n${process.identity}\n`, { mode: 0o600 });
  try {
    for (;;) {
      try {
        // Unlike a rename, this fails if another process was faster.
        await link(temporary, path);
        return;
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
      }
      const other = await runningProcess(path, identityOf);
      if (other)
        throw new AppError('conflict', `an agent with pid ${other.pid} is already running (${path})`);
      await rm(path, { force: true });
    }
  } finally {
    await rm(temporary, { force: true });
  }
}

/** Removes a pid file if it names the given process. */
export async function removePidFile(path: string, process: IdentifiedProcess): Promise<void> {
  const known = await readPidFile(path);
  if (known?.pid === process.pid && known.identity === process.identity) await rm(path, { force: true });
}
