// SPDX-License-Identifier: MPL-2.0

import type { AdmissionRule } from '../rule.ts';
import { evaluateSentinelPolicies } from '../sentinel-policies.ts';

/** Admission rule: the job must pass the stored Sentinel policies. */
export const sentinelRule: AdmissionRule = {
  name: 'sentinel',
  check: (job, cluster) => evaluateSentinelPolicies({ job, ...cluster }),
};
