// SPDX-License-Identifier: MPL-2.0
// Chooses a release's values. A value that was set by its name wins over the files, and the files over the last release.

import type { Job, ReleaseOptions } from '@serai/api';
import { AppError } from '#base';
import {
  bindingsOf,
  composeCommand,
  isEnvFileName,
  itemUses,
  missingSecretError,
  projectVariablePath,
  refilled,
  standInFor,
  standInSuffix,
  unreadableValueError,
  unversionedKey,
} from '#model';
import {
  clusterKeys,
  currentRelease,
  findProject,
  type ItemKeys,
  isSuccessfulRelease,
  jobOfRelease,
  type ProjectRow,
  type StateReader,
} from '#state';
import { editedKey, type NameEdit, nameEdits, storedValues } from '../jobs/project-edits.ts';
import type { ProjectValues } from '../jobs/project-values.ts';

/** The items that a project's files have, the values that the cluster stores, and how the items were interpolated. */
export interface ValueSources {
  readonly files: ReadonlyMap<string, string>;
  readonly values: ProjectValues;
  readonly options: ReleaseOptions;
}

/**
 * Returns the stored key that a release reads for each variable item, with notes for the user, and adds the files'
 * items to `values`. An item that was written to the variable directly wins until the files' own value changes.
 */
export function mergeValues(state: StateReader, job: Job, sources: ValueSources) {
  const { values, options } = sources;
  const project = findProject(state, job.Namespace, job.ID);
  const setInCluster = clusterKeys(project);
  const before = new Map(project?.FileKeys);
  const external = new Set(currentRelease(project)?.Inputs.External);
  const variables = new Map(itemUses(job).map(({ name, variable }) => [name, variable]));
  const visible = new Map(variables.keys().map((name) => [name, values.keyOf(name)]));
  const hasVariable = values.stored.size > 0;
  const allEdits = nameEdits(project, values);
  const edits = new Map([...allEdits].filter(([, { value }]) => value !== undefined));

  const ofFiles = addItems(project, job, sources);
  const texts = values.textsIn(ofFiles.values());
  const keys = new Map<string, string>();
  const notes: string[] = [];
  const warnings: string[] = [];
  for (const [name, variable = name] of variables) {
    const live = setInCluster.get(name) ?? visible.get(name);
    const key = ofFiles.get(name) ?? live;
    if (key === undefined) throw new AppError('invalid', missingSecretError(name, job, hasVariable));

    const own = values.filled(key);
    const set = setInCluster.get(name);
    // A literal or a secret file has no interpolated name, and was set by its own.
    const ownName = [name, variable].find((each) => edits.get(each)?.value === values.filled(set).value);
    if (set && ownName && own.spans.length === 0 && !values.refilled.has(set)) {
      texts.set(ownName, [...(texts.get(ownName) ?? []), own.value]);
      keys.set(name, set);
      continue;
    }

    const base = before.get(name) ?? '';
    const override = ofFiles.has(name) && values.stored.get(base) === own.value ? set : undefined;
    const isEdited = own.spans.some(({ Name }) => edits.has(Name));
    // An unchanged item that has lost its name keeps its value as a whole.
    const isDetached = override && override !== key && !isEdited;
    if (
      isDetached &&
      refilled(values.filled(override), (each) => allEdits.get(each)?.old).value === own.value
    ) {
      values.refilled.delete(override);
      values.spans.delete(override);
    }
    const chosen = ofFiles.has(name) ? editedKey(key, override, values, edits) : key;
    keys.set(name, chosen);

    if (chosen !== key) warnings.push(...(isEdited ? [] : [keptItemWarning(job, name)]));
    else if (live === undefined || live === key || values.refilled.has(live)) continue;
    else if (live !== base && (set || external.has(name) || !values.owns(name)))
      notes.push(
        `${name} was changed both in the cluster and in the files: the files' value replaces the other`,
      );
    else notes.push(...outdatedFileNotes(state, project, [name, key]));
  }

  for (const [name, edit] of edits) warnings.push(...keptEditWarnings(job, [name, edit], texts, options));
  const Replaced = (project?.Edits ?? []).filter(([name, key]) => (keys.get(name) ?? key) !== key);
  const others = [...before].filter(([name]) => !variables.has(name));
  return {
    keys,
    ofFiles,
    Files: { Keys: [...ofFiles, ...carriedItems(others, texts, { edits, values })], Replaced },
    notes: [...notes, ...unreadItemNotes(values, keys)],
    warnings,
  };
}

