// SPDX-License-Identifier: MPL-2.0
// Postpones the pruning of a job while the last stable version of a declared job depends on it. Otherwise the allocations
// of that version would lose their dependency during an update, and a rollback would wait for it forever.

import type { Job } from '@serai/api';
import { appliedObjectId, type StateReader, stableDependencies } from '#state';
import type { Difference, ObjectName, Planning } from './kind.ts';
import { whyUndeployed } from './undeployed.ts';

type Step = Difference & ObjectName & { readonly Path: string };

const jobName = ({ Namespace, ID }: Pick<Job, 'Namespace' | 'ID'>): string =>
  appliedObjectId({ Kind: 'job', Namespace, ID });

/** Returns the steps, without `run` for each removal that has to wait, and warnings about those that cannot wait. */
export function postponeRemovals<S extends Step>(
  steps: readonly S[],
  declared: readonly ObjectName[],
  { state, jobs }: Pick<Planning, 'state' | 'jobs'>,
): { readonly steps: S[]; readonly warnings: string[] } {
  const dependents = dependentsOfPruned(state, declared, steps);
  const warnings: string[] = [];
  const postponed = steps.map((step) => {
    const id = appliedObjectId(step);
    const dependent = dependents.get(id);
    if (dependent === undefined) return step;
    const held = new Set(exclusiveResources(state.job(step.Namespace, step.ID)));
    const successor = jobs.values().find((job) => exclusiveResources(job).some((each) => held.has(each)));
    if (!successor)
      return {
        ...step,
        run: undefined,
        Details: [`after ${dependent} is deployed, since a rollback needs it`],
      };
    warnings.push(
      `${id} is pruned now, because ${jobName(successor)} needs its port or volume; a rollback of ${dependent} would wait for it`,
    );
    return step;
  });
  return { steps: postponed, warnings };
}

/** Maps each pruned job to a declared job that is not deployed yet and whose stable version needs it, even indirectly. */
function dependentsOfPruned(
  state: StateReader,
  declared: readonly ObjectName[],
  steps: readonly Step[],
): Map<string, string> {
  const dependents = new Map<string, string>();
  if (!steps.some(({ Action, Kind }) => Action === 'remove' && Kind === 'job')) return dependents;
  const actions = new Map(steps.map((step) => [appliedObjectId(step), step.Action]));
  for (const { Kind, Namespace, ID } of declared) {
    const job = Kind === 'job' ? state.job(Namespace, ID) : undefined;
    if (!job || job.Stop || !(actions.has(jobName(job)) || whyUndeployed(state, job))) continue;
    const queue = [...stableDependencies(state, job)];
    for (const id of queue) {
      const name = jobName({ Namespace, ID: id });
      if (actions.get(name) !== 'remove' || dependents.has(name)) continue;
      dependents.set(name, jobName(job));
      queue.push(...(state.job(Namespace, id)?.DependsOn ?? []));
    }
  }
  return dependents;
}

/** Returns the static ports and writable volumes of a job, which a job that replaces it can't use at the same time. */
function exclusiveResources(job: Job | undefined): string[] {
  return (job?.TaskGroups ?? []).flatMap(({ Networks, Tasks, Volumes }) => [
    ...[...(Networks ?? []), ...(Tasks ?? []).flatMap(({ Resources }) => Resources?.Networks ?? [])]
      .flatMap(({ ReservedPorts }) => ReservedPorts ?? [])
      .map(({ Value }) => `port ${Value}`),
    ...Object.values(Volumes ?? {})
      .filter(({ ReadOnly }) => !ReadOnly)
      .map(({ Type, Source }) => `${Type} volume ${Source}`),
  ]);
}
