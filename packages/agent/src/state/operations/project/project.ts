// SPDX-License-Identifier: MPL-2.0
// Keeps the record of a Compose project in step with its job.

import type { GroupRelease, Job } from '@serai/api';
import {
  bindingsOf,
  findTaskGroup,
  groupRelease,
  hasFixedAddress,
  isProjectJob,
  onlyStops,
  projectVariablePath,
} from '#model';
import type { StateReader } from '../../reader.ts';
import { jobKey } from '../../tables/keys.ts';
import type { ItemKeys, ProjectRow } from '../../tables/project-rows.ts';
import type { Tx } from '../../tx.ts';
import { findVariable } from '../secrets/variable.ts';
import { findProject, isSuccessfulRelease } from './history.ts';
import { withEarlierPins } from './services.ts';

type JobName = Pick<Job, 'Namespace' | 'ID'>;

/** Stores the up-to-date record of a project, with a change. Does nothing for any other job. */
export function updateProject(
  tx: Tx,
  { Namespace, ID }: JobName,
  change = (project: ProjectRow): ProjectRow => project,
): void {
  const found = findProject(tx, Namespace, ID);
  const project = found && change(found);
  if (project && project !== tx.get('projects', jobKey(Namespace, ID))) tx.put('projects', project);
}

/** Records a job version that has just replaced `previous`. */
export function recordProjectVersion(tx: Tx, job: Job, previous: Job | undefined): void {
  if (!isProjectJob(job)) return;
  updateProject(tx, job, (project) => (previous ? project : { ...project, IsAdopted: false }));
  if (previous && [...bindingsOf(previous)].join() !== [...bindingsOf(job)].join())
    touchProjectVariable(tx, job);
}

/** Gives a project's variable a new index, for check-and-set and blocking queries, because it now shows other values. */
export function touchProjectVariable(tx: Tx, { Namespace: namespace, ID }: JobName): void {
  const row = findVariable(tx, { namespace, path: projectVariablePath(ID) });
  if (row) tx.put('variables', { ...row, ModifyIndex: tx.index });
}

/** Returns the job versions that a project's releases need. */
export function releasedVersions(state: StateReader, job: Job): number[] {
  const project = isProjectJob(job) ? findProject(state, job.Namespace, job.ID) : undefined;
  const needed = project?.Releases.filter(
    (each) => isSuccessfulRelease(each) || each.Number === project.Current,
  );
  return needed?.map(({ JobVersion }) => JobVersion) ?? [];
}

/** Returns the stored key of each name that users see in a project's variable. */
export const visibleKeys = (
  state: StateReader,
  { Namespace, ID, Edits, Kept = [], Unread = [] }: ProjectRow,
): Map<string, string> => new Map([...Unread, ...Kept, ...bindingsOf(state.job(Namespace, ID)), ...Edits]);

/** Returns the edits of a project's variable that a job does not have yet, because it reads other versions of them. */
export function pendingEdits(project: ProjectRow | undefined, job: Job): ItemKeys {
  const bound = bindingsOf(job);
  return project?.Edits.filter(([name, key]) => (bound.get(name) ?? key) !== key) ?? [];
}

/** Adds what a project's next job version inherits: returning groups' image pins, fixed ports' nodes, and `OnlyStops`. */
export function withProjectHistory(state: StateReader, job: Job, previous: Job | undefined): Job {
  if (!job.Release) return job;
  const project = findProject(state, job.Namespace, job.ID);
  if (!project) return job;

  const allocs = state.allocsByJob(job.Namespace, job.ID).toSorted((a, b) => b.CreateIndex - a.CreateIndex);
  const Groups: Record<string, GroupRelease> = { ...job.Release.Groups };
  for (const group of job.TaskGroups ?? []) {
    const own = Groups[group.Name];
    if (own && !findTaskGroup(previous, group.Name))
      Groups[group.Name] = withEarlierPins(own, group, project.Services ?? []);
  }

  for (const { Name } of job.TaskGroups?.filter(hasFixedAddress) ?? []) {
    const NodeID =
      allocs.find(({ TaskGroup }) => TaskGroup === Name)?.NodeID ?? groupRelease(previous, Name)?.NodeID;
    if (NodeID) Groups[Name] = { ...Groups[Name], NodeID };
  }

  const { OnlyStops: was, ...release } = job.Release;
  const OnlyStops = previous?.Version === job.Version ? was : previous && onlyStops(previous, job);
  return { ...job, Release: { ...release, Groups, ...(OnlyStops && { OnlyStops }) } };
}
