// SPDX-License-Identifier: MPL-2.0
// A task's merged metadata, and a job's metric labels.

import type { Job } from '@serai/api';

/** Merges job, group and task metadata; the innermost wins. An unknown group or task contributes nothing. */
export function combinedMeta(
  job: Pick<Job, 'Meta' | 'TaskGroups'>,
  groupName: string,
  taskName: string,
): Readonly<Record<string, string>> {
  const group = job.TaskGroups?.find((item) => item.Name === groupName);
  const task = group?.Tasks?.find((item) => item.Name === taskName);
  return { ...job.Meta, ...group?.Meta, ...task?.Meta };
}

/**
 * Returns a job's metric labels. A dispatched or periodic child also gets its parent's ID and the suffix that
 * distinguishes it from its siblings.
 */
export function jobLabels({
  Namespace,
  JobID,
}: {
  readonly Namespace: string;
  readonly JobID: string;
}): Readonly<Record<string, string>> {
  const own = { job: JobID, namespace: Namespace };
  const child = /^(?<parent>.+)\/(?<kind>dispatch|periodic)-(?<id>[^/]+)$/.exec(JobID)?.groups;
  if (!child) return own;
  return { ...own, parent_id: child['parent'] ?? '', [`${child['kind']}_id`]: child['id'] ?? '' };
}
