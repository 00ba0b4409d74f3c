// SPDX-License-Identifier: MPL-2.0
// Derives what Serai 0.3.0 to 0.5.0 did not record about a Compose project, and what their nodes need. Pure.

import type { Allocation, GroupRelease, Job, Task } from '@serai/api';
import {
  bindingsOf,
  findServiceTask,
  hasSharedGroups,
  itemUses,
  unversionedKey,
  variablesComment,
  writableSources,
} from '#model';
import type { StateReader } from '../../reader.ts';
import type { ProjectRow } from '../../tables/project-rows.ts';
/** Returns the variable names that the CLI of Serai 0.4.0 lists in the first line of a job version's source. */
export function variablesInSource(state: StateReader, job: Job): string[] | undefined {
  const [first = ''] = state.jobSubmission(job.Namespace, job.ID, job.Version)?.Source.split('\n', 1) ?? [];
  return first.startsWith(variablesComment) ? first.slice(variablesComment.length).split(' ') : undefined;
}

/** Whether a mounted path may be missing on its node. Serai 0.3.0 mounted a laptop's read-only files from there. */
export const mayBeLaptopPath = (job: Job, task: Task, source: string): boolean =>
  hasSharedGroups(job) && !writableSources(task).includes(source);

/** Infers a group's `StartsInTime`. Serai 0.5.0 let no late instance of its own projects become healthy. */
export const inferredStartsInTime = (allocs: readonly Allocation[], job: Job | undefined): boolean =>
  job?.Release?.ChecksImages === true && allocs.some(({ DeploymentStatus }) => DeploymentStatus?.Healthy);

/** Whether nodes of Serai 0.5.0, which have one rule for all groups, wait until the healthy deadline to fail one. */
export const legacyKeepsDeadline = (groups: readonly GroupRelease[], checksImages: boolean): boolean =>
  !checksImages || !groups.some(({ StartsInTime }) => StartsInTime);

/**
 * Returns the keys such as `web__KEY__v2` that a job of Serai 0.4.0 reads. A project gets its record at the latest with
 * its next job version, so that job is among the newest two.
 */
export function legacyAliases(state: StateReader, { Namespace, ID }: Job): string[] {
  const newest = state.jobVersions(Namespace, ID).slice(0, 2);
  const keys = new Set(newest.flatMap((job) => [...bindingsOf(job).values()]));
  return [...keys].filter((key) => key !== unversionedKey(key));
}

/**
 * Records the values that the CLI of Serai 0.3.0 has released as those of the files, not as edits. That CLI writes them
 * like an edit, and then raises `compose_secrets` of their tasks.
 */
export function withOverwrittenValues(project: ProjectRow, previous: Job | undefined, job: Job): ProjectRow {
  if (!previous || !hasSharedGroups(previous) || !hasSharedGroups(job) || job.Release?.IsRollback)
    return project;
  const revision = (of: Job, service: string): number =>
    Number(findServiceTask(of, service)?.Meta?.['compose_secrets'] ?? 0);
  const uses = itemUses(job).filter(({ service }) => revision(job, service) > revision(previous, service));
  const keys = new Map(uses.map(({ name, key }) => [name, key]));
  return {
    ...project,
    Kept: (project.Kept ?? []).filter(([name]) => !keys.has(name)),
    FileKeys: [...new Map([...(project.FileKeys ?? []), ...keys])],
  };
}
