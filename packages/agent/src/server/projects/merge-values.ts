// SPDX-License-Identifier: MPL-2.0
// Chooses a release's values between those of the files and those that were set in the cluster.

import type { Job, ReleaseOptions } from '@serai/api';
import { AppError } from '#base';
import { bindingsOf, missingSecretError, projectVariablePath, refilled, unversionedKey } from '#model';
import {
  clusterKeys,
  currentRelease,
  type FileValues,
  findProject,
  findVariable,
  isGoodRelease,
  jobOfRelease,
  type ProjectRow,
  type StateReader,
} from '#state';
import { keptEditWarning } from '../admission/project-jobs.ts';
import type { ProjectValues } from '../jobs/project-values.ts';
import { editedNames, namedItems } from './env-names.ts';

/** Returns the key that a release reads for each name, and adds the files' values to `values`. */
export function mergeValues(
  state: StateReader,
  job: Job,
  {
    files,
    values,
    spans,
  }: {
    readonly files: ReadonlyMap<string, string>;
    readonly values: ProjectValues;
    readonly spans?: ReleaseOptions['Spans'];
  },
): {
  readonly keys: ReadonlyMap<string, string>;
  readonly Files: FileValues;
  readonly notes: string[];
  readonly warnings: string[];
} {
  const project = findProject(state, job.Namespace, job.ID);
  const [set, before] = [clusterKeys(project), new Map(project?.FileKeys)];
  const external = new Set(currentRelease(project)?.Inputs.External);
  const [keys, ofFiles] = [new Map<string, string>(), new Map<string, string>()];
  const notes: string[] = [];
  const warnings: string[] = [];
  const edits = nameEdits(state, project, values);
  const spansOf = new Map(Object.entries(spans ?? {}));
  const Carried: string[] = [];
  for (const name of bindingsOf(job).keys()) {
    const [value, live, base] = [
      files.get(name),
      set.get(name) ?? values.keyOf(name),
      before.get(name) ?? '',
    ];
    const key = value === undefined ? live : values.add(name, value, spansOf.get(name));
    if (key === undefined)
      throw new AppError('invalid', missingSecretError(name, job, values.stored.size > 0));
    keys.set(name, key);
    if (value !== undefined) ofFiles.set(name, key);

    const edited = values.spans.get(key)?.flatMap(({ Name }) => (edits.has(Name) ? Name : []));
    const isUnchanged = value === undefined || (live !== undefined && values.stored.get(base) === value);
    const carried = isUnchanged ? key : keyWithEdits(key, values, edits);
    if (carried !== key) {
      keys.set(name, carried);
      Carried.push(name);
      warnings.push(keptEditWarning(job, name, edited));
      continue;
    }

    if (live === undefined || live === key) continue;
    if (set.has(name) && values.stored.get(base) === value) {
      keys.set(name, live);
      warnings.push(keptEditWarning(job, name, edited));
    } else if (live !== base && (set.has(name) || external.has(name) || !values.owns(name)))
      notes.push(
        `${name} was changed both in the cluster and in the files: the files' value replaces the other`,
      );
    else if (!set.has(name) && mayHaveEarlierEdits(state, project)) notes.push(unknownOriginNote(name));
    else notes.push(...returnNotes(state, project, [name, key]));
  }
  const Replaced = (project?.Edits ?? []).filter(([name, key]) => (keys.get(name) ?? key) !== key);
  notes.push(...unusedNotes(values, keys));
  return { keys, Files: { Keys: [...ofFiles], Replaced, Carried }, notes, warnings: [...new Set(warnings)] };
}

type NameEdits = ReturnType<typeof editedNames>;

function nameEdits(state: StateReader, project: ProjectRow | undefined, values: ProjectValues): NameEdits {
  const current = project && state.job(project.Namespace, project.ID);
  const items = current ? namedItems(current, project, values) : [];
  return editedNames(items.filter(({ isRecorded }) => isRecorded));
}

/**
 * Gives a new or changed item the values that were set in the cluster, and returns its key. Otherwise an old .env would
 * bring a rotated password back in a new service, or in a URL whose host has changed.
 */
function keyWithEdits(key: string, values: ProjectValues, edits: NameEdits): string {
  const given = { value: values.stored.get(key) ?? '', spans: values.spans.get(key) ?? [] };
  const next = refilled(given, (name, text) =>
    edits.get(name)?.ofFiles === text ? edits.get(name)?.live : text,
  );
  return next.value === given.value ? key : values.add(unversionedKey(key), next.value, next.spans);
}

/** Serai 0.4.0 overwrote the files' value with an edit. Its releases wrote the variable first, so a later write may be one. */
function mayHaveEarlierEdits(state: StateReader, project: ProjectRow | undefined): boolean {
  const hasKnownFiles = project?.Releases.some(({ Inputs }) => Inputs.Profiles !== null);
  if (!project?.IsAdopted || hasKnownFiles) return false;
  const last = project.Releases.findLast(({ Kind, OperationID }) => Kind === 'release' && OperationID === '');
  const variable = findVariable(state, {
    namespace: project.Namespace,
    path: projectVariablePath(project.ID),
  });
  return (variable?.ModifyIndex ?? 0) > (jobOfRelease(state, project, last)?.JobModifyIndex ?? 0);
}

const unknownOriginNote = (name: string): string =>
  `${name} may have been edited in the cluster before the upgrade: the files' value replaces it, and "serai compose rollback" brings it back`;

/** Outdated files look like any other change, except that the project has had their value before. */
function returnNotes(
  state: StateReader,
  project: ProjectRow | undefined,
  [name, key]: readonly [string, string],
): string[] {
  if (!project) return [];
  const good = project.Releases.filter(isGoodRelease);
  const last = good.findLastIndex((each) => bindingsOf(jobOfRelease(state, project, each)).get(name) === key);
  const next = last < 0 ? undefined : good[last + 1];
  return next && next.Kind !== 'rollback'
    ? [
        `${name} returns to a value that release ${next.Number}${next.By && ` by ${next.By}`} replaced: check that your files are up to date`,
      ]
    : [];
}

function unusedNotes(values: ProjectValues, read: ReadonlyMap<string, string>): string[] {
  const unused = [...values.view().keys()].filter(
    (name) => name.includes('__') && !values.owns(name) && !read.has(unversionedKey(name)),
  );
  return unused.length > 0
    ? [`No service reads ${unused.join(', ')}: to use an item, add it to the Compose file with its value`]
    : [];
}
