// SPDX-License-Identifier: MPL-2.0

import type { Job } from '@serai/api';
import { maySkipFailedGroup } from '#model';
import type { StateReader } from '#state';

/**
 * Returns the versions of a job that run or can run: the current one unless it is stopped, and those that an unfinished
 * or failed deployment has not replaced. A dead job counts, because an evaluation can run it again.
 */
export function versionsInUse(state: StateReader, job: Job): readonly Job[] {
  if (job.Stop) return [];
  const versions = new Map([[job.Version, job]]);
  const status = state.deploymentsIncludingPurged(job.Namespace, job.ID)[0]?.Status;
  if ((status !== undefined && status !== 'successful') || maySkipFailedGroup(job))
    for (const { Job: ofAlloc, DesiredStatus } of state.allocOutlinesIncludingPurged(job.Namespace, job.ID))
      if (ofAlloc && DesiredStatus === 'run' && !versions.has(ofAlloc.Version))
        versions.set(ofAlloc.Version, ofAlloc);
  return [...versions.values()];
}
