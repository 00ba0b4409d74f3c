// SPDX-License-Identifier: MPL-2.0
// The agent's data directory, and the node and server IDs stored in it.

import { chmod, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { AppError, makeDurableDirectory, type Random, writeFileAtomic } from '#base';

/**
 * Creates an agent's data directory with mode 0711: other users can traverse it to reach their tasks, but not list it.
 * Secrets are kept in subdirectories of mode 0700.
 * @throws AppError if that fails
 */
export async function prepareDataDirectory(path: string): Promise<void> {
  try {
    await makeDurableDirectory(path, 0o711);
    await chmod(path, 0o711);
    await rm(join(path, leaveFile), { force: true });
  } catch (error) {
    throw new AppError('invalid', `can't use the data directory "${path}": ${AppError.from(error).message}`, {
      cause: error,
    });
  }
}

/** Written by "serai down -leave" and "serai reset" before they stop the agent. */
const leaveFile = 'leave';

/** Consumes the marker file that tells this agent to leave the cluster when it stops. Returns which command wrote it. */
export async function consumeLeaveMarker(dataDir: string): Promise<'leave' | 'reset' | undefined> {
  const path = join(dataDir, leaveFile);
  try {
    const text = await readFile(path, 'utf8');
    await rm(path);
    return text === 'reset' ? 'reset' : 'leave';
  } catch {
    return undefined;
  }
}

const idPattern = /^[0-9a-f]{8}-([0-9a-f]{4}-){3}[0-9a-f]{12}$/;

/** Stores a node ID for an agent that has never run. If it already has one, that is kept and returned. */
export async function storeNodeId(
  { dataDir, isServer }: { readonly dataDir: string; readonly isServer: boolean },
  id: string,
): Promise<string> {
  const [directory, name] = isServer ? ['server', 'node-id'] : ['client', 'client-id'];
  const path = join(dataDir, directory, name);
  const stored = await readId(path);
  if (stored !== undefined) return stored;
  await writeFileAtomic(path, `${id}\n`, { directoryMode: 0o700 });
  return id;
}

/** Returns undefined if the file is missing or empty, as an older release could leave it after a power loss. */
async function readId(path: string): Promise<string | undefined> {
  const text = await readFile(path, 'utf8').catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return '';
    throw new AppError('internal', `can't read "${path}": ${error.message}`, { cause: error });
  });
  return text.replaceAll('\0', '').trim() || undefined;
}

/** Loads the server's ID, creating it on the first start. */
export async function loadServerId(serverDir: string, random: Random): Promise<string> {
  const path = join(serverDir, 'node-id');
  const stored = await readId(path);
  if (stored !== undefined) {
    if (idPattern.test(stored)) return stored;
    throw new AppError(
      'invalid',
      `"${path}" does not hold a server id: restore the file or remove it to get a new id`,
    );
  }
  const id = random.uuid();
  await writeFileAtomic(path, `${id}\n`, { directoryMode: 0o700 });
  return id;
}
