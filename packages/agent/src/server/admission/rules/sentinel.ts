// SPDX-License-Identifier: MPL-2.0

import type { AdmissionRule } from '../rule.ts';
import { judge } from '../sentinel-judge.ts';

/** Admission rule: the job must pass the stored Sentinel policies. */
export const sentinel: AdmissionRule = {
  name: 'sentinel',
  check: (job, cluster) => judge({ job, ...cluster }),
};
