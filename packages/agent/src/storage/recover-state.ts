// SPDX-License-Identifier: MPL-2.0
// Disaster recovery for a stopped server whose etcd has lost its quorum or cannot read its log.

import { existsSync } from 'node:fs';
import { rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { AppError, makeDurableDirectory, syncDirectory } from '#base';
import {
  DirectoryLock,
  type EtcdProgram,
  etcdDatabaseSnapshot,
  makeManagedEtcd,
  managedDirectory,
  nodeDisk,
  openEngine,
  readEtcdDatabaseState,
  readStoredLineage,
  recordEtcd,
} from '#engine';
import { loadServerId } from './data-directory.ts';
import { type OfflineStateDependencies, type StateMigrationOptions, stateDigest } from './migrate-state.ts';

/** The result of recovering a server's state. */
interface StateRecovery {
  readonly index: number;
  /** The path of the old etcd directory. */
  readonly kept: string;
  /** If false, writes that were only in the old etcd's log are missing. */
  readonly isLogReadable: boolean;
}

type RecoveryOptions = Omit<StateMigrationOptions, 'to'>;

/** The path of etcd's database within its directory. */
const databasePath = join('data', 'member', 'snap', 'db');

/** The directory in which the new etcd is built, within the server's. */
const stagingDirectory = 'recovering';
/** The name of the new etcd's directory from when it is verified until it has replaced the old one. */
const recoveredDirectory = `${managedDirectory}.recovered`;

/** Whether a recovery has set the old etcd in a server's directory aside, but not yet put the new one in its place. */
const isRecoveryInterrupted = (directory: string): boolean =>
  existsSync(join(directory, recoveredDirectory)) && !existsSync(join(directory, managedDirectory));

/** @throws AppError `invalid` if the server in this directory must not start, because its recovery is incomplete */
export function refuseInterruptedRecovery(directory: string): void {
  if (!isRecoveryInterrupted(directory)) return;
  throw new AppError('invalid', 'a recovery was interrupted: run "serai server recover-state -alone" again');
}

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
    const current = join(directory, managedDirectory);
    const recovered = join(directory, recoveredDirectory);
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
    const index = await fromDatabase(
      { ...options, program: managed.versions.program },
      location,
      dependencies,
    );
    // An unreadable log may hold writes that were not copied, so a later recovery does not overwrite it.
    const kept = isLogReadable
      ? `${current}.replaced`
      : `${current}.unreadable-${dependencies.clock.nowMs()}`;
    await rm(kept, { recursive: true, force: true });
    await rename(current, kept);
    await rename(recovered, current);
    await syncDirectory(directory);
    return { index, kept, isLogReadable };
  } finally {
    lock.release();
  }
}

/** Restores etcd's database into a new etcd in `recoveredDirectory`, and returns its index. The old one is only read. */
async function fromDatabase(
  options: RecoveryOptions & { readonly program: EtcdProgram },
  location: { readonly region: string; readonly serverId: string; readonly directory: string },
  dependencies: OfflineStateDependencies,
): Promise<number> {
  const staging = join(location.directory, stagingDirectory);
  const database = join(location.directory, managedDirectory, databasePath);
  const prefix = `serai/${location.region}/`;
  let index: number;
  try {
    await makeDurableDirectory(staging, 0o700);
    // The server's etcd could not open data that a newer one has written.
    await recordEtcd(
      { binary: options.etcd.binary, directory: join(staging, managedDirectory) },
      options.program,
    );
    // A new token gives a new cluster ID, so that etcd rejects the messages of its former peers.
    const first = { kind: 'alone', token: dependencies.random.uuid() } as const;
    // This stops an etcd that an interrupted recovery left running there, and the restore replaces its rows.
    const { engine, managed } = await openEngine(
      { ...options.etcd, first },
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
      await managed?.markRecovered(await readStoredLineage(database));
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
