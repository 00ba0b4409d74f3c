// SPDX-License-Identifier: MPL-2.0
// Chooses a release's values between those of the files and those that were set in the cluster.

import type { Job, ReleaseOptions } from '@serai/api';
import { AppError } from '#base';
import {
  bindingsOf,
  itemUses,
  missingSecretError,
  projectVariablePath,
  refilled,
  unversionedKey,
} from '#model';
import {
  clusterKeys,
  currentRelease,
  findProject,
  isSuccessfulRelease,
  jobOfRelease,
  type ProjectRow,
  type StateReader,
} from '#state';
import { editedKey, type NameEdit, nameEdits } from '../jobs/project-edits.ts';
import type { ProjectValues } from '../jobs/project-values.ts';

/** The values that a project's files have, those that the cluster stores, and how the files' were interpolated. */
export interface ValueSources {
  readonly files: ReadonlyMap<string, string>;
  readonly values: ProjectValues;
  readonly options: ReleaseOptions;
}

/**
 * Returns the stored key that a release reads for each variable item, with notes for the user, and adds the files'
 * values to `values`. A value that was set in the cluster wins until the files' own value changes.
 */
export function mergeValues(state: StateReader, job: Job, { files, values, options }: ValueSources) {
  const project = findProject(state, job.Namespace, job.ID);
  const setInCluster = clusterKeys(project);
  const before = new Map(project?.FileKeys);
  const external = new Set(currentRelease(project)?.Inputs.External);
  const names = [...bindingsOf(job).keys()];
  const visible = new Map(names.map((name) => [name, values.keyOf(name)]));
  const inEnvironment = new Set(itemUses(job).flatMap(({ name, variable }) => (variable ? name : [])));
  const hasVariable = values.stored.size > 0;
  const allEdits = nameEdits(project, values);

  const spans = new Map(Object.entries(options.Spans ?? {}));
  const given = [...files].filter(([name]) => visible.has(name));
  const ofFiles = new Map(given.map(([name, value]) => [name, values.add(name, value, spans.get(name))]));
  const { edits, notes } = lastingEdits(allEdits, values.textsIn(ofFiles.values()), options);

  const keys = new Map<string, string>();
  const warnings: string[] = [];
  for (const name of names) {
    const live = setInCluster.get(name) ?? visible.get(name);
    const key = ofFiles.get(name) ?? live;
    if (key === undefined) throw new AppError('invalid', missingSecretError(name, job, hasVariable));

    const base = before.get(name) ?? '';
    const override = values.stored.get(base) === files.get(name) ? setInCluster.get(name) : undefined;
    const own = values.filled(key);
    const edited = own.spans.flatMap(({ Name }) => (edits.has(Name) ? Name : []));
    // An unchanged item that has lost its name keeps its value as a whole.
    const isDetached = override && override !== key && edited.length === 0;
    if (
      isDetached &&
      refilled(values.filled(override), (each) => allEdits.get(each)?.old).value === own.value
    ) {
      values.refilled.delete(override);
      values.spans.delete(override);
    }
    const chosen = files.has(name) ? editedKey(key, override, values, edits) : key;
    keys.set(name, chosen);

    // `compose env` knows a file without interpolated values by its item's name.
    const isPlainFile =
      !inEnvironment.has(name) && own.spans.length + values.filled(chosen).spans.length === 0;
    if (chosen !== key) warnings.push(keptEditWarning(job, name, isPlainFile ? [name] : edited));
    else if (live === undefined || live === key || values.refilled.has(live)) continue;
    else if (live !== base && (setInCluster.has(name) || external.has(name) || !values.owns(name)))
      notes.push(replacedNote(name));
    else notes.push(...outdatedFileNotes(state, project, [name, key]));
  }

  const Replaced = (project?.Edits ?? []).filter(([name, key]) => (keys.get(name) ?? key) !== key);
  const ReplacedNames = values.nameEdits.filter(({ Name }) => !edits.has(Name));
  return {
    keys,
    Files: { Keys: [...ofFiles], Replaced, ReplacedNames },
    notes: [...notes, ...unreadItemNotes(values, keys)],
    warnings: [...new Set(warnings)],
  };
}

/** Says that a release has not applied the files' value of an item. */
const keptEditWarning = ({ Namespace, ID }: Job, name: string, envNames: readonly string[]): string =>
  envNames.length > 0
    ? `${envNames.join(', ')} keeps the value that was set in the cluster: update your files, or discard that value with "serai compose env unset -namespace=${Namespace} -p ${ID} ${envNames.join(' ')}"`
    : `${name} keeps the value that was set in the cluster, which differs from the files. To reset it: serai var patch -out=none -namespace=${Namespace} ${projectVariablePath(ID)} ${name}=VALUE`;

const replacedNote = (name: string): string =>
  `${name} was changed both in the cluster and in the files: the files' value replaces the other`;

/**
 * Returns the cluster's edits of `.env` names that survive a release, and a note for each that a new value in the files
 * replaces.
 */
function lastingEdits(
  allEdits: ReadonlyMap<string, NameEdit>,
  texts: ReadonlyMap<string, readonly string[]>,
  { FixedVariables }: ReleaseOptions,
) {
  const edits = new Map<string, NameEdit>();
  const notes: string[] = [];
  for (const [name, edit] of allEdits) {
    if (edit.value === undefined) continue;
    const others = texts.get(name)?.filter((text) => text !== edit.value) ?? [];
    const isOutdated = others.some((text) => edit.ofFiles.includes(text));
    if (isOutdated && FixedVariables?.includes(name))
      throw new AppError(
        'invalid',
        `${name} was set in the cluster, but the files now use it where that value can't go: update it in .env`,
      );
    if (isOutdated || others.length === 0) edits.set(name, edit);
    else if (!edit.ofFiles.includes(edit.value)) notes.push(replacedNote(name));
  }
  return { edits, notes };
}

/** Returns a note if a release brings back a value that an earlier one replaced, which suggests outdated files. */
function outdatedFileNotes(
  state: StateReader,
  project: ProjectRow | undefined,
  [name, key]: readonly [string, string],
): string[] {
  if (!project) return [];
  const successful = project.Releases.filter(isSuccessfulRelease);
  const last = successful.findLastIndex(
    (each) => bindingsOf(jobOfRelease(state, project, each)).get(name) === key,
  );
  const next = last < 0 ? undefined : successful[last + 1];
  return next && next.Kind !== 'rollback'
    ? [
        `${name} returns to a value that release ${next.Number}${next.By && ` by ${next.By}`} replaced: check that your files are up to date`,
      ]
    : [];
}

/**
 * Returns a note about items that a user added to the project's variable and that no service reads. Only names in the
 * form `service__KEY` count. `read` has the release's items by name, without a version suffix such as `__v2`.
 */
function unreadItemNotes(values: ProjectValues, read: ReadonlyMap<string, string>): string[] {
  const unused = [...values.view().keys()].filter(
    (name) => name.includes('__') && !values.owns(name) && !read.has(unversionedKey(name)),
  );
  return unused.length > 0
    ? [`No service reads ${unused.join(', ')}: to use an item, add it to the Compose file with its value`]
    : [];
}
