// SPDX-License-Identifier: MPL-2.0
// What clients report about the `seed` of a `volume_mount`.

import type { TaskGroup } from '@serai/api';

/** The type of the task event that names the changes of a seed that a volume did not get. */
export const unseededEventType = 'Volume not updated';

/** The key in the details of a "Volume not updated" event that names the files that were withheld, and their mount. */
export const withheldDetail = 'withheld';

/** What a seeded volume holds: `files` that follow their seed, or `data` that is seeded once. */
export type SeedMode = 'files' | 'data';

/** Whether a value is a `seed_mode`. */
export const isSeedMode = (value: unknown): value is SeedMode => value === 'files' || value === 'data';

/** The key of a Compose bind mount that declares its `SeedMode`. */
export const mountModeKey = 'x-serai-mount';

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
