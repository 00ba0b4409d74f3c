// SPDX-License-Identifier: MPL-2.0
// Deletes what makes a data directory an agent's, for "serai reset". Only known entries go, and never a host volume.

import { existsSync, realpathSync } from 'node:fs';
import { cp, readdir, readFile, rename, rmdir } from 'node:fs/promises';
import { join } from 'node:path';
import { evidenceDirectory } from '#audit';
import { type Clock, type Logger, parseMountInfo, SafeDir } from '#base';
import { addressFileName } from '#config';
import { DirectoryLock, nodeDisk } from '#engine';
import { readDynamicVolumes } from '#volumes';
import { auditDirectory } from './audit-trail.ts';
import { deleteMachineSecret } from './servers/machine-token-file.ts';
import { stopOrphanedTasks, supervisorOf } from './task-drivers.ts';

/** The directories whose contents are deleted. */
const stateDirectories = ['alloc', 'catalog', 'resolvers', 'git-sources', 'client', 'server'];
const stateFiles = [
  addressFileName,
  'operator-token',
  'operator-token.rejected',
  'operator-token.request',
  'operator-token.sha256',
  'join-token',
  'leave',
  'restoring',
  'running.json',
  'protections.json',
  'serai.pid',
  'starter.pid',
];

/** The data directory to reset, and the services for stopping its tasks. */
interface ResetContext {
  readonly dataDir: string;
  /** The paths of the host volumes in the agent's configuration. */
  readonly staticVolumes: readonly string[];
  readonly clock: Clock;
  readonly log: Logger;
}

/**
 * Stops the tasks that an agent has left, and deletes its identity and state.
 * @throws AppError `conflict` if an agent is running there
 */
export async function resetDataDirectory(context: ResetContext): Promise<void> {
  const { dataDir } = context;
  const lock = await DirectoryLock.acquire(nodeDisk, dataDir);
  try {
    const record = join(dataDir, 'client', 'host-volumes.json');
    const volumes = (await readDynamicVolumes(record)).map(({ made }) => made.path);
    const kept = [record, ...context.staticVolumes, ...volumes].map(realPath);
    await stopOrphanedTasks(context, { isFinal: true });
    await keepEvidence(context);
    await deleteMachineSecret(dataDir);
    for (const name of stateDirectories) await deleteDirectory(realPath(join(dataDir, name)), kept, context);
    for (const name of stateFiles) await new SafeDir(dataDir).remove(name, { recursive: true });
  } finally {
    lock.release();
  }
}

/** Moves a server's copy of the cluster's audit log beside the agent's own, where the next cluster doesn't adopt it. */
async function keepEvidence({ dataDir, clock }: ResetContext): Promise<void> {
  const evidence = join(dataDir, 'server', evidenceDirectory);
  if (!existsSync(evidence)) return;
  const kept = join(auditDirectory(dataDir), `cluster-${Math.floor(clock.nowMs())}`);
  // Either directory may be a mount point.
  await rename(evidence, kept).catch(() => cp(evidence, kept, { recursive: true }));
}

function realPath(path: string): string {
  try {
    return realpathSync(path);
  } catch {
    return path;
  }
}

const isWithin = (path: string, directory: string): boolean => `${path}/`.startsWith(`${directory}/`);

/** Deletes a directory, except for its entries that are or contain a kept path. */
async function deleteDirectory(
  directory: string,
  kept: readonly string[],
  context: ResetContext,
): Promise<void> {
  const names = await readdir(directory).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return [];
    throw error;
  });
  const mounts = parseMountInfo(await readFile('/proc/self/mountinfo', 'utf8').catch(() => ''));
  for (const name of names) {
    const path = join(directory, name);
    if (kept.some((each) => isWithin(each, path))) continue;
    // A task's volumes may still be mounted in its directory. If a mount remains, the removal fails instead of entering it.
    for (const { mountPoint } of mounts.filter((each) => isWithin(each.mountPoint, path)).reverse())
      await supervisorOf(context)
        .changeMount({ path: mountPoint })
        .catch(() => {});
    await new SafeDir(directory).remove(name, { recursive: true });
  }
  // It stays if it has kept entries, or is a mount point.
  await rmdir(directory).catch(() => {});
}
