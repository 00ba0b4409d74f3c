// SPDX-License-Identifier: MPL-2.0
// Refuses a release of some services whose routes would not work together with those of the services that it keeps. Pure.

import type { Job } from '@serai/api';
import { AppError } from '#base';
import { routedGroups, undefinedMiddlewares } from '#ingress';
import { findTaskGroup, isStoppedGroup } from '#model';

/** The jobs of a release that keeps some groups. */
interface NarrowedJobs {
  readonly previous: Job;
  /** The job of all services that the files and profiles select. */
  readonly whole: Job;
  /** The job with the released and the kept groups. */
  readonly next: Job;
  readonly kept: readonly string[];
  /** Whether the project has recorded its files, which it does once all services have their priorities. */
  readonly hasFiles: boolean;
}

/** Throws if a partial release would leave a route without its middleware, or outrank an unreleased one that has no priority. */
export function checkKeptRoutes(jobs: NarrowedJobs): void {
  const undefinedAnyway = [jobs.previous, jobs.whole].map(undefinedMiddlewares);
  for (const [name, group] of undefinedMiddlewares(jobs.next))
    if (!undefinedAnyway.some((each) => each.has(name)))
      throw new AppError(
        'conflict',
        `${group}: its route would be closed, because no released service would define its middleware ${name}. Release ${group} together with the service that defines it, or run a plain "compose up"`,
      );

  const unranked = unrankedKeptGroups(jobs).join(', ');
  if (unranked !== '')
    throw new AppError(
      'conflict',
      `${unranked}: was released without its routes' priorities, so other services would get its requests. Select it too`,
    );
}

/**
 * Returns the groups that a partial release keeps, and whose routes lack the priority (rank) that the files give them. `whole`
 * is the job of a full release. `hasFiles` means that the project has recorded its files, and so all its priorities.
 */
function unrankedKeptGroups({ previous, whole, next, kept, hasFiles }: NarrowedJobs): string[] {
  const before = routedGroups(previous);
  const inFiles = routedGroups(whole);
  const after = routedGroups(next);
  // A released group whose routes stay as they are takes no further requests.
  const takesOver = [...after].some(
    ([name, { isRanked, claims }]) => isRanked && !kept.includes(name) && claims !== before.get(name)?.claims,
  );
  if (!takesOver) return [];
  // The group of a profile that isn't selected is not converted. It may lack its priority if all groups do.
  const lacksAll = !before.values().some(({ isRanked }) => isRanked);
  return kept.filter(
    (name) =>
      after.get(name)?.isRanked === false &&
      (!hasFiles || after.get(name)?.hasPath) &&
      !isStoppedGroup(findTaskGroup(next, name)) &&
      (inFiles.get(name)?.isRanked ?? lacksAll),
  );
}
