// SPDX-License-Identifier: MPL-2.0
import type { AdmissionRule } from '../rule.ts';

/**
 * Job admission rule: warns when a system job gets its first rolling deployment. Up to 0.2.0, one without an `update`
 * block was stored without an update strategy, and was updated on all nodes at once.
 */
export const systemRolloutRule: AdmissionRule = {
  name: 'system rollout',
  skipForDerivedJobs: true,
  check: (job, { state }) => {
    const before = job.Type === 'system' ? state.job(job.Namespace, job.ID)?.TaskGroups : undefined;
    const atOnce = new Set(before?.filter(({ Update }) => !Update).map(({ Name }) => Name));
    return {
      warnings: (job.TaskGroups ?? [])
        .filter(({ Name, Update }) => atOnce.has(Name) && Update?.MaxParallel)
        .map(
          ({ Name }) =>
            `Group ${JSON.stringify(Name)} was updated on all nodes at once, and now gets a rolling deployment: to keep the former, set update { max_parallel = 0 }`,
        ),
    };
  },
};
