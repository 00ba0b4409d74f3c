// SPDX-License-Identifier: MPL-2.0
import type { Job } from '@serai/api';
import { isParameterized, isPeriodic } from '#model';
import type { StateReader } from '#state';
import type { AdmissionRule } from '../rule.ts';

/** Maximum number of job IDs shown for a dependency cycle. */
const maxShownInCycle = 10;

/** Job admission rule: `depends_on` must not form a cycle. Jobs that don't exist yet only cause a warning. */
export const dependenciesRule: AdmissionRule = {
  name: 'dependencies',
  skipForDerivedJobs: true,
  check: (job, { state }) => {
    const cycle = cycleThrough(state, job);
    if (cycle) return { errors: [`depends_on forms a cycle: ${formatCycle(cycle)}`] };
    const errors: string[] = [];
    const warnings: string[] = [];
    for (const id of job.DependsOn ?? []) {
      const other = state.job(job.Namespace, id);
      const names = `depends_on names job ${JSON.stringify(id)}`;
      if (!other)
        warnings.push(`${names}, which does not exist in namespace ${JSON.stringify(job.Namespace)}`);
      else if (isPeriodic(other) || isParameterized(other))
        errors.push(`${names}, which only launches other jobs and never completes`);
    }
    return { errors, warnings };
  },
};

/** Returns the shortest chain of dependencies that leads from the job back to it, if there is one. */
function cycleThrough(state: StateReader, job: Job): string[] | undefined {
  // A map's iterator also visits the entries that are added meanwhile, which makes this a breadth-first search.
  const requiredBy = new Map((job.DependsOn ?? []).map((id) => [id, job.ID]));
  for (const id of requiredBy.keys()) {
    if (id === job.ID) {
      const chain = [id];
      do chain.push(requiredBy.get(chain.at(-1) ?? id) ?? id);
      while (chain.at(-1) !== id);
      return chain.reverse();
    }
    for (const next of state.job(job.Namespace, id)?.DependsOn ?? [])
      if (!requiredBy.has(next)) requiredBy.set(next, id);
  }
  return undefined;
}

function formatCycle(ids: readonly string[]): string {
  const quoted = ids.map((id) => JSON.stringify(id));
  const shown = quoted.length > maxShownInCycle ? [...quoted.slice(0, maxShownInCycle), '…'] : quoted;
  return shown.join(' -> ');
}
