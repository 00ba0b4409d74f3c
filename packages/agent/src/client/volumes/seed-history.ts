// SPDX-License-Identifier: MPL-2.0
// Decides which missing files an upload has deleted. A seed is the upload of a mounted directory that fills a volume, and a
// checkout is the copy of the project that it comes from. Pure.
//
// Example: a seed lacks `a.conf`, which Git tracked, and `b.conf`, an untracked file of another checkout. Only `a.conf`
// may be deleted from the volume, since this checkout never had `b.conf`.

import type { Job } from '@serai/api';
import { everyCheckout, type SeedOrigins } from '#model';
import type { Contents } from './seed-merge.ts';

/** Where the paths that seeding has written came from. */
interface History {
  /** For each path, the checkout that has it, or `everyCheckout`. */
  readonly Origins: SeedOrigins['Paths'];
  /** For each path, the job version that added it. */
  readonly Added: Readonly<Record<string, number>> | null;
  readonly JobCreateIndex: number;
}

type JobVersion = Pick<Job, 'CreateIndex' | 'Version' | 'Release'>;

/** Returns each path with the job version that added it. The versions of a purged job with the same ID don't count. */
const addedVersions = ({ Added, JobCreateIndex }: History, job: JobVersion): [string, number][] =>
  JobCreateIndex === job.CreateIndex ? Object.entries(Added ?? {}) : [];

/** Returns the paths that were added after the version that a rollback restores, or none if the job is no rollback. */
export function undonePaths(history: History, job: JobVersion): string[] {
  const restored = job.Release?.RestoredVersion ?? job.Version;
  return addedVersions(history, job).flatMap(([path, added]) =>
    added > restored && added < job.Version ? path : [],
  );
}

/** Returns the paths that the checkout of a seed would have, unless it has deleted them. */
export const checkoutPaths = ({ Origins }: History, origins: SeedOrigins | undefined): string[] =>
  Object.entries(Origins ?? {}).flatMap(([path, origin]) =>
    origins && [everyCheckout, origins.Checkout].includes(origin) ? path : [],
  );

interface Seeding {
  /** The files that earlier seeds have written to the volume. */
  readonly own: Contents;
  readonly seed: Contents;
  readonly origins: SeedOrigins | undefined;
  /** The paths that stay although they were deleted. They are the tasks' from now on. */
  readonly abandoned: ReadonlySet<string>;
  readonly job: JobVersion;
}

/** Returns the checkout and job version that each file of a volume came from, after an upload (`seed`) is applied to it. */
export function nextHistory(
  before: History,
  { own: seeded, seed, origins, abandoned, job }: Seeding,
): Omit<History, 'JobCreateIndex'> {
  const keptOrigins = Object.entries(before.Origins ?? {}).filter(
    ([path]) => seeded.has(path) && !seed.has(path) && !abandoned.has(path),
  );
  const addedEarlier = addedVersions(before, job).filter(([path]) => seeded.has(path));
  const addedNow = [...seed.keys()].filter((path) => !seeded.has(path)).map((path) => [path, job.Version]);
  return {
    Origins: { ...Object.fromEntries(keptOrigins), ...origins?.Paths },
    Added: Object.fromEntries([...addedEarlier, ...addedNow]),
  };
}
