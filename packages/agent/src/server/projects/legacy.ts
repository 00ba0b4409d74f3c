// SPDX-License-Identifier: MPL-2.0
// Handles what Serai 0.4.0 leaves in a project: job changes that no operation made, unrecorded edits, and aliases. An
// alias is a key such as `web__KEY__v2`, under which it showed a changed value. Scripts and other jobs may still use it.

import { AppError } from '#base';
import { projectVariablePath, unversionedKey } from '#model';
import type { StateReader } from '#state';
import { findProject, findVariable, jobKey, jobOfRelease, type ProjectRow, type Tx } from '#state';
import type { ProjectName } from './context.ts';
import type { Run } from './job-steps.ts';

type Items = ReadonlyMap<string, string>;

/** Returns the live value of each alias of a project. */
export function aliasItems({ IsAdopted, Aliases = [] }: ProjectRow, live: Items): Items {
  const items = new Map<string, string>();
  for (const alias of IsAdopted ? Aliases : []) {
    const value = live.get(unversionedKey(alias));
    if (value !== undefined) items.set(alias, value);
  }
  return items;
}

/**
 * Resolves the aliases in a write to a project's variable. A changed alias sets its plain name, unless that is changed
 * too. The alias's value is then `outdated`, and later writes of it are ignored, since an exported file still has it.
 */
export function withoutAliases(
  project: ProjectRow,
  { live, stored }: { readonly live: Items; readonly stored: Items },
  written: Items,
): { readonly items: Items; readonly outdated: Items } {
  const items = new Map(written);
  const outdated = new Map<string, string>();
  const keys = new Map(project.OutdatedAliases);
  for (const [alias, current] of aliasItems(project, live)) {
    const name = unversionedKey(alias);
    const plain = written.get(name);
    const value = written.get(alias) ?? current;
    const ignored = stored.get(keys.get(alias) ?? '');
    if (plain !== undefined && plain !== current) outdated.set(alias, value);
    else if (value !== current && (value !== ignored || plain === undefined)) items.set(name, value);
    else if (ignored !== undefined) outdated.set(alias, ignored);
    items.delete(alias);
  }
  return { items, outdated };
}

/** Deletes the record of a project whose job a leader of Serai 0.4.0 has purged. */
export function deleteOrphanedRecord(tx: Tx, { Namespace, ID }: ProjectName): void {
  const key = jobKey(Namespace, ID);
  if (tx.get('projects', key) && !findProject(tx, Namespace, ID)) tx.delete('projects', key);
}

/**
 * Whether a leader of Serai 0.4.0, which runs no operations, has changed or purged the job since this operation began.
 * `UnrecordedIndex` is the index of its last change. Its purge deletes the job but leaves the row in `projects`.
 */
export function wasChangedByLegacyLeader(
  state: StateReader,
  { args: { Namespace, ID }, stored }: Run,
): boolean {
  const project = findProject(state, Namespace, ID);
  return project
    ? (project.UnrecordedIndex ?? 0) > stored().CreateIndex
    : state.get('projects', jobKey(Namespace, ID)) !== undefined;
}

/** @throws AppError `conflict` if going on would overwrite newer work */
export function checkNotChangedByLegacyLeader(state: StateReader, run: Run): void {
  if (wasChangedByLegacyLeader(state, run))
    throw new AppError(
      'conflict',
      'its job was changed while a server of an earlier release was the leader: run the command again if it is still wanted',
    );
}

/** Whether a project's variable was written after its last release by Serai 0.4.0, which did not record edits. */
export function mayHaveUnrecordedEdits(state: StateReader, project: ProjectRow | undefined): boolean {
  const hasKnownFiles = project?.Releases.some(({ Inputs }) => Inputs.Profiles !== null);
  if (!project?.IsAdopted || hasKnownFiles) return false;
  const last = project.Releases.findLast(({ Kind, OperationID }) => Kind === 'release' && OperationID === '');
  const variable = findVariable(state, {
    namespace: project.Namespace,
    path: projectVariablePath(project.ID),
  });
  return (variable?.ModifyIndex ?? 0) > (jobOfRelease(state, project, last)?.JobModifyIndex ?? 0);
}

/** Says that a release replaces a value that may be an edit from Serai 0.4.0. */
export const unrecordedEditNote = (name: string): string =>
  `${name} may have been edited in the cluster before the upgrade: the files' value replaces it, and "serai compose rollback" brings it back`;
