// SPDX-License-Identifier: MPL-2.0
// Project.Env: sets `.env` names by editing all items of the project's variable that use them.

import type { Job, Project_Env } from '@serai/api';
import { AppError, must } from '#base';
import { isValidSecretOption } from '#ingress';
import {
  bindingsOf,
  composeCommand,
  environmentSizeError,
  hasCopy,
  interpolatedName,
  isEnvFileName,
  isMountedFileItem,
  itemUses,
  plainSecretTags,
  projectVariablePath,
  refilled,
  tasksOf,
} from '#model';
import {
  currentRelease,
  findProject,
  findVariable,
  type ItemKeys,
  type NameEditRow,
  type ProjectRow,
  pendingEdits,
  type StateReader,
  touchProjectVariable,
} from '#state';
import type { AccessGuard } from '../authz/guard.ts';
import type { Args, Reply } from '../core/endpoint.ts';
import { namespaceOf } from '../core/query.ts';
import { stampFor } from '../core/stamp.ts';
import { holdersOf } from '../jobs/project-copies.ts';
import { storedValues } from '../jobs/project-edits.ts';
import { ProjectValues } from '../jobs/project-values.ts';
import type { ProjectContext } from './context.ts';
import { type NamedItem, namedItems, nameUses } from './env-names.ts';
import { undoingChanges } from './env-undo.ts';
import { editEnvironment, openEditOf } from './environment.ts';
import { retryWithNewValues, storeFirstValues } from './git-values.ts';
import { projectJob } from './rollout.ts';

/** Number of earlier edits of a name that stay: the last successful one, and one that is rolling out. */
const keptEditsPerName = 2;

/** The new value of each `.env` name, or null to return to the files' value. */
type Changes = ReadonlyMap<string, string | null>;

/** Sets or unsets `.env` names in every item of a project's variable that uses them, and starts the rollout. */
export async function editNames(
  context: ProjectContext,
  request: Args<typeof Project_Env>,
  guard: AccessGuard,
): Promise<Reply<typeof Project_Env>> {
  const name = { Namespace: namespaceOf(request), ID: request.JobID };
  const place = { namespace: name.Namespace, path: projectVariablePath(name.ID) };
  for (const capability of ['read', 'write'] as const) guard.demand({ on: 'variable', ...place, capability });

  await context.keyring.settled();
  const stamp = stampFor(context);
  const { index, result } = await context.writes.write('edit project environment', (tx) => {
    if (storeFirstValues(context, tx, name, request)) return { Operation: null, NeedsRelease: true };
    const job = projectJob(tx, name);
    const project = must(findProject(tx, name.Namespace, name.ID), 'project');
    if (findVariable(tx, place)?.Lock) throw new AppError('conflict', `the variable ${place.path} is locked`);

    const values = new ProjectValues(context, tx, project);
    const changes = requestedChanges(tx, request, project, values);
    const given = new Map([...changes].filter((each): each is [string, string] => each[1] !== null));
    const items = namedItems(job, project, values);
    const bound = bindingsOf(job);
    const fixed = currentRelease(project)?.Inputs.Fixed ?? [];
    const released = new Map(currentRelease(project)?.Inputs.Values);
    const stored = storedValues(project, values);
    checkNamesAreEditable(changes, items, {
      job,
      stored,
      values,
      ignoresCopies: Boolean(request.IgnoreCopies || request.Undo),
    });
    const tooLarge = environmentSizeError(
      new Map([...stored, ...given].filter(([each]) => !isEnvFileName(each))),
    );
    if (tooLarge) throw new AppError('invalid', tooLarge);

    // The job itself depends on such a name. The others wait with it, so that no rotation is applied by half.
    const NeedsRelease = [...given].some(
      ([each, value]) => fixed.includes(each) && value !== values.stored.get(released.get(each) ?? ''),
    );
    const isApplied = (each: string): boolean => changes.has(each) && !(NeedsRelease && given.has(each));
    const written = values.view();
    const touched = items.filter(({ live }) => live.spans.some(({ Name }) => isApplied(Name)));
    const keys = new Map<string, string>();
    for (const { key, live, ofFiles, isRecorded } of touched) {
      const next = refilled(live, (each) =>
        isApplied(each) ? (changes.get(each) ?? ofFiles.get(each)) : undefined,
      );
      written.set(key, next.value);
      if (bound.has(key)) keys.set(key, values.add(key, next.value, isRecorded ? next.spans : null));
      else if (live.spans.some(({ Name }) => changes.get(Name) === null)) written.delete(key);
    }

    for (const { name: key, variable = '' } of itemUses(job))
      if (keys.has(key) && key.startsWith('Ingress_') && !isValidSecretOption(variable, written.get(key)))
        throw new AppError('invalid', `the new value is invalid for ${variable}, and would close its route`);

    const NameEdits = recordedEdits(changes, items, {
      values,
      keys,
      stored,
      untried: pendingEdits(project, job),
    });
    const forgotten = forgottenNames(changes, items, { values, fixed, released });
    const started = editEnvironment(context, tx, {
      project: withoutValues({ ...project, NameEdits }, forgotten),
      values,
      refilled: new Set(touched.flatMap(({ key, isRecorded }) => (isRecorded ? key : []))),
      variable: { Items: Object.fromEntries(written) },
      caller: guard.caller,
      stamp: stamp(),
    });
    touchProjectVariable(tx, name);
    // A new name may be a build argument, or a variable that the last release left out for lack of a value.
    const used = new Set(nameUses(items).map((use) => use.name));
    const isNew = ([each, value]: readonly [string, string]): boolean =>
      !used.has(each) && value !== stored.get(each);
    const mayNeedRelease = [...given].some(isNew) || fixed.some((each) => changes.get(each) === null);
    retryWithNewValues(tx, name, {
      needsRelease: NeedsRelease,
      mayNeedRelease,
      nowIso: context.clock.nowIso(),
    });

    // A repeated command waits for the first one's result.
    return { Operation: started ?? openEditOf(tx, name, [...keys.keys()]), NeedsRelease };
  });
  return { ...result, Index: index };
}

