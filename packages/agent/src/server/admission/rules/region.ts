// SPDX-License-Identifier: MPL-2.0
import type { AdmissionRule } from '../rule.ts';

/** Admission rule: the job's region must be this region or "global". */
export const regionRule: AdmissionRule = {
  name: 'region',
  skipForDerivedJobs: true,
  check: (job, { options }) => {
    if (job.Region === 'global' || job.Region === options.region) return {};
    const [asked, own] = [job.Region, options.region].map((text) => JSON.stringify(text));
    return { errors: [`job region ${asked} is not this region (${own})`] };
  },
};
