// SPDX-License-Identifier: MPL-2.0
import type { TaskGroup } from '@serai/api';
import { isIngressTag } from '#ingress';
import { declaredVolumes, keepsDisk } from '#model';
import { declaredClusterNames } from '#state';
import type { AdmissionRule } from '../rule.ts';

/** Maximum number of names in the cluster network that are reported as shared for one job. */
const maxSharedClusterNames = 10;

type Declared = ReturnType<typeof declaredClusterNames>[number];
const keyOf = ({ network, name }: Declared): string => `${network}/${name}`;

/**
 * Job admission rule: a job may not take a name that another job of the namespace has in the same named network, if a
 * database is behind it. Other shared names, and those that the stored job has too, are warnings.
 */
export const sharedClusterNameRule: AdmissionRule = {
  name: 'shared cluster name',
  check: (job, { state }) => {
    if (job.ParentID !== '') return {};
    const own = new Map(declaredClusterNames(job).map((each) => [keyOf(each), each]));
    if (own.size === 0) return {};
    const stored = state.job(job.Namespace, job.ID);
    const known = new Set(stored && declaredClusterNames(stored).map(keyOf));
    const errors = new Set<string>();
    const warnings = new Set<string>();
    for (const other of state.jobs({ namespace: job.Namespace })) {
      if (other.ID === job.ID || other.ParentID !== '' || other.Status === 'dead') continue;
      for (const theirs of declaredClusterNames(other)) {
        const ours = own.get(keyOf(theirs));
        if (!ours) continue;
        const text = `job ${JSON.stringify(other.ID)} also has the name "${ours.name}" in network "${ours.network}", so connections to it reach both jobs: rename it, give the jobs different networks, or stop that job first`;
        const splitsData = isDataStore(ours.group) || isDataStore(theirs.group);
        (splitsData && !known.has(keyOf(ours)) ? errors : warnings).add(text);
      }
    }
    return {
      errors: [...errors].slice(0, maxSharedClusterNames),
      warnings: [...warnings].slice(0, maxSharedClusterNames),
    };
  },
};

/** Whether a group keeps data, and is reached by its name instead of through a proxy, as a site with uploads is. */
function isDataStore(group: TaskGroup): boolean {
  const tags = [group, ...(group.Tasks ?? [])]
    .flatMap(({ Services }) => Services ?? [])
    .flatMap(({ Tags }) => Tags ?? []);
  if (tags.some((tag) => isIngressTag(tag) || tag.startsWith('traefik.http.'))) return false;
  const volumes = Object.values(group.Volumes ?? {});
  return (
    keepsDisk(group) ||
    volumes.some(({ ReadOnly }) => !ReadOnly) ||
    declaredVolumes(group).some(({ readOnly }) => !readOnly)
  );
}
