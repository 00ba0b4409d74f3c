// SPDX-License-Identifier: MPL-2.0
import { aclToken, namespacesUsing, outsideJobs } from '#state';
import type { AdmissionRule } from '../rule.ts';

/** Maximum number of shared service names that are reported for one job. */
const maxSharedNames = 10;

/**
 * Job admission rule: warns when catalog clients that name no namespace get another namespace's service instead of the
 * job's. Only operators are told, because tenants must not learn what other namespaces run.
 */
export const sharedServiceNameRule: AdmissionRule = {
  name: 'shared service name',
  skipForDerivedJobs: true,
  check: (job, { state, options, submitter }) => {
    if (options.acl.enabled && aclToken(state, submitter.accessorId)?.Type !== 'management') return {};
    const names = (job.TaskGroups ?? [])
      .flatMap((group) => [group, ...(group.Tasks ?? [])])
      .flatMap(({ Services }) => (Services ?? []).map(({ Name }) => Name));
    const warnings = [...new Set(names)].flatMap((name) => {
      const [owner = job.Namespace] = namespacesUsing(state, name);
      if (owner === job.Namespace) return [];
      const where = owner === outsideJobs ? 'outside jobs' : `in namespace "${owner}"`;
      return `service "${name}" was first registered ${where}, and Consul clients outside jobs get that one unless they ask for "${name}?ns=${job.Namespace}"`;
    });
    return { warnings: warnings.slice(0, maxSharedNames) };
  },
};
