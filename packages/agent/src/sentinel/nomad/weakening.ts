// SPDX-License-Identifier: MPL-2.0

import type { SentinelPolicy } from '@serai/api';

/** Describes the restrictions that replacing a Sentinel policy lifts by its level or namespace. */
export function sentinelWeakenings(before: SentinelPolicy | undefined, after: SentinelPolicy): string[] {
  const rank = ({ EnforcementLevel }: SentinelPolicy): number =>
    ['advisory', 'soft-mandatory', 'hard-mandatory'].indexOf(EnforcementLevel);
  if (!before) return [];
  return [
    ...(rank(after) < rank(before)
      ? [`it becomes ${after.EnforcementLevel} instead of ${before.EnforcementLevel}`]
      : []),
    ...(after.Namespace && after.Namespace !== before.Namespace
      ? [`it applies only to namespace ${after.Namespace}`]
      : []),
  ];
}
