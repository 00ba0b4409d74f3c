// SPDX-License-Identifier: MPL-2.0
// Disaster recovery for a stopped server whose etcd has lost its quorum or cannot read its log.

import { existsSync } from 'node:fs';
import { rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { AppError } from '#base';
import {
  DirectoryLock,
  etcdDatabaseSnapshot,
  makeManagedEtcd,
  managedDirectory,
  nodeDisk,
  openEngine,
  readEtcdDatabaseState,
} from '#engine';
import { loadServerId } from './data-directory.ts';
import { type OfflineStateDependencies, type StateMigrationOptions, stateDigest } from './migrate-state.ts';

/** The result of recovering a server's state. */
interface StateRecovery {
  readonly index: number;
  /** The path of the old etcd directory, if it was unreadable and had to be set aside. */
  readonly kept?: string;
}

type RecoveryOptions = Omit<StateMigrationOptions, 'to'>;

/** The path of etcd's database within its directory. */
const databasePath = join('data', 'member', 'snap', 'db');

/** Reads the index of a stopped server's state, even if its etcd can't start. @throws AppError `not-found` */
export async function stateIndex({ dataDir, region }: RecoveryOptions): Promise<number> {
  const path = join(dataDir, 'server', managedDirectory, databasePath);
  if (!existsSync(path)) throw new AppError('not-found', `there is no etcd state in "${dataDir}"`);
  return (await readEtcdDatabaseState(path, `serai/${region}/`)).index;
}

/**
 * Makes a stopped server the only etcd member of its region, after a majority was permanently lost or none can start.
 * The other servers must not return with their old state. `confirm` is called once the server is known to be stopped,
 * and throws to cancel.
 */
export async function recoverState(
  options: RecoveryOptions,
  dependencies: OfflineStateDependencies,
  confirm?: () => Promise<void>,
): Promise<StateRecovery> {
  const directory = join(options.dataDir, 'server');
  const lock = await DirectoryLock.acquire(nodeDisk, options.dataDir);
  try {
    await confirm?.();
    const serverId = await loadServerId(directory, dependencies.random);
    const location = { region: options.region, serverId, directory };
    const managed = makeManagedEtcd(options.etcd, location, {
      ...dependencies,
      certificate: () => undefined,
    });
    const isLogReadable = await managed.recover();
    // After a crash, etcd's recovery drops the last entries from its log although its database has them. A member that
    // joined later would replay that log, and silently get another state. A new etcd has a log that matches.
    const { index, kept } = await fromDatabase(options, location, dependencies);
    if (!isLogReadable) return { index, kept };
    await rm(kept, { recursive: true });
    return { index };
  } finally {
    lock.release();
  }
}

/** Restores etcd's database into a new etcd. The old directory is set aside, and put back on failure. */
async function fromDatabase(
  options: RecoveryOptions,
  location: { readonly region: string; readonly serverId: string; readonly directory: string },
  dependencies: OfflineStateDependencies,
): Promise<Required<StateRecovery>> {
  const now = join(location.directory, managedDirectory);
  const stamp = dependencies.clock.nowMs();
  const kept = `${now}.unreadable-${stamp}`;
  const [database, prefix] = [join(kept, databasePath), `serai/${location.region}/`];
  await rename(now, kept);
  try {
    const { engine, managed } = await openEngine(options.etcd, location, {
      ...dependencies,
      certificate: () => undefined,
    });
    try {
      await engine.open();
      await engine.restore(etcdDatabaseSnapshot(database, prefix));
      const before = await stateDigest({ open: () => readEtcdDatabaseState(database, prefix) });
      const after = await stateDigest(engine);
      if (after.digest !== before.digest) {
        throw new AppError('internal', 'the recovered state differs from the database: nothing was changed');
      }
      await managed?.markRecovered();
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
