// SPDX-License-Identifier: MPL-2.0
// The etcd binaries of this machine, and the record of the one that its server uses. A server keeps that one until its
// operator upgrades it, since etcd can't open data that a newer version has written.

import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { AppError, compareDottedVersions, installPaths, writeFileAtomic } from '#base';
import { managedFiles } from './etcd-arguments.ts';
import {
  type EtcdProgram,
  etcdForJoining,
  etcdForNewCluster,
  memberMinors,
  minorOf,
  oldestEtcdVersion,
} from './etcd-version.ts';

/** Where a server finds etcd, and where its member lives. */
export interface EtcdPlaces {
  /** `server.state.etcd_binary`. Any value but the default excludes the bundled versions. */
  readonly binary: string;
  /** The member's private directory. */
  readonly directory: string;
  /** Holds `<major.minor>/etcd`. Default: that of this installation. */
  readonly bundleDirectory?: string | undefined;
}

/** The default of `server.state.etcd_binary`. */
const hostBinary = 'etcd';
/** The record's text for the host's binary. Otherwise it holds a bundled `major.minor`. */
const hostRecord = 'host';

/** How to get a usable etcd. */
export const etcdInstallAdvice =
  "Install Serai's Debian or RPM package or its archive, which contain etcd, or set server.state.etcd_binary";

/** Explains that none of a machine's etcd versions can join a cluster. */
export const etcdMismatch = (versions: readonly string[], cluster: string): string =>
  `the servers run etcd ${cluster}, and this machine has ${versions.join(' and ')}, but only ${memberMinors(cluster).join(' or ')} can join them. ${etcdInstallAdvice}`;

/** @throws AppError `invalid` if the binary cannot be run or is too old */
function inspect(path: string, isBundled: boolean): EtcdProgram {
  const { stdout, error } = spawnSync(path, ['--version'], { encoding: 'utf8', timeout: 10_000 });
  const version = /etcd Version: (\d+\.\d+(?:\.\d+)?)/.exec(stdout ?? '')?.[1];
  if (version !== undefined && compareDottedVersions(version, oldestEtcdVersion) >= 0)
    return { path, version, isBundled };
  const cause =
    version === undefined
      ? (error?.message ?? 'it prints no version')
      : `it is version ${version}, and Serai needs ${oldestEtcdVersion} or later`;
  throw new AppError('invalid', `can't use "${path}" as etcd: ${cause}. ${etcdInstallAdvice}`);
}

/** Returns the bundled programs that a server may use. */
export function bundledEtcds({ binary, bundleDirectory }: Omit<EtcdPlaces, 'directory'>): EtcdProgram[] {
  const directory = bundleDirectory ?? join(installPaths.root, 'etcd');
  if (binary !== hostBinary || !existsSync(directory)) return [];
  return readdirSync(directory)
    .filter((name) => /^\d+\.\d+$/.test(name))
    .map((minor) => inspect(join(directory, minor, 'etcd'), true));
}

/** Returns all programs that a server may use. @throws AppError `invalid` with the reason if there is none */
export function installedEtcds(places: Omit<EtcdPlaces, 'directory'>): EtcdProgram[] {
  const bundled = bundledEtcds(places);
  try {
    return [...bundled, inspect(places.binary, false)];
  } catch (error) {
    if (bundled.length === 0) throw error;
    return bundled;
  }
}

/** The record lies beside the member's directory, so that it can precede a migration, which creates that. */
const recordPath = ({ directory }: EtcdPlaces): string => `${directory}.version`;

/** Records the program that the server uses from its next start on. */
export async function recordEtcd(places: EtcdPlaces, { version, isBundled }: EtcdProgram): Promise<void> {
  await writeFileAtomic(recordPath(places), `${isBundled ? minorOf(version) : hostRecord}\n`);
}

function recordedEtcd(places: EtcdPlaces): EtcdProgram | undefined {
  if (!existsSync(recordPath(places))) return undefined;
  const record = readFileSync(recordPath(places), 'utf8').trim();
  if (record === hostRecord || places.binary !== hostBinary) return inspect(places.binary, false);
  const found = installedEtcds(places).find(({ version }) => minorOf(version) === record);
  if (found) return found;
  throw new AppError(
    'invalid',
    `this server uses etcd ${record}, which this installation does not have. ${etcdInstallAdvice}`,
  );
}

/**
 * Returns the program that the server starts, and records it.
 * @param cluster the version of the cluster that a new member joins, if that is known
 */
export async function chooseEtcd(places: EtcdPlaces, cluster?: string): Promise<EtcdProgram> {
  // Data without a record is from a release that had only the host's etcd.
  if (existsSync(join(places.directory, managedFiles.data)))
    return recordedEtcd(places) ?? inspect(places.binary, false);
  const chosen =
    cluster === undefined
      ? (recordedEtcd(places) ?? etcdForNewCluster(installedEtcds(places)))
      : etcdForJoining(installedEtcds(places), cluster);
  if (!chosen) {
    const versions = installedEtcds(places).map(({ version }) => version);
    throw new AppError('invalid', etcdMismatch(versions, cluster ?? ''));
  }
  await recordEtcd(places, chosen);
  return chosen;
}
