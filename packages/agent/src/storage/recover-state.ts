// SPDX-License-Identifier: MPL-2.0
// Brings the state of a stopped server back when its etcd can't go on: the others are lost, or its log can't be read.

import { existsSync } from 'node:fs';
import { rename } from 'node:fs/promises';
import { join } from 'node:path';
import { AppError } from '#base';
import {
  DirectoryLock,
  makeManagedEtcd,
  managedDirectory,
  nodeDisk,
  openEngine,
  storedSnapshot,
  storedState,
} from '#engine';
import { loadServerId } from './data-directory.ts';
import { type MigrationOptions, type StateDependencies, summary } from './migrate-state.ts';

export interface Recovery {
  readonly index: number;
  /** Where what etcd can't read lies now. undefined: it could read all it had. */
  readonly kept?: string;
}

type RecoveryOptions = Omit<MigrationOptions, 'to'>;

/** Where etcd keeps its keys, below its directory. */
const databasePath = join('data', 'member', 'snap', 'db');

/** Reads the index of a stopped server's state, even if its etcd can't start. @throws AppError `not-found` */
export async function stateIndex({ dataDir, region }: RecoveryOptions): Promise<number> {
  const path = join(dataDir, 'server', managedDirectory, databasePath);
  if (!existsSync(path)) throw new AppError('not-found', `there is no state of etcd below "${dataDir}"`);
  return (await storedState(path, `serai/${region}/`)).index;
}

/**
 * Makes the etcd of a stopped server the only one of its region, when more than half of the servers are lost for good, or none of
 * them can start. The others must not come back with the state they have.
 */
export async function recoverState(
  options: RecoveryOptions,
  dependencies: StateDependencies,
): Promise<Recovery> {
  const directory = join(options.dataDir, 'server');
  const lock = await DirectoryLock.acquire(nodeDisk, options.dataDir);
  try {
    const serverId = await loadServerId(directory, dependencies.random);
    const place = { region: options.region, serverId, directory };
    const managed = makeManagedEtcd(options.etcd, place, { ...dependencies, certificate: () => undefined });
    if (await managed.recover()) return { index: await stateIndex(options) };
    return await fromDatabase(options, place, dependencies);
  } finally {
    lock.release();
  }
}

/** Into a new etcd. The old one is kept, and back in its place when this fails. */
async function fromDatabase(
  options: RecoveryOptions,
  place: { readonly region: string; readonly serverId: string; readonly directory: string },
  dependencies: StateDependencies,
): Promise<Recovery> {
  const now = join(place.directory, managedDirectory);
  const stamp = dependencies.clock.nowMs();
  const kept = `${now}.unreadable-${stamp}`;
  const [database, prefix] = [join(kept, databasePath), `serai/${place.region}/`];
  await rename(now, kept);
  try {
    const { engine } = await openEngine(options.etcd, place, {
      ...dependencies,
      certificate: () => undefined,
    });
    try {
      await engine.open();
      await engine.restore(storedSnapshot(database, prefix));
      const before = await summary({ open: () => storedState(database, prefix) });
      const after = await summary(engine);
      if (after.digest !== before.digest) {
        throw new AppError('internal', 'what was written is not what was read: all is as it was');
      }
      return { index: after.index, kept };
    } finally {
      await engine.close();
    }
  } catch (error) {
    if (existsSync(now)) await rename(now, `${now}.failed-${stamp}`);
    await rename(kept, now);
    throw error;
  }
}
