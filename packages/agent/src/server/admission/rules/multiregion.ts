// SPDX-License-Identifier: MPL-2.0
import type { AdmissionRule } from '../rule.ts';

/** Admission rule: rejects multiregion jobs, which are not supported. */
export const multiregionRule: AdmissionRule = {
  name: 'multiregion',
  skipForDerivedJobs: true,
  check: (job) =>
    (job.Multiregion?.Regions?.length ?? 0) > 0
      ? { errors: ['Multiregion jobs are unlicensed: submit the job to each region instead'] }
      : {},
};
