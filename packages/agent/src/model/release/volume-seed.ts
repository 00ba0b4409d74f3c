// SPDX-License-Identifier: MPL-2.0
// What clients report about the `seed` of a `volume_mount`.

import { type Allocation, type Job, map, type Static, str, struct, type TaskGroup } from '@serai/api';
import { groupRelease } from './release.ts';

/** The type of the task event that names the changes of a seed that a volume did not get. */
export const unseededEventType = 'Volume not updated';

/** What a seeded volume holds: `files` that follow their seed, or `data` that is seeded once. */
export type SeedMode = 'files' | 'data';

/** Whether a value is a `seed_mode`. */
export const isSeedMode = (value: unknown): value is SeedMode => value === 'files' || value === 'data';

/** The key of a Compose bind mount that declares its `SeedMode`. */
export const mountModeKey = 'x-serai-mount';

/** Says which checkouts have the paths of a Compose service's seed. One that lacks such a path has deleted it. */
export const SeedOrigins = struct('SeedOrigins', {
  /** The checkout that has uploaded the seed. */
  Checkout: str,
  /** That checkout for each path, or `everyCheckout`. The paths that Git ignores are left out. */
  Paths: map(str),
});
export type SeedOrigins = Static<typeof SeedOrigins>;

/** The origin of a path that Git tracks. */
export const everyCheckout = 'tracked';

/** Whether a checkout is a Git source's, which has only the tracked files, and not a person's. */
export const isGitSource = (checkout: string | undefined): boolean => checkout === everyCheckout;

/** Returns the part of an upload's tag that says which checkouts have all of its files. */
export const originTag = (origin: string): string => `-${origin.slice(0, 8)}`;

/** Returns the path of the file with a seed's `SeedOrigins`. */
export const seedOriginsPath = (seed: string): string => `${seed}.serai-origins`;

/** Returns what identifies the seeds of a group's volumes, or '' if it has none. */
export const seedSourcesOf = (group: TaskGroup | undefined): string =>
  (group?.Tasks ?? [])
    .flatMap(({ Artifacts, VolumeMounts }) =>
      (Artifacts ?? []).filter(({ RelativeDest }) =>
        VolumeMounts?.some(({ Seed }) => Seed?.startsWith(RelativeDest)),
      ),
    )
    .map(({ GetterSource }) => GetterSource)
    .join();

/** Whether an allocation is starting for a release with new seeds. Any other start must not fail on a conflict with them. */
export const isReleasingSeeds = (alloc: Allocation, job: Job): boolean =>
  groupRelease(job, alloc.TaskGroup)?.HasNewSeeds === true &&
  alloc.DeploymentID !== '' &&
  alloc.DeploymentStatus?.Healthy !== true;
