// SPDX-License-Identifier: MPL-2.0
import type { Job, Node } from '@serai/api';
import { validateInSlices } from '#model';
import type { StateReader } from '#state';
import type { AdmissionRule } from '../rule.ts';

/** Admission rule: validates the job specification itself. */
export const specificationRule: AdmissionRule = {
  name: 'specification',
  skipForDerivedJobs: true,
  check: (job, { state, options }) =>
    validateInSlices(job, {
      maxPriority: options.jobMaxPriority,
      catalog: options.catalog || hasConsul(state, job),
      memoryOversubscription: allowsOversubscription(state, job.NodePool),
    }),
};

/** Whether the job has Consul services and some client runs a Consul agent. */
function hasConsul(state: StateReader, { TaskGroups: groups }: Job): boolean {
  const owners = (groups ?? []).flatMap((group) => [group, ...(group.Tasks ?? [])]);
  const isWanted = owners.some(({ Services }) => Services?.some(({ Provider }) => Provider !== 'nomad'));
  return isWanted && [...state.nodes()].some(hasExternalConsul);
}

/** A client's built-in catalog does not count, since it works only if the servers have it too. */
const hasExternalConsul = ({ Attributes }: Node): boolean =>
  Attributes?.['consul.version'] !== undefined && Attributes['consul.builtin'] === undefined;

/** Whether `memory_max` takes effect in this node pool. */
export function allowsOversubscription(state: StateReader, pool: string): boolean {
  const ofPool = state.nodePool(pool)?.SchedulerConfiguration?.MemoryOversubscriptionEnabled;
  return ofPool ?? state.schedulerConfig().MemoryOversubscriptionEnabled;
}
