// SPDX-License-Identifier: MPL-2.0
import { checkJobInNamespace } from '#model';
import type { AdmissionRule } from '../rule.ts';

/** Admission rule: the job's namespace must exist and allow its drivers, network modes and node pool. */
export const namespaceRule: AdmissionRule = {
  name: 'namespace',
  check: (job, { state }) => {
    const found = state.namespace(job.Namespace);
    if (found) return { errors: checkJobInNamespace(job, found), deniedBy: [`namespace ${found.Name}`] };
    const [id, name] = [job.ID, job.Namespace].map((text) => JSON.stringify(text));
    return { errors: [`job ${id} is in nonexistent namespace ${name}`] };
  },
};
