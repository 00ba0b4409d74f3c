// SPDX-License-Identifier: MPL-2.0
import type { Job } from '@serai/api';
import type { SlicedWork } from '#base';
import { footprintError } from '#model';
import type { AdmissionResult, AdmissionRule } from '../rule.ts';

function* check(job: Job): SlicedWork<AdmissionResult> {
  const error = yield* footprintError(job);
  return error === undefined ? {} : { errors: [error] };
}

/**
 * Job admission rule: each task group must reserve memory in proportion to the size of its specification, which a
 * client has to hold.
 */
export const footprintRule: AdmissionRule = { name: 'footprint', skipForDerivedJobs: true, check };

/**
 * Job admission rule: a dispatched job must reserve memory in proportion to the size of its specification, including
 * the meta and payload that the dispatch added.
 */
export const dispatchFootprintRule: AdmissionRule = {
  name: 'dispatch footprint',
  standaloneError: true,
  check: (job) => (job.Dispatched ? check(job) : {}),
};