/**
 * Adds the items of the Compose files to `values`, and returns their keys. A variable that the conversion took from the
 * cluster gets its stored value: it may have been a placeholder for a value that the user can't read, or be outdated.
 */
function addItems(
  project: ProjectRow | undefined,
  job: Job,
  { files, values, options }: ValueSources,
): Map<string, string> {
  const stored = storedValues(project, values);
  const fromCluster = new Map(Object.entries(options.ClusterValues ?? {}));
  for (const [name, value] of fromCluster) {
    if (value === stored.get(name) || isEnvFileName(name)) continue;
    // A differing value is replaced below, unless the job itself depends on it, as on an image's tag.
    if (stored.has(name) && !options.FixedVariables?.includes(name)) continue;
    throw value === standInFor(name)
      ? new AppError('denied', unreadableValueError(name))
      : new AppError('conflict', `${name} has changed in the cluster since the files were read: try again`);
  }

  const spans = new Map(Object.entries(options.Spans ?? {}));
  // Any other text is a default, or an env file's own.
  const storedText = (name: string, text: string) =>
    fromCluster.get(name) === text ? stored.get(name) : undefined;

  const read = bindingsOf(job);
  const keys = new Map<string, string>();
  for (const [item, text] of files) {
    if (!read.has(item)) continue;
    const own = refilled({ value: text, spans: spans.get(item) ?? [] }, storedText);
    const unfilled =
      own.value.includes(standInSuffix) &&
      fromCluster.keys().find((name) => own.value.includes(standInFor(name)));
    if (unfilled) throw new AppError('denied', unreadableValueError(unfilled));
    keys.set(item, values.add(item, own.value, spans.has(item) ? own.spans : null));
  }
  return keys;
}

/**
 * Updates the items that a release leaves out, such as those of other services, and returns the new keys. They get each
 * value from `env set` that the released files now have too (`texts`), so that `env unset` can't return to an older one.
 */
function carriedItems(
  others: ItemKeys,
  texts: ReadonlyMap<string, readonly string[]>,
  { edits, values }: { readonly edits: ReadonlyMap<string, NameEdit>; readonly values: ProjectValues },
): ItemKeys {
  const setValueInFiles = (name: string) => texts.get(name)?.find((text) => text === edits.get(name)?.value);
  return others.flatMap(([item, key]) => {
    const given = values.filled(key);
    const next = refilled(given, setValueInFiles);
    return next.value === given.value ? [] : [[item, values.add(item, next.value, next.spans)] as const];
  });
}

/**
 * Returns a warning if the files still have a value that `env set` has replaced. `texts` are their values by name.
 * @throws AppError `conflict` if they have a new one, or the job itself depends on the name, since a value would be lost
 */
function keptEditWarnings(
  job: Job,
  [name, { value, replaced }]: readonly [string, NameEdit],
  texts: ReadonlyMap<string, readonly string[]>,
  { Values, ClusterValues, FixedVariables }: ReleaseOptions,
): string[] {
  const fromCluster = Object.keys(ClusterValues ?? {});
  const isFixed = FixedVariables?.includes(name);
  const given = new Map(Object.entries(Values ?? {})).get(name);
  const own = given ? [given] : (texts.get(name) ?? (given === undefined ? [] : [given]));
  const others = own.filter((text) => text !== value);
  if (others.length === 0 || fromCluster.includes(name)) return [];

  const unset = composeCommand(job, `env unset ${name}`);
  const areAllOutdated = others.every((text) => replaced.includes(text));
  if (isFixed || !areAllOutdated)
    throw new AppError(
      'conflict',
      `${name} was set in the cluster, and your files or shell have another value. To keep the cluster's, remove yours. To use yours, run "${composeCommand(job, `env set ${name}=VALUE`)}", release it, and only then let the files decide again with "${unset}", which returns to the last release's value`,
    );
  // The stored copy of an env file is as old as its last release.
  if (given === undefined && fromCluster.some(isEnvFileName)) return [];
  return [
    `${name} keeps the value that was set in the cluster: remove the old one from your files, or return to it with "${unset}"`,
  ];
}

/** Says that a release has not applied the files' value of an item that was written to the variable directly. */
const keptItemWarning = ({ Namespace, ID }: Job, name: string): string =>
  `${name} keeps the value that was set in the cluster, which differs from the files. To reset it: serai var patch -out=none -namespace=${Namespace} ${projectVariablePath(ID)} ${name}=VALUE`;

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
