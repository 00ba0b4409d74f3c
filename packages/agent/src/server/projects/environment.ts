// SPDX-License-Identifier: MPL-2.0
// An edit of a project's variable: stores the new values beside the old ones, and rolls them out like a release.

import type { Job, Operation, Variable } from '@serai/api';
import { AppError } from '#base';
import {
  bindingsOf,
  environmentSizeError,
  hasHandwrittenReader,
  hasSharedGroups,
  projectLock,
  projectVariablePath,
  unversionedKey,
  withKeys,
  withRelease,
} from '#model';
import {
  currentRelease,
  findProject,
  type ItemKeys,
  openOperations,
  type ProjectRow,
  pendingEdits,
  type StateReader,
  type Tx,
  touchProjectVariable,
  updateProject,
  withCurrentRelease,
} from '#state';
import type { Principal } from '../authz/principal.ts';
import type { Stamp } from '../core/stamp.ts';
import type { JobContext } from '../jobs/context.ts';
import { ProjectValues } from '../jobs/project-values.ts';
import { callerName, operationView, startOperation } from '../operations/start.ts';
import { onProject, type ProjectName } from './context.ts';
import { storeVersion } from './job-steps.ts';
import { type Change, isPaused, projectJob, type RolloutKind, rolloutKind } from './rollout.ts';
import type { Rollout } from './rollout-data.ts';

interface EnvironmentArgs extends ProjectName {
  readonly Edits: ItemKeys;
}

/** The operation that rolls out edited values. The servers start it, since writing the variable is permission enough. */
export const environmentKind: RolloutKind<EnvironmentArgs> = {
  ...rolloutKind('project-environment', 'submit-job', planEdits),
  onEnd: (tx, { Args, Data, IsCanceled }) => {
    // The variable must not show values that were rolled back. Those that were never tried are followed up.
    if (!IsCanceled && Data.Outcome !== 'failed') return;
    const own = new Map(Args.Edits);
    updateProject(tx, Args, (project) => ({
      ...project,
      Edits: project.Edits.filter(([name, key]) => own.get(name) !== key),
      NameEdits: (project.NameEdits ?? []).filter(({ Pending }) =>
        Pending.every(([name, key]) => own.get(name) !== key),
      ),
    }));
    touchProjectVariable(tx, Args);
  },
};

/** Whether edits can be rolled out to a job now. A new version would run a finished batch job again. */
export const canRollOutEdits = (state: StateReader, job: Job): boolean =>
  !job.Stop && !(job.Type.endsWith('batch') && job.Status === 'dead') && !isPaused(state, job);

/** Returns the unfinished rollout of an edit of one of the named variable items, if there is one. */
export function openEditOf(
  state: StateReader,
  project: ProjectName,
  names: readonly string[],
): Operation | null {
  const open = openOperations(state, projectLock(project)).filter(
    ({ Kind, Args }) =>
      Kind === environmentKind.name && (Args as EnvironmentArgs).Edits.some(([name]) => names.includes(name)),
  );
  const newest = open.toSorted((a, b) => a.CreateIndex - b.CreateIndex).at(-1);
  return newest ? operationView(state, newest) : null;
}

/** Queues the rollout of edited items of a project's variable. */
export function startEdits(tx: Tx, args: EnvironmentArgs, causedBy: string, stamp: Stamp): Operation {
  const common = onProject(tx, args, 'environment change');
  return startOperation(tx, { ...common, kind: environmentKind, args, by: null, causedBy }, stamp);
}

/** Returns the job version that reads the operation's edited values, or undefined if none can or needs to be rolled out. */
function planEdits(state: StateReader, run: Rollout<EnvironmentArgs>): Change | undefined {
  const { Namespace, ID, Edits } = run.args;
  const current = state.job(Namespace, ID);
  if (!current || !canRollOutEdits(state, current)) return undefined;
  const open = new Map(pendingEdits(findProject(state, Namespace, ID), current));
  const due = new Map(Edits.filter(([name, key]) => open.get(name) === key));
  if (due.size === 0) return undefined;

  // The code is the same, so its schema migrations don't run again.
  const job = withKeys(withRelease(current, current), due);
  const before = currentRelease(findProject(state, Namespace, ID));
  const store: Change['store'] = (tx, stamp) => {
    const stored = storeVersion(tx, run, { job, stamp });
    updateProject(tx, stored, (project) => {
      const release = currentRelease(project);
      if (!before || release?.JobVersion !== stored.Version) return project;
      const { Commit, Inputs } = before;
      return withCurrentRelease(project, { Kind: 'environment', Commit, Inputs });
    });
    return stored;
  };
  return { job, store };
}

