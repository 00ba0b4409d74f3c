// SPDX-License-Identifier: MPL-2.0
// Which releases of Serai can be in one cluster, for `machine add` and `machine upgrade`. Pure.

import { compareDottedVersions } from '#base';

/** Returns why a machine can't be upgraded from one release to another. */
export function versionProblems(from: string, to: string): string[] {
  if (compareDottedVersions(to, from) < 0)
    return [`it has Serai ${from}, which is newer than ${to}: use a newer CLI or -package`];
  if (!skipsRelease(from, to)) return [];
  const [major = 0, minor = 0] = from.split('.').map(Number);
  return [`${from} to ${to} skips a release: first upgrade to ${major}.${minor + 1} with -package`];
}

/** Whether `to` is neither the same release as `from` nor the next one. Agents work together only one release apart. */
export function skipsRelease(from: string, to: string): boolean {
  const [major = 0, minor = 0] = from.split('.').map(Number);
  const allowed = [`${major}.${minor}.`, `${major}.${minor + 1}.`, `${major + 1}.0.`];
  return !allowed.some((prefix) => to.startsWith(prefix));
}

/** Returns why a machine with some release can't join members that run these. */
export function joinVersionProblems(version: string, running: Iterable<string>): string[] {
  const distant = [...new Set(running)].filter((other) =>
    compareDottedVersions(other, version) < 0 ? skipsRelease(other, version) : skipsRelease(version, other),
  );
  if (distant.length === 0) return [];
  return [
    `Serai ${version} does not work with ${distant.join(' and ')}, which the cluster runs: pass the cluster's release with -package, or upgrade the cluster first`,
  ];
}

/** Returns a version without its patch number. */
export const releaseOf = (version: string): string => version.split('.', 2).join('.');

/** Whether a server can go back to a version. Once all have announced a later release, the state may have its schema. */
export const canServerGoBack = (version: string, announced: readonly string[]): boolean =>
  announced.length === 0 || announced.some((each) => releaseOf(each) === releaseOf(version));
