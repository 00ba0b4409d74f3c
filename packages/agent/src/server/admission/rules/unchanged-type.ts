// SPDX-License-Identifier: MPL-2.0
import { validateJobUpdate } from '#model';
import type { AdmissionRule } from '../rule.ts';

/** Admission rule: an update can't change a job's type, or whether it is periodic or parameterized. */
export const unchangedTypeRule: AdmissionRule = {
  name: 'kept kind',
  skipForDerivedJobs: true,
  check: (job, { state }) => ({ errors: validateJobUpdate(state.job(job.Namespace, job.ID), job) }),
};