/** Returns the project whose variable this is, if any. */
export function projectOfVariable(
  state: StateReader,
  { Namespace, Path }: Pick<Variable, 'Namespace' | 'Path'>,
): ProjectRow | undefined {
  const prefix = projectVariablePath('');
  return Path.startsWith(prefix) ? findProject(state, Namespace, Path.slice(prefix.length)) : undefined;
}

interface EnvironmentEdit {
  readonly project: ProjectRow;
  readonly variable: Pick<Variable, 'Items'>;
  readonly caller: Principal;
  readonly stamp: Stamp;
  readonly values?: ProjectValues;
  /** The variable items in which only the parts from `.env` names have changed. */
  readonly refilled?: ReadonlySet<string>;
}

/**
 * Replaces the items that users see in a project's variable, and returns the operation that rolls them out, if one is
 * needed. A changed value gets a new key. An item that a service reads stays if it is left out.
 */
export function editEnvironment(
  context: Pick<JobContext, 'keyring' | 'options' | 'clock'>,
  tx: Tx,
  {
    project,
    variable,
    caller,
    stamp,
    values = new ProjectValues(context, tx, project),
    refilled,
  }: EnvironmentEdit,
): Operation | null {
  const { Namespace, ID } = project;
  const job = projectJob(tx, project);
  const before = values.view();
  const bound = bindingsOf(job);
  const written = Object.entries(variable.Items ?? {}).filter((item) => !isStoredKey(item, before, values));
  const items = new Map([...[...before].filter(([name]) => bound.has(name)), ...written]);
  const tooLarge = environmentSizeError(items);
  if (tooLarge) throw new AppError('invalid', tooLarge);

  for (const name of before.keys()) if (!values.owns(name) && !items.has(name)) values.stored.delete(name);
  const changed = new Map<string, string>();
  // Until a release has succeeded, only the job says what the files have.
  const ofFiles = new Map([...bound, ...(project.FileKeys ?? [])]);
  for (const [name, value] of [...items].filter((item) => before.get(item[0]) !== item[1])) {
    const awaited = bound.get(name);
    if (hasHandwrittenReader(job) || hasSharedGroups(job))
      storeUnderPlainName(values, ofFiles, [name, value]);
    // The job was registered before its variable was written.
    if (awaited && !values.stored.has(awaited)) values.stored.set(awaited, value);
    else if (!values.owns(name)) values.stored.set(name, value);
    else changed.set(name, values.add(name, value));
  }
  for (const [name, key] of changed)
    if (refilled?.has(name) && values.spans.has(key)) values.refilled.add(key);
    else values.refilled.delete(key);

  const stays = ([name]: ItemKeys[number]): boolean => before.has(name) && items.has(name);
  const isPending = ([name, key]: ItemKeys[number]): boolean => !changed.has(name) || bound.get(name) !== key;
  const known = new Map(project.FileKeys);
  tx.put('projects', {
    ...project,
    Edits: [...new Map([...project.Edits.filter(stays), ...changed])].filter(isPending),
    Kept: [
      ...new Map([...(project.Kept ?? []).filter(stays), ...[...changed].filter((edit) => !isPending(edit))]),
    ],
    Unread: (project.Unread ?? []).filter(stays),
    FileKeys: [...ofFiles].filter(([name]) => known.has(name) || changed.has(name)),
  });
  values.save(tx);

  const Edits = [...changed].filter((edit) => bound.has(edit[0]) && isPending(edit));
  return Edits.length > 0 ? startEdits(tx, { Namespace, ID, Edits }, callerName(caller), stamp) : null;
}

/**
 * Whether a written item repeats a live value under a stored key, such as `web__KEY__v2`.
 * @throws AppError `invalid` if it has another value, which no service would get
 */
function isStoredKey(
  [key, value]: readonly [string, string],
  live: ReadonlyMap<string, string>,
  values: ProjectValues,
): boolean {
  const name = unversionedKey(key);
  if (name === key || !values.owns(key) || live.has(key)) return false;
  if (value === live.get(name)) return true;
  throw new AppError('invalid', `no service of the project would get ${key}: leave it out, and set ${name}`);
}

/**
 * Stores a value under its unversioned name, since a handwritten template or a job from an old conversion can read no
 * other key. The files' value moves to a new key.
 */
function storeUnderPlainName(
  values: ProjectValues,
  ofFiles: Map<string, string>,
  [name, value]: readonly [string, string],
): void {
  const old = values.stored.get(name);
  values.spans.delete(name);
  values.stored.set(name, value);
  if (old !== undefined && ofFiles.get(name) === name) ofFiles.set(name, values.add(name, old));
}
