// SPDX-License-Identifier: MPL-2.0
// Applies the rules for which services a project's job version deploys to the stored project.

import type { Job, TaskGroup } from '@serai/api';
import {
  isProjectJob,
  maySkipFailedGroup,
  runsOnce,
  type ScopeRequest,
  skippedGroups,
  withDependentRestarts,
  withoutReruns,
  withSkippedGroups,
} from '#model';
import type { StateReader } from '../../reader.ts';
import { deploymentOfVersion } from '../deployment-row.ts';
import { currentRelease, findProject } from './history.ts';

/** Marks the groups that a job's new version restarts because it replaces a dependency. Skipped groups are left alone. */
export function withRestarts(state: StateReader, job: Job, current = state.job(job.Namespace, job.ID)): Job {
  if (!current || !job.Release) return job;
  const skipped = skippedGroups(job);
  const allocs = state.allocsByJob(job.Namespace, job.ID);
  return withDependentRestarts(job, { current, allocs }, { kept: skipped, skipped });
}

/**
 * Marks the groups that the version after `current` skips or restarts after a dependency, and stops those that it must
 * not rerun. One that starts a stopped project deploys them all.
 */
export function withScope(
  state: StateReader,
  job: Job,
  request: ScopeRequest,
  current = state.job(job.Namespace, job.ID),
): Job {
  if (!current || job.Stop) return job;
  if (!isProjectJob(job)) return withRestarts(state, job, current);
  const before = {
    current,
    stable: state.jobVersions(job.Namespace, job.ID).find(({ Stable, Stop }) => Stable && !Stop),
    deployment: deploymentOfVersion(state, current),
    allocs: state.allocsByJob(job.Namespace, job.ID),
  };
  if (current.Stop && request.kind !== 'rollback') return job;
  const optional = currentRelease(findProject(state, job.Namespace, job.ID))?.Inputs.Optional;
  const next = withoutReruns(job, { ...before, optional }, request);
  if (current.Stop) return next;
  const scope = (version: Job): Job =>
    withSkippedGroups({ ...version, CreateIndex: current.CreateIndex }, before, request);
  const scoped = scope(next);
  const kept = request.kind === 'release' ? request.kept : [];
  const restarting = withDependentRestarts(next, before, { kept, skipped: skippedGroups(scoped) });
  return restarting === next ? scoped : scope(restarting);
}

/** Marks the groups that a change without an operation skips, unless that leaves no deployment to make it stable. */
export function withDirectScope(state: StateReader, job: Job, kind: 'change' | 'rollback'): Job {
  const scoped = withScope(state, job, { kind });
  const skipped = skippedGroups(scoped);
  const isDeployed = (group: TaskGroup): boolean =>
    group.Count > 0 && !runsOnce(group) && !skipped.includes(group.Name);
  return scoped.TaskGroups?.some(isDeployed) ? scoped : job;
}

/**
 * Whether a job version that has succeeded may become a rollback target. A version that left a failed service out, such
 * as one that only scaled a healthy service, may do so only if the project's current release has not failed.
 */
export function mayBecomeStable(state: StateReader, job: Job): boolean {
  if (!maySkipFailedGroup(job)) return true;
  const status = currentRelease(findProject(state, job.Namespace, job.ID))?.Status;
  return status === 'successful' || status === 'running';
}
