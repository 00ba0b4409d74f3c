// SPDX-License-Identifier: MPL-2.0
// Tells a file that was deleted from a seed from one that the seed only lacks, by where the file came from. Pure.

import type { Job } from '@serai/api';
import { everyCheckout, type SeedOrigins } from '#model';
import type { Contents } from './seed-merge.ts';

/** Where the paths that seeding has written came from. */
interface History {
  readonly Origins: SeedOrigins['Paths'];
  readonly Added: Readonly<Record<string, number>> | null;
  readonly JobCreateIndex: number;
}

type JobVersion = Pick<Job, 'CreateIndex' | 'Version' | 'Release'>;

const addedBy = ({ Added, JobCreateIndex }: History, job: JobVersion): [string, number][] =>
  JobCreateIndex === job.CreateIndex ? Object.entries(Added ?? {}) : [];

/** Returns the paths from the job versions that a rollback undoes. */
export function undonePaths(history: History, job: JobVersion): string[] {
  const restored = job.Release?.RestoredVersion ?? job.Version;
  return addedBy(history, job).flatMap(([path, added]) =>
    added > restored && added < job.Version ? path : [],
  );
}

/** Returns the paths that the checkout of a seed would have, unless it has deleted them. */
export const checkoutPaths = ({ Origins }: History, origins: SeedOrigins | undefined): string[] =>
  Object.entries(Origins ?? {}).flatMap(([path, origin]) =>
    origins && [everyCheckout, origins.Checkout].includes(origin) ? path : [],
  );

interface Delivery {
  readonly own: Contents;
  readonly seed: Contents;
  readonly origins: SeedOrigins | undefined;
  /** The paths that stay although they were deleted. They are the tasks' from now on. */
  readonly abandoned: ReadonlySet<string>;
  readonly job: JobVersion;
}

/** Returns the history of a volume that gets a seed. */
export function nextHistory(
  before: History,
  { own, seed, origins, abandoned, job }: Delivery,
): Omit<History, 'JobCreateIndex'> {
  const lacked = Object.entries(before.Origins ?? {}).filter(
    ([path]) => own.has(path) && !seed.has(path) && !abandoned.has(path),
  );
  const earlier = addedBy(before, job).filter(([path]) => own.has(path));
  const added = [...seed.keys()].filter((path) => !own.has(path)).map((path) => [path, job.Version]);
  return {
    Origins: { ...Object.fromEntries(lacked), ...origins?.Paths },
    Added: Object.fromEntries([...earlier, ...added]),
  };
}
