// SPDX-License-Identifier: MPL-2.0
import type { Job } from '@serai/api';
import { excludeEachOther, findTaskGroup, groupLabel, groupSurge, hasReleaseStep } from '#model';
import type { AdmissionRule } from '../rule.ts';

const groupsMissingFrom = (other: Job, { TaskGroups }: Job) =>
  (TaskGroups ?? []).filter(({ Name, Count }) => Count > 0 && !findTaskGroup(other, Name));

/** Job admission rule: warns when an update renames a group with `surge`, which pairs allocations by their group's name. */
export const surgeRule: AdmissionRule = {
  name: 'surge',
  skipForDerivedJobs: true,
  check: (job, { state }) => {
    const before = state.job(job.Namespace, job.ID);
    if (!before || before.Stop) return {};
    const removed = groupsMissingFrom(job, before);
    const added = groupsMissingFrom(before, job);
    if (added.length === 0) return {};
    const addsSurge = added.some((group) => groupSurge(group) > 0);
    // A release keeps a removed group until it has succeeded. Groups with one port or volume must never run side by side.
    const isRelease = job.TaskGroups?.some(hasReleaseStep);
    return {
      warnings: removed
        .filter((group) => !isRelease && !added.some((other) => excludeEachOther(group, other)))
        .filter((group) => addsSurge || groupSurge(group) > 0)
        .map(
          ({ Name }) =>
            `${groupLabel(job, Name)} is removed, so it stops at once: surge does not apply to a renamed group. To avoid downtime, add the new group first, and remove "${Name}" in a second update`,
        ),
    };
  },
};
