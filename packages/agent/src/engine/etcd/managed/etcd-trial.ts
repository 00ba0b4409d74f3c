// SPDX-License-Identifier: MPL-2.0
// Starts an etcd binary on an empty directory before a server depends on it.

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { AppError, type Clock, nullLogger } from '#base';
import { EtcdClient } from '../client/etcd-client.ts';
import { etcdArguments, lonePeerUrl, managedFiles } from './etcd-arguments.ts';
import { EtcdLog } from './etcd-log.ts';
import { EtcdMembers } from './etcd-members.ts';
import { EtcdProcess } from './etcd-process.ts';
import { type EtcdPlaces, etcdInstallAdvice, installedEtcds, recordEtcd } from './etcd-programs.ts';
import { type EtcdProgram, etcdForNewCluster } from './etcd-version.ts';

/** Timeout in milliseconds for an empty etcd to respond. After it, the binary counts as unusable. */
const trialTimeoutMs = 20_000;

/** Resolves once a temporary etcd has responded and ended. @throws AppError `invalid` with etcd's reason */
export async function proveEtcdStarts({ path, version }: EtcdProgram, clock: Clock): Promise<void> {
  const directory = await mkdtemp(join(tmpdir(), 'serai-etcd-'));
  const quiet = { clock, log: nullLogger };
  const etcd = new EtcdProcess({ directory, outlivesAgent: false }, quiet);
  const output = new EtcdLog(join(directory, managedFiles.log), quiet);
  const client = new EtcdClient({ endpoints: [`unix:${join(directory, managedFiles.clientSocket)}`] }, quiet);
  const member = { name: 'trial', peerUrl: lonePeerUrl };
  const alone = { ...member, listenUrl: lonePeerUrl, members: [member], joins: false, token: member.name };
  const endMs = clock.monotonicMs() + trialTimeoutMs;
  try {
    await etcd.start(path, etcdArguments({ ...alone, peerName: '', quotaBytes: 2 ** 26, version }));
    while (etcd.alive && clock.monotonicMs() < endMs) {
      const status = await new EtcdMembers(client, clock).status({ timeoutMs: 500 }).catch(() => undefined);
      if (status) return;
    }
    await output.readAll();
    const reason = output.reason === '' ? 'it exited or did not respond' : output.reason;
    throw new AppError(
      'invalid',
      `etcd ${version} ("${path}") does not start: ${reason}. ${etcdInstallAdvice}`,
    );
  } finally {
    client.close();
    await etcd.stop();
    await rm(directory, { recursive: true, force: true });
  }
}

/**
 * Chooses the etcd into which a single server migrates its state for a second one, proves that it starts, and records it.
 * @param joining the versions that the second server has; none if it is of a release that has only its host's
 * @throws AppError `invalid` with the reason why the migration can't succeed
 */
export async function prepareEtcd(
  places: EtcdPlaces,
  joining: readonly string[],
  clock: Clock,
): Promise<void> {
  const chosen = etcdForMigration(places, joining);
  await proveEtcdStarts(chosen, clock);
  await recordEtcd(places, chosen);
}

/** Returns the etcd that `prepareEtcd` tries. @throws AppError `invalid` if none suits the joining server */
export function etcdForMigration(
  places: Omit<EtcdPlaces, 'directory'>,
  joining: readonly string[],
): EtcdProgram {
  const programs = installedEtcds(places);
  const chosen =
    joining.length > 0 ? etcdForNewCluster(programs, joining) : programs.find(({ isBundled }) => !isBundled);
  if (!chosen) {
    const own = programs.map(({ version }) => version).join(' or ');
    throw new AppError(
      'invalid',
      `it has etcd ${own}, and the joining server needs the same minor version or the next. ${etcdInstallAdvice}`,
    );
  }
  return chosen;
}
