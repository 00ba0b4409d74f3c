// SPDX-License-Identifier: MPL-2.0
import type { AdmissionRule } from '../rule.ts';

/** Job admission rule: warns that a confined `raw_exec` task does not get the user that it names, or that it had so far. */
export const confinedUserRule: AdmissionRule = {
  name: 'confined-user',
  skipForDerivedJobs: true,
  check: (job, { state }) => {
    if (!job.ConfinedAs) return {};
    const stored = state.job(job.Namespace, job.ID);
    const wasUnconfined = stored !== undefined && !stored.ConfinedAs;
    const warnings = (job.TaskGroups ?? [])
      .flatMap(({ Tasks }) => Tasks ?? [])
      .filter(({ Driver, User }) => Driver === 'raw_exec' && (User !== '' || wasUnconfined))
      .map(
        ({ Name, User }) =>
          `task ${JSON.stringify(Name)} runs as the unprivileged account of its namespace, not as ${User === '' ? "the agent's user" : JSON.stringify(User)}: that requires the capability alloc-node-exec`,
      );
    return { warnings };
  },
};
