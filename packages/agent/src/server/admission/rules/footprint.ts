// SPDX-License-Identifier: MPL-2.0
import type { Job } from '@serai/api';
import type { SlicedWork } from '#base';
import { footprintError } from '#model';
import type { AdmissionRule, Findings } from '../rule.ts';

function* check(job: Job): SlicedWork<Findings> {
  const error = yield* footprintError(job);
  return error === undefined ? {} : { errors: [error] };
}

/** Each group reserves memory in proportion to what a client holds for it. Scaling does not change the proportion. */
export const footprint: AdmissionRule = { name: 'footprint', once: true, check };

/** A dispatch adds meta and a payload to the stored job, so its child is checked again. */
export const dispatchFootprint: AdmissionRule = {
  name: 'dispatch footprint',
  alone: true,
  check: (job) => (job.Dispatched ? check(job) : {}),
};