/** @throws AppError `conflict` if the request undoes a release that can't be undone */
function requestedChanges(
  state: StateReader,
  { Items, Unset, Undo }: Args<typeof Project_Env>,
  project: ProjectRow,
  values: ProjectValues,
): Changes {
  const named = [...Object.entries(Items ?? {}), ...(Unset ?? []).map((name) => [name, null] as const)];
  if (!Undo) return new Map<string, string | null>(named);
  if (named.length > 0) throw new AppError('invalid', 'Undo cannot be combined with Items or Unset');
  const changes = undoingChanges(state, project, values);
  if (Undo === project.Current && changes.size > 0) return changes;
  throw new AppError(
    'conflict',
    `release ${Undo} is not the current release, or not a finished edit of the environment: set the values again instead`,
  );
}

interface EditBasis {
  readonly values: ProjectValues;
  /** The new key of each item that the edit changes. */
  readonly keys: ReadonlyMap<string, string>;
  readonly stored: ReadonlyMap<string, string>;
  readonly untried: ItemKeys;
}

/**
 * Returns a project's edit records with one more for each changed `.env` name. Earlier edits that were rolled out stay,
 * in case this one fails. The values are stored as interpolated ones, which nodes redact.
 */
function recordedEdits(
  changes: Changes,
  items: readonly NamedItem[],
  { values, keys, stored, untried }: EditBasis,
): NameEditRow[] {
  const waiting = new Map(untried);
  const uses = Map.groupBy(nameUses(items), ({ name }) => name);
  const added = [...changes].flatMap(([Name, value]) => {
    const own = uses.get(Name) ?? [];
    const use = own.find(({ key }) => keys.has(key)) ?? own.find(({ isRecorded }) => isRecorded);
    const old = use ? (use.old ?? use.text) : (stored.get(Name) ?? value);
    // An item that no service reads is the user's own, and has been changed in place.
    if (old === null || (!use && own.length > 0)) return [];

    const Key = value === null ? null : values.add(interpolatedName, value);
    const OldKey = values.add(interpolatedName, old);
    const Pending = use && keys.has(use.key) ? [...keys] : [];
    const earlier = values.nameEdits
      .filter((each) => each.Name === Name && !each.Pending.some(([item, key]) => waiting.get(item) === key))
      .filter((each) => each.Key !== Key || each.Pending.length === 0);
    return [...earlier.slice(-keptEditsPerName), { Name, Key, OldKey, Pending }];
  });
  return [...values.nameEdits.filter(({ Name }) => !changes.has(Name)), ...added];
}

