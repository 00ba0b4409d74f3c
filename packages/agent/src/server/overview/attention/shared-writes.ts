// SPDX-License-Identifier: MPL-2.0
// The attention issue for Compose projects that write to one volume because their files happen to give it the same name.

import { implicitlySharedVolumes, isProjectJob, sharedWriteAdvice } from '#model';
import type { Issue } from './issue.ts';
import { jobIssueSubject } from './job-words.ts';
import { ofKind } from './kinds.ts';
import type { RunningGroup } from './serving.ts';

/** Returns one issue for each such volume, under the project that was created last. */
export function sharedWriteIssues(groups: readonly RunningGroup[]): Issue[] {
  const writers = [...new Set(groups.map(({ job }) => job).filter(isProjectJob))]
    .flatMap((job) => implicitlySharedVolumes(job).map((volume) => ({ job, volume })))
    .sort((a, b) => b.job.CreateIndex - a.job.CreateIndex);
  const byVolume = Map.groupBy(writers, ({ job, volume }) => `${job.Namespace} ${volume}`);

  return [...byVolume.values()].flatMap(([last, other]): Issue | [] => {
    if (!last || !other) return [];
    return {
      ...jobIssueSubject(last.job),
      ...ofKind('volume-shared'),
      part: last.volume,
      what: `The projects ${other.job.ID} and ${last.job.ID} both write to the volume ${last.volume}`,
      why: 'their files give it the same name, and two writers can corrupt its data',
      next: sharedWriteAdvice,
      sinceMs: 0,
    };
  });
}
