// SPDX-License-Identifier: MPL-2.0
// Applies the values that were set in the cluster to the items of a release, a rollback or a revert.

import type { Job, JobSubmission } from '@serai/api';
import {
  bindingsOf,
  concealRoutes,
  isPositionalItem,
  plainSecretTags,
  refilled,
  secretTags,
  unversionedKey,
  wholeValue,
  withBindings,
  withKeys,
} from '#model';
import {
  clusterKeys,
  currentRelease,
  findProject,
  isSuccessfulRelease,
  type ProjectRow,
  restoredInputs,
  type StateReader,
  type Tx,
  updateProject,
  withCurrentRelease,
} from '#state';
import { checkCopy } from './project-copies.ts';
import type { ProjectValues } from './project-values.ts';

/** A value that was set by its name. */
export interface NameEdit {
  /** Undefined if it was unset since. */
  readonly value: string | undefined;
  /** What the files had at that time. */
  readonly old: string;
  /** What they last had. Each use of a name can have its own default. */
  readonly ofFiles: readonly string[];
  /** The earlier values of the name, as far as they are stored. An outdated file may still have one. */
  readonly replaced: readonly string[];
}

type NameEdits = ReadonlyMap<string, NameEdit>;

/** Returns the latest value that was set in the cluster for each `.env` name, with the files' values that it overrides. */
export function nameEdits(project: ProjectRow | undefined, values: ProjectValues): NameEdits {
  const texts = values.textsIn(new Map(project?.FileKeys).values());
  return new Map(
    values.nameEdits.map(({ Name, Key, OldKey }) => {
      const old = values.stored.get(OldKey) ?? '';
      const ofFiles = texts.get(Name) ?? [old];
      const earlier = values.nameEdits.flatMap((each) => (each.Name === Name ? [each.Key, each.OldKey] : []));
      const given = project?.Releases.map(({ Inputs }) => new Map(Inputs.Values).get(Name)) ?? [];
      const replaced = [...earlier, ...given].flatMap((key) => values.stored.get(key ?? '') ?? []);
      return [
        Name,
        { value: values.stored.get(Key ?? ''), old, ofFiles, replaced: [...ofFiles, ...replaced] },
      ];
    }),
  );
}

/** Returns the variables and env files that a release can take from the cluster: those that were set, or else last given. */
export function storedValues(project: ProjectRow | undefined, values: ProjectValues): Map<string, string> {
  const set = new Map(values.nameEdits.map(({ Name, Key }) => [Name, Key]));
  return new Map(
    [...(currentRelease(project)?.Inputs.Values ?? []), ...set].flatMap(([name, key]) => {
      const value = values.stored.get(key ?? '');
      return value === undefined ? [] : [[name, value] as const];
    }),
  );
}

/**
 * Returns the stored key of an item's value after the edits that were made in the cluster. That is `override` if the
 * whole item was set there. Otherwise, the edited `.env` names are interpolated again, and the result is added to
 * `values`.
 */
export function editedKey(
  key: string,
  override: string | undefined,
  values: ProjectValues,
  edits: NameEdits,
): string {
  if (override !== undefined && !values.refilled.has(override)) return override;

  const item = unversionedKey(key);
  let given = values.filled(key);
  if (!values.spans.has(key)) {
    const name = item.replace(/^.*?__/, '');
    if (edits.get(name)?.old === given.value) given = wholeValue(name, given.value);
    else if (override !== undefined && !isPositionalItem(item)) return override;
  }

  const next = refilled(given, (name, text) => {
    const edit = edits.get(name);
    const wasSet =
      values.refilled.has(key) ||
      values.nameEdits.some((each) => each.Name === name && values.stored.get(each.Key ?? '') === text);
    return edit?.value ?? (!wasSet || edit?.ofFiles.includes(text) ? text : edit?.ofFiles[0]);
  });
  return next.value === given.value ? key : values.add(item, next.value, next.spans);
}

/** Moves the route secrets that an earlier version has in its tags to items, if the project keeps its present ones there. */
function withRoutesInItems(state: StateReader, job: Job, values: ProjectValues): Job {
  const set = clusterKeys(findProject(state, job.Namespace, job.ID));
  const present = [...bindingsOf(state.job(job.Namespace, job.ID)).keys(), ...set.keys()];
  if (!present.some((name) => name.startsWith('Ingress_'))) return job;

  const { job: concealed, items } = concealRoutes(job, '');
  return withKeys(concealed, new Map([...items].map(([name, value]) => [name, values.add(name, value)])));
}

/** Returns the job file of the version that a job derives from, unless it shows route secrets that the job conceals. */
export function inheritedSubmission(state: StateReader, job: Job): JobSubmission | null {
  const source = state.jobVersion(job.Namespace, job.ID, job.Version);
  if (source && plainSecretTags(source).length > plainSecretTags(job).length) return null;
  return state.jobSubmission(job.Namespace, job.ID, job.Version) ?? null;
}

/** Makes an earlier version of a project's job read the values that were set in the cluster. */
export function withClusterValues(state: StateReader, job: Job, values: ProjectValues): Job {
  const project = findProject(state, job.Namespace, job.ID);
  const set = clusterKeys(project);
  const edits = nameEdits(project, values);
  return withBindings(withRoutesInItems(state, job, values), (key) =>
    editedKey(key, set.get(unversionedKey(key)), values, edits),
  );
}

/**
 * Returns notes for a rollback to `job`: which values stay as they were set in the cluster, and which old ones return.
 * @throws AppError `conflict` if an old one would return in a copy
 */
export function keptValueNotes(state: StateReader, job: Job, values: ProjectValues): string[] {
  const project = findProject(state, job.Namespace, job.ID);
  const edits = nameEdits(project, values);
  const stored = state.jobVersion(job.Namespace, job.ID, job.Version);
  const own = bindingsOf(stored && withRoutesInItems(state, stored, values));
  const kept = [...bindingsOf(job)].filter(([name, key]) => own.get(name) !== key);
  const { Fixed, Values, Copies = [] } = successfulReleaseOf(project, job)?.Inputs ?? {};
  const keys = new Map(Values);
  for (const copy of Copies) checkCopy(copy, values, values.stored.get(keys.get(copy[1]) ?? ''));
  const fixed = Fixed?.filter((name) => edits.get(name)?.value) ?? [];
  return [
    ...kept.map(([name]) => `${name} keeps the value that was set in the cluster`),
    ...fixed.map((name) => `${name} has its earlier value where only a release can change it`),
  ];
}

const successfulReleaseOf = (project: ProjectRow | undefined, { Version }: Job) =>
  project?.Releases.find((each) => isSuccessfulRelease(each) && each.JobVersion === Version);

/** After a rollback has stored `job`, saves the items that applying the cluster's edits has added, and labels its release. */
export function saveClusterValues(tx: Tx, job: Job, values: ProjectValues): void {
  if (values.nameEdits.length === 0 && secretTags(job).length === 0) return;

  updateProject(tx, job, (project) => {
    // The history can't read values, so it has not recognized the release.
    const source = successfulReleaseOf(project, job);
    const Replaced = project.Edits.filter(([, key]) => values.refilled.has(key));
    if (currentRelease(project)?.Status !== 'running') return project;
    return withCurrentRelease(project, {
      Files: { Keys: [], Replaced },
      ...(source && { Kind: 'rollback', Commit: source.Commit, Inputs: restoredInputs(project, source) }),
    });
  });
  values.save(tx);
}
