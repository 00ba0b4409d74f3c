// SPDX-License-Identifier: MPL-2.0
import type { Job } from '@serai/api';
import type { SlicedWork } from '#base';
import { footprintError } from '#model';
import type { AdmissionResult, AdmissionRule } from '../rule.ts';

function* check(job: Job): SlicedWork<AdmissionResult> {
  const error = yield* footprintError(job);
  return error === undefined ? {} : { errors: [error] };
}

/** Admission rule: each group must reserve memory in proportion to the size of its specification on a client. */
export const footprintRule: AdmissionRule = { name: 'footprint', skipForDerivedJobs: true, check };

/** Admission rule: repeats the footprint check for a dispatched job, which adds meta and a payload. */
export const dispatchFootprintRule: AdmissionRule = {
  name: 'dispatch footprint',
  standaloneError: true,
  check: (job) => (job.Dispatched ? check(job) : {}),
};
