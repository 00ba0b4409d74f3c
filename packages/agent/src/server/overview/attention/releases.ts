// SPDX-License-Identifier: MPL-2.0
// Finds what an issue may advise rolling back to.

import type { Job } from '@serai/api';
import {
  composeCommand,
  findTaskGroup,
  isProjectJob,
  isSameRelease,
  jobSpecChanged,
  tasksUpdated,
} from '#model';
import { currentRelease, findProject, isSuccessfulRelease, jobOfRelease } from '#state';
import type { JobView } from '../status/service.ts';
import { jobCommand } from './job-words.ts';

/** An earlier release of a project, or version of a job, that has succeeded. */
interface RollbackTarget {
  readonly job: Job;
  /** Such as `release 3` or `version 2`. */
  readonly name: string;
  readonly command: string;
}

function earlierVersions({ state, job }: JobView): RollbackTarget[] {
  return state
    .jobVersions(job.Namespace, job.ID)
    .filter(({ Version, Stable }) => Stable && Version < job.Version)
    .map((each) => ({
      job: each,
      name: `version ${each.Version}`,
      command: `${jobCommand('job revert', job)} ${each.Version}`,
    }));
}

function earlierReleases({ state, job }: JobView): RollbackTarget[] {
  const project = findProject(state, job.Namespace, job.ID);
  const current = currentRelease(project);
  // A rollback keeps edited values, and another one would return to the release that was left.
  if (!project || !current || (current.Kind !== 'release' && isSuccessfulRelease(current))) return [];
  return project.Releases.filter((release) => isSuccessfulRelease(release) && release.Number < current.Number)
    .toReversed()
    .flatMap((release) => {
      const stored = jobOfRelease(state, project, release);
      const command = composeCommand(job, `rollback -to=${release.Number}`);
      return stored ? { job: stored, name: `release ${release.Number}`, command } : [];
    });
}

/** Returns the last success before a job's latest change, unless that change has left the job, or this group, as it was. */
export function rollbackTarget(view: JobView, group?: string): RollbackTarget | undefined {
  const { job } = view;
  const earlier = isProjectJob(job) ? earlierReleases(view) : earlierVersions(view);
  if (group === undefined) {
    const [last] = earlier;
    // A project's rollback keeps the counts.
    const differs =
      last && (isProjectJob(job) ? !isSameRelease(last.job, job) : jobSpecChanged(last.job, job));
    return differs ? last : undefined;
  }
  const last = earlier.find((each) => !isSameRelease(each.job, job));
  return last && findTaskGroup(last.job, group) && tasksUpdated(last.job, job, group) ? last : undefined;
}
