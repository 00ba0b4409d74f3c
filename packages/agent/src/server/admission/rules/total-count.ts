// SPDX-License-Identifier: MPL-2.0
import type { AdmissionRule } from '../rule.ts';

/** Admission rule: a job's total count and total canaries must not exceed `job_max_count` (0 disables the limit). */
export const totalCountRule: AdmissionRule = {
  name: 'total count',
  standaloneError: true,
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
