// SPDX-License-Identifier: MPL-2.0
// The node's identity: a public ID and a secret that proves it. Both are stored in the state directory and survive
// restarts.

import { chmod, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { AppError, makeDurableDirectory, type Random, writeFileAtomic } from '#base';

/** A node's public ID, and the secret with which it authenticates. */
export interface NodeIdentity {
  readonly nodeId: string;
  readonly secretId: string;
}

const uuid = /^[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}$/;

/**
 * Loads the node's ID and secret, creating them if necessary.
 * @throws AppError if a file does not contain a valid ID
 */
export async function loadNodeIdentity(stateDir: string, random: Random): Promise<NodeIdentity> {
  await makeDurableDirectory(stateDir, 0o700);
  // An existing directory may be accessible to others.
  if (((await stat(stateDir)).mode & 0o077) !== 0) await chmod(stateDir, 0o700);
  return {
    nodeId: await loadId(join(stateDir, 'client-id'), random),
    secretId: await loadId(join(stateDir, 'secret-id'), random),
  };
}

/** Loads or creates the node's ID, for code that needs it before the client starts. */
export async function nodeIdOf(stateDir: string, random: Random): Promise<string> {
  return (await loadNodeIdentity(stateDir, random)).nodeId;
}

async function loadId(path: string, random: Random): Promise<string> {
  const text = await readFile(path, 'utf8').catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return undefined;
    throw new AppError('internal', `can't read ${path}: ${error.message}`, { cause: error });
  });
  if (text === undefined) {
    const id = random.uuid();
    await writeFileAtomic(path, id);
    return id;
  }
  const id = text.trim().toLowerCase();
  if (!uuid.test(id))
    throw new AppError(
      'invalid',
      `${path} does not contain a valid node ID; remove the file and the node gets a new one (its allocations are then lost)`,
    );
  if (((await stat(path)).mode & 0o077) !== 0) await chmod(path, 0o600);
  return id;
}
