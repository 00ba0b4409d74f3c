// SPDX-License-Identifier: MPL-2.0
// What clients report about the `seed` of a `volume_mount`.

import type { TaskGroup } from '@serai/api';

/** The node attribute of clients that fill a volume from a `seed`. */
export const seedsAttribute = 'serai.volume_seeds';

/** The type of the task event that names the changes of a seed that a volume did not get. */
export const unseededEventType = 'Volume not updated';

/** Why the scheduler rejects a node without `seedsAttribute`. */
export const noSeedsReason =
  "client can't fill a volume with files: upgrade it to Serai 0.5.0, or mount them read-only";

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
