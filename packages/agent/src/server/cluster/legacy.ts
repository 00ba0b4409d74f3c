// SPDX-License-Identifier: MPL-2.0

import { type NodeCondition, nodeConditions, type ReplyOf, type Status_RaftStats } from '@serai/api';

/** Returns a server's conditions. Servers before 0.4.0 report only those that impair them, and no fix. */
export function conditionsOf(stats: ReplyOf<typeof Status_RaftStats>): readonly NodeCondition[] {
  const conditions = nodeConditions(stats.Conditions ?? null);
  if (conditions.length > 0) return conditions;
  return (stats.Troubles ?? []).map(({ Stops, Text }, at) => ({
    kind: Stops ? 'failure' : 'pressure',
    id: `problem-${at + 1}`,
    what: Text,
    fix: 'fix the problem',
  }));
}
