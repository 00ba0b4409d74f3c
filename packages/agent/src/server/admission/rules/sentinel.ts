// SPDX-License-Identifier: MPL-2.0

import type { AdmissionRule } from '../rule.ts';
import { judge } from '../sentinel-judge.ts';

/** The operator's policies in the Sentinel language. */
export const sentinel: AdmissionRule = {
  name: 'sentinel',
  check: (job, cluster) => judge({ job, ...cluster }),
};
