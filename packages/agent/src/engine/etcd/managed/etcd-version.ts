// SPDX-License-Identifier: MPL-2.0
// Decides which etcd version a server runs, and the order of an upgrade. Pure.

import { compareDottedVersions } from '#base';

/** An etcd binary of this machine. */
export interface EtcdProgram {
  readonly path: string;
  /** `major.minor.patch` */
  readonly version: string;
  /** Whether it came with Serai's package. */
  readonly isBundled: boolean;
}

/** The oldest version that has the flags and the learners that a managed etcd needs. */
export const oldestEtcdVersion = '3.4';

/** Returns `major.minor`. */
export const minorOf = (version: string): string => version.split('.').slice(0, 2).join('.');

const compareMinors = (a: string, b: string): number => compareDottedVersions(minorOf(a), minorOf(b));
const bundledFirst = (a: EtcdProgram, b: EtcdProgram): number => Number(b.isBundled) - Number(a.isBundled);

/** Returns the minor versions that a cluster's members may run. etcd rejects an older member, and a newer one crashes the others. */
export function memberMinors(cluster: string): string[] {
  const [major, minor] = minorOf(cluster).split('.').map(Number);
  return [`${major}.${minor}`, `${major}.${Number(minor) + 1}`];
}

/** Whether a member may start a version, which must be at most one minor version ahead of its cluster. */
export const isNextVersion = (cluster: string, version: string): boolean =>
  memberMinors(cluster).includes(minorOf(version));

/** Whether a server with these etcd versions can join a cluster. */
export const canJoin = (versions: readonly string[], cluster: string): boolean =>
  versions.some((version) => isNextVersion(cluster, version));

/** Chooses the program that is closest to the version of the cluster that a server joins. */
export function etcdForJoining(programs: readonly EtcdProgram[], cluster: string): EtcdProgram | undefined {
  return programs
    .filter(({ version }) => canJoin([version], cluster))
    .toSorted((a, b) => compareMinors(a.version, b.version) || bundledFirst(a, b))[0];
}

/**
 * Chooses the program of a new cluster: the newest bundled one, or else the host's.
 * @param joining the versions of a server that must be able to join it
 */
export function etcdForNewCluster(
  programs: readonly EtcdProgram[],
  joining?: readonly string[],
): EtcdProgram | undefined {
  return programs
    .filter(({ version }) => joining === undefined || canJoin(joining, version))
    .toSorted((a, b) => bundledFirst(a, b) || compareDottedVersions(b.version, a.version))[0];
}

/** The etcd that one server runs, and those that it could run. */
export interface EtcdOfServer {
  readonly name: string;
  readonly version: string;
  readonly isBundled: boolean;
  /** The versions in its package; none if its configuration names a binary. */
  readonly bundled: readonly string[];
}

/** The restart of one server's etcd with another version. */
export interface EtcdUpgradeStep {
  readonly name: string;
  readonly from: string;
  readonly to: string;
}

/**
 * Plans the upgrade to the newest version that all servers' packages have. etcd moves one minor version at a time. Every
 * member first runs the bundled patch of its minor version, because before 3.5.26, removed members can return in 3.6.
 * Servers take their turns in the given order.
 */
export function planEtcdUpgrade(servers: readonly EtcdOfServer[]): EtcdUpgradeStep[] {
  const minors = (servers[0]?.bundled ?? [])
    .map(minorOf)
    .filter((minor) => servers.every(({ bundled }) => bundled.some((each) => minorOf(each) === minor)))
    .toSorted(compareDottedVersions);
  const steps: EtcdUpgradeStep[] = [];
  for (const minor of minors)
    for (const { name, version, isBundled, bundled } of servers) {
      const from = steps.findLast((step) => step.name === name)?.to ?? version;
      const to = bundled.find((each) => minorOf(each) === minor) ?? '';
      if (compareMinors(from, to) > 0 || (from === to && isBundled)) continue;
      steps.push({ name, from, to });
    }
  return steps;
}
