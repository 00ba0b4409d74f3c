// SPDX-License-Identifier: MPL-2.0
import type { AdmissionRule } from '../rule.ts';

/** Admission rule: the job's node pool must exist. */
export const nodePoolRule: AdmissionRule = {
  name: 'node pool',
  check: (job, { state }) => {
    if (job.NodePool === '' || state.nodePool(job.NodePool)) return {};
    const [id, name] = [job.ID, job.NodePool].map((text) => JSON.stringify(text));
    return { errors: [`job ${id} is in nonexistent node pool ${name}`] };
  },
};
