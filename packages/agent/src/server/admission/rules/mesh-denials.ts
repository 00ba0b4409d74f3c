// SPDX-License-Identifier: MPL-2.0
import { clusterNamesOf } from '#model';
import type { AdmissionRule } from '../rule.ts';
import { enforcedDenials, unenforcedDenials } from '../unenforced-denials.ts';

/** Admission rule: a job opens no connection that an intention denies. The denial's namespace may not be the submitter's. */
export const meshDenialsRule: AdmissionRule = {
  name: 'mesh denials',
  check: (job, { state }) => {
    if (job.ParentID !== '') return {};
    const services = (job.TaskGroups ?? []).flatMap((group) => clusterNamesOf(group).services);
    const names = new Set(services.map((name) => name.toLowerCase()));
    const isOwn = ({ namespace }: { readonly namespace: string }): boolean => namespace === job.Namespace;
    const errors = enforcedDenials(state, (side) => isOwn(side) && names.has(side.name))
      .flatMap((denial) => unenforcedDenials(state, denial, isOwn, job))
      .map(
        (problem) =>
          `a mesh denial would no longer be enforced: ${problem}, or delete the denial first, in a change of its own`,
      );
    return { errors };
  },
};