/** Returns the unset (null) names that the cluster stops storing: those that nothing uses, or with no value to return to. */
function forgottenNames(
  changes: Changes,
  items: readonly NamedItem[],
  {
    values,
    fixed,
    released,
  }: { values: ProjectValues; fixed: readonly string[]; released: ReadonlyMap<string, string> },
): string[] {
  // `fixed` are the variables that the job itself depends on, and `released` has those that a release was given.
  const uses = Map.groupBy(nameUses(items), ({ name }) => name);
  const isUsed = (name: string): boolean => uses.has(name) || fixed.includes(name);
  const hasEarlierValue = (name: string): boolean =>
    (Boolean(values.nameEdits.findLast(({ Name }) => Name === name)?.Key) &&
      (released.has(name) || fixed.includes(name))) ||
    uses.get(name)?.some(({ text, old = text }) => text !== old) === true;
  return [...changes].flatMap(([name, value]) =>
    value === null && !(isUsed(name) && hasEarlierValue(name)) ? name : [],
  );
}

/** Returns a project that stores no value under these names, also after a rollback. */
const withoutValues = (project: ProjectRow, names: readonly string[]): ProjectRow => ({
  ...project,
  NameEdits: project.NameEdits?.filter(({ Name }) => !names.includes(Name)) ?? [],
  Releases: project.Releases.map((release) => {
    const Values = release.Inputs.Values?.filter(([name]) => !names.includes(name));
    return Values ? { ...release, Inputs: { ...release.Inputs, Values } } : release;
  }),
});

/** @throws AppError `invalid` if a changed `.env` name is invalid, or its old value would remain somewhere in the project */
function checkNamesAreEditable(
  changes: Changes,
  items: readonly NamedItem[],
  {
    job,
    stored,
    values,
    ignoresCopies,
  }: { readonly job: Job; readonly ignoresCopies: boolean } & Pick<EditBasis, 'stored' | 'values'>,
): void {
  const bound = new Map(itemUses(job).map((use) => [use.name, use]));
  const uses = nameUses(items);
  const others = uses.filter(
    ({ key, name }) => bound.has(key) && !changes.has(name) && (!ignoresCopies || isMountedFileItem(name)),
  );
  const plainTags = plainSecretTags(job);
  const backups = new Map(tasksOf(job).map(({ Name, Backup }) => [Name, JSON.stringify(Backup)]));
  const hasUntracedUse = ({ key, text, isRecorded }: (typeof uses)[number]): boolean => {
    const { service = '', variable } = bound.get(key) ?? {};
    const isInBackup = backups.get(service)?.includes(`\${${variable}}`);
    return !isRecorded && (isInBackup || plainTags.some(({ value }) => hasCopy(value, text)));
  };

  const envFiles = [...stored.keys()].filter(isEnvFileName).join(', ');
  const hint = envFiles && `. If it comes from an env_file that is gone, unset the stored copy: ${envFiles}`;

  for (const [name, value] of changes) {
    const own = uses.filter((use) => use.name === name);
    const changed = own.filter(({ key, text, old = text }) => bound.has(key) && text !== (value ?? old));
    if (value !== null && changed.some(hasUntracedUse))
      throw new AppError(
        'invalid',
        `only a release can change ${name} in all of its places, such as a route or a backup command: change it in your files, and run "compose up"`,
      );
    const canAdd = value !== null && /^[A-Za-z_]\w{0,127}$/.test(name) && !bound.has(name);
    if (own.length === 0 && !canAdd && (!stored.has(name) || (value !== null && isEnvFileName(name))))
      throw new AppError(
        'invalid',
        `no value has the name ${name}: see "${composeCommand(job, 'env list')}"`,
      );
    if (
      value === null &&
      !stored.has(name) &&
      own.every(({ key, old }) => bound.has(key) && old === undefined)
    )
      throw new AppError(
        'invalid',
        `${name} overrides no value of the files: set it to an empty value, or remove it from your files${hint}`,
      );

    // No release records what the shell builds from a value, or what a file repeats.
    const copies = others.filter((other) =>
      changed.some(
        ({ text }) => hasCopy(other.text, text) || (other.live.value === text && other.text !== text),
      ),
    );
    const holders = value === stored.get(name) ? [] : holdersOf(name, values, stored.get(name));
    const places = [...copies.map((each) => each.name), ...holders.filter((each) => !changes.has(each))];
    const file = places.find(isMountedFileItem);
    const isSet = values.nameEdits.findLast(({ Name }) => Name === name)?.Key;
    if (value !== null && file)
      throw new AppError(
        'invalid',
        `the value of ${name} is also in a file that ${bound.get(file)?.service} mounts: ${isSet ? `run "compose env unset ${name}", ` : ''}change it in your files, and run "compose up"`,
      );
    if (value !== null && places.length > 0)
      throw new AppError(
        'invalid',
        `the value of ${name} is also in ${[...new Set(places)].join(', ')}: set them together, and repeat the present value of any that is unrelated`,
        { reason: holders.some((each) => !changes.has(each)) ? undefined : 'value-copied' },
      );
  }
}
