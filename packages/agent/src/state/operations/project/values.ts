// SPDX-License-Identifier: MPL-2.0
// Which value of a variable item is live. One that was set in the cluster belongs to the project, not a release: it stays
// until it is set again, or a release replaces it. Only its own failure undoes it. Pure.

import type { Job } from '@serai/api';
import { bindingsOf, itemUses } from '#model';
import type { FileValues, ItemKeys, NameEditRow, ProjectRow, ReleaseRow } from '../../tables/project-rows.ts';

/** Returns the stored key of each value that was set in the cluster, whether or not a service reads it now. */
export const clusterKeys = (project: ProjectRow | undefined): Map<string, string> =>
  new Map([...(project?.Kept ?? []), ...(project?.Edits ?? [])]);

/** Returns the names of the pending edits that a job reads. */
export function editedIn({ Edits }: ProjectRow, job: Job): string[] {
  const bound = bindingsOf(job);
  return Edits.flatMap(([name, key]) => (bound.get(name) === key ? name : []));
}

const nameEditsExcept = ({ NameEdits = [] }: ProjectRow, known: readonly NameEditRow[] = []): NameEditRow[] =>
  NameEdits.filter(({ Name, Key }) => !known.some((each) => each.Name === Name && each.Key === Key));

/**
 * Updates a project's value records after a job has succeeded. The pending edits that it reads become `Kept`, those
 * that its files have replaced are dropped, and the files' keys are remembered.
 */
export function withSettledValues(
  project: ProjectRow,
  job: Job,
  { Files: files, Edited, Inputs, Kind }: Pick<ReleaseRow, 'Kind' | 'Files' | 'Edited' | 'Inputs'>,
): ProjectRow {
  const bound = bindingsOf(job);
  const replaced = new Map(files?.Replaced);
  // The other kinds inherit their inputs, which may not be those of today's files.
  const external = Kind === 'release' ? (Inputs.External ?? []) : [];
  const setInCluster = new Set([...editedIn(project, job), ...(Edited ?? []), ...external]);
  const applied = [...bound].filter(([name]) => setInCluster.has(name));
  const kept = (project.Kept ?? []).filter(([name, key]) => (bound.get(name) ?? key) === key);
  return {
    ...project,
    Edits: project.Edits.filter(([name, key]) => bound.get(name) !== key && replaced.get(name) !== key),
    Kept: [...new Map([...kept, ...applied])],
    NameEdits: (project.NameEdits ?? []).map((edit) =>
      edit.Pending.some(([name, key]) => bound.get(name) === key) ? { ...edit, Pending: [] } : edit,
    ),
    FileKeys: [...new Map([...(project.FileKeys ?? []), ...(files?.Keys ?? [])])],
  };
}

/** What a project records about its values. */
export type ValueRecords = Required<Pick<ProjectRow, 'Edits' | 'Kept' | 'FileKeys'>> &
  Pick<ProjectRow, 'NameEdits'>;

/** Restores a project's value records from `before`, for a job that is rolled back after its success. Pending edits stay. */
export function withUnsettledValues(project: ProjectRow, job: Job, before: ValueRecords): ProjectRow {
  const bound = bindingsOf(job);
  const isBound = ([name]: ItemKeys[number]): boolean => bound.has(name);
  return {
    ...project,
    Edits: [...new Map([...before.Edits.filter(isBound), ...project.Edits])],
    Kept: [...before.Kept.filter(isBound), ...(project.Kept ?? []).filter((each) => !isBound(each))],
    FileKeys: before.FileKeys,
    NameEdits: [...(before.NameEdits ?? []), ...nameEditsExcept(project, before.NameEdits)],
  };
}

/** Guesses the files' values for a job that was registered directly: the new keys that it reads, unless they are edits. */
export function assumedFileValues(project: ProjectRow, previous: Job | undefined, job: Job): FileValues {
  const before = bindingsOf(previous);
  const set = clusterKeys(project);
  const known = new Map(project.FileKeys);
  const Keys = [...bindingsOf(job)].filter(
    ([name, key]) =>
      set.get(name) !== key && (!known.has(name) || (!job.Release?.IsRollback && before.get(name) !== key)),
  );
  return { Keys, Replaced: [] };
}

/**
 * Returns the items that stay in a project's variable although the new job does not read them, since they may exist
 * nowhere else. Environment variables that the files define are not kept.
 */
export function unreadAfter(
  { Unread = [] }: ProjectRow,
  of: { readonly previous: Job | undefined; readonly job: Job; readonly ofFiles: ReadonlySet<string> },
): ItemKeys {
  const unread = new Map(Unread);
  const bound = bindingsOf(of.job);
  for (const { name, key, variable } of of.previous ? itemUses(of.previous) : [])
    if (!variable || !of.ofFiles.has(name)) unread.set(name, key);
  return [...unread].filter(([name]) => !bound.has(name));
}
