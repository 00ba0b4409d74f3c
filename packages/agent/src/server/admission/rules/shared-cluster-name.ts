// SPDX-License-Identifier: MPL-2.0
import type { TaskGroup } from '@serai/api';
import { isIngressTag } from '#ingress';
import { clusterNamesOf, declaredVolumes, keepsDisk } from '#model';
import { declaredClusterNames } from '#state';
import type { AdmissionRule } from '../rule.ts';
import { storedJobOf } from '../stored-tasks.ts';

/** Maximum number of names in the cluster network that are reported as shared for one job. */
const maxSharedClusterNames = 10;

type Declared = ReturnType<typeof declaredClusterNames>[number];
const keyOf = ({ network, name }: Declared): string => `${network}/${name}`;

/**
 * Job admission rule: a job may take a name that another job of the namespace has in the same named network only as an
 * alias, and only if no database is behind it. A name that the stored job has too is only a warning.
 */
export const sharedClusterNameRule: AdmissionRule = {
  name: 'shared cluster name',
  skipForDerivedJobs: true,
  check: (job, { state }) => {
    const own = new Map(declaredClusterNames(job).map((each) => [keyOf(each), each]));
    if (own.size === 0) return {};
    const stored = storedJobOf(state, job);
    const known = new Set(stored && declaredClusterNames(stored).map(keyOf));
    const errors = new Set<string>();
    const warnings = new Set<string>();
    for (const other of state.jobs({ namespace: job.Namespace })) {
      if (other.ID === job.ID || other.ParentID !== '' || other.Status === 'dead') continue;
      for (const theirs of declaredClusterNames(other)) {
        const ours = own.get(keyOf(theirs));
        if (!ours) continue;
        const text = `job ${JSON.stringify(other.ID)} also has the name "${ours.name}" in network "${ours.network}", so connections to it reach both jobs: rename it, or give the jobs different networks`;
        if (known.has(keyOf(ours))) warnings.add(text);
        else if (isDataStore(ours.group) || isDataStore(theirs.group)) errors.add(text);
        else if (isAlias(ours)) warnings.add(text);
        else errors.add(`${text}. To share it, list it in the network's aliases`);
      }
    }
    return {
      errors: [...errors].slice(0, maxSharedClusterNames),
      warnings: [...warnings].slice(0, maxSharedClusterNames),
    };
  },
};

/** A Compose service has its name as an alias, since Docker lets projects share names. */
const isAlias = ({ group, name }: Declared): boolean =>
  clusterNamesOf(group).aliases.some((alias) => alias.toLowerCase() === name);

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
