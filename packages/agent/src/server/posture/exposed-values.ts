// SPDX-License-Identifier: MPL-2.0
// Finds the values that the jobs of Compose projects show in plain text, as those from older releases do.

import type { Job } from '@serai/api';
import { isComposeJob, plainSecretTags, tasksOf } from '#model';
import type { ClusterFacts } from '#posture';
import type { StateReader } from '#state';

const plainOptions = (job: Job): string[] => plainSecretTags(job).map(({ option }) => option);

const plainVariables = (job: Job): string[] => tasksOf(job).flatMap(({ Env }) => Object.keys(Env ?? {}));

/** Names the secret route options in each project's stored versions, and the variables that each run has added. */
export function exposedValues(state: StateReader): NonNullable<ClusterFacts['exposedValues']> {
  return [...state.list('jobs')].filter(isComposeJob).flatMap((job) => {
    const versions = state.jobVersions(job.Namespace, job.ParentID || job.ID);
    const names = job.OneOff
      ? new Set(plainVariables(job)).difference(new Set(versions.flatMap(plainVariables)))
      : new Set(versions.flatMap(plainOptions));
    if (names.size === 0) return [];

    const place = job.OneOff ? 'variables' : plainOptions(job).length > 0 ? 'tags' : 'earlier versions';
    return { job: job.ID, namespace: job.Namespace, place, names: [...names] } as const;
  });
}
