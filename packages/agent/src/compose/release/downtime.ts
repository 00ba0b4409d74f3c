// SPDX-License-Identifier: MPL-2.0
// Predicts which services a release interrupts. Pure.

import type { TaskGroup } from '@serai/api';
import { handsOver, updateSurge } from '#model';

/** Whether a service's only instance stops before its replacement starts. */
export function isDownWhileReplaced(before: TaskGroup, next: TaskGroup): boolean {
  if (before.Count !== 1) return false;

  // Only the running group has the volumes of its image.
  const group = { ...next, Volumes: before.Volumes };
  return updateSurge(group) === 0 && !handsOver(group);
}
