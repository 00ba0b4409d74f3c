// SPDX-License-Identifier: MPL-2.0
import type { AdmissionRule } from '../rule.ts';

/** The operator limits how many allocations one job may ask for, and as many canaries; 0: no limit. */
export const totalCount: AdmissionRule = {
  name: 'total count',
  alone: true,
  check: (job, { options: { jobMaxCount } }) => {
    const groups = job.TaskGroups ?? [];
    const totals = {
      count: groups.reduce((sum, group) => sum + group.Count, 0),
      'canary count': groups.reduce((sum, group) => sum + (group.Update?.Canary ?? 0), 0),
    };
    const errors = Object.entries(totals)
      .filter(([, total]) => jobMaxCount > 0 && total > jobMaxCount)
      .map(
        ([what, total]) =>
          `total ${what} was greater than configured job_max_count: ${total} > ${jobMaxCount}`,
      );
    return errors.length > 0 ? { errors } : {};
  },
};
