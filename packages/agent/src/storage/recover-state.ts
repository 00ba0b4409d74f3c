// SPDX-License-Identifier: MPL-2.0
// Disaster recovery for a stopped server whose etcd has lost its quorum or cannot read its log.

import { existsSync } from 'node:fs';
import { rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { AppError, syncDirectory } from '#base';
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

/** The directory in which the new etcd is built, within the server's. */
const stagingDirectory = 'recovering';
/** The name of the new etcd's directory from when it is verified until it has replaced the old one. */
const recoveredDirectory = `${managedDirectory}.recovered`;

/** Whether a recovery has set the old etcd in a server's directory aside, but not yet put the new one in its place. */
export const isRecoveryInterrupted = (directory: string): boolean =>
  existsSync(join(directory, recoveredDirectory)) && !existsSync(join(directory, managedDirectory));

/** Reads the index of a stopped server's state, even if its etcd can't start. @throws AppError `not-found` */
export async function stateIndex({ dataDir, region }: RecoveryOptions): Promise<number> {
  const directory = join(dataDir, 'server');
  const name = isRecoveryInterrupted(directory) ? recoveredDirectory : managedDirectory;
  const path = join(directory, name, databasePath);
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
    const [current, recovered] = [join(directory, managedDirectory), join(directory, recoveredDirectory)];
    if (isRecoveryInterrupted(directory)) await rename(recovered, current);
    await rm(recovered, { recursive: true, force: true });
    const serverId = await loadServerId(directory, dependencies.random);
    const location = { region: options.region, serverId, directory };
    const managed = makeManagedEtcd(options.etcd, location, {
      ...dependencies,
      certificate: () => undefined,
    });
    // This also applies the committed writes that are only in the log to the database.
    const isLogReadable = await managed.recover();
    // After a crash, etcd's recovery drops the last entries from its log although its database has them. A member that
    // joined later would replay that log, and silently get another state. A new etcd has a log that matches.
    const index = await fromDatabase(options, location, dependencies);
    const kept = `${current}.${isLogReadable ? 'replaced' : 'unreadable'}-${dependencies.clock.nowMs()}`;
    await rename(current, kept);
    await rename(recovered, current);
    await syncDirectory(directory);
    if (!isLogReadable) return { index, kept };
    await rm(kept, { recursive: true });
    return { index };
  } finally {
    lock.release();
  }
}

/** Restores etcd's database into a new etcd in `recoveredDirectory`, and returns its index. The old one is only read. */
async function fromDatabase(
  options: RecoveryOptions,
  location: { readonly region: string; readonly serverId: string; readonly directory: string },
  dependencies: OfflineStateDependencies,
): Promise<number> {
  const staging = join(location.directory, stagingDirectory);
  const database = join(location.directory, managedDirectory, databasePath);
  const prefix = `serai/${location.region}/`;
  let index: number;
  try {
    // This stops an etcd that an interrupted recovery left running there, and the restore replaces its rows.
    const { engine, managed } = await openEngine(
      options.etcd,
      { ...location, directory: staging },
      {
        ...dependencies,
        certificate: () => undefined,
      },
    );
    try {
      await engine.open();
      await engine.restore(etcdDatabaseSnapshot(database, prefix));
      const before = await stateDigest({ open: () => readEtcdDatabaseState(database, prefix) });
      const after = await stateDigest(engine);
      if (after.digest !== before.digest) {
        throw new AppError('internal', 'the recovered state differs from the database: nothing was changed');
      }
      await managed?.markRecovered();
      index = after.index;
    } finally {
      await engine.close();
    }
    await rename(join(staging, managedDirectory), join(location.directory, recoveredDirectory));
    await syncDirectory(location.directory);
    return index;
  } finally {
    await rm(staging, { recursive: true, force: true });
  }
}
