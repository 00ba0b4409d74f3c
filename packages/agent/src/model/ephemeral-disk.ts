// SPDX-License-Identifier: MPL-2.0
// Which ephemeral disks outlive their tasks. Pure.

import type { TaskGroup } from '@serai/api';

/** Whether a group's allocations pass their ephemeral disk on to their replacements. */
export const keepsDisk = (group: TaskGroup | undefined): boolean =>
  Boolean(group?.EphemeralDisk?.Sticky || group?.EphemeralDisk?.Migrate);
