// SPDX-License-Identifier: MPL-2.0
// Compares a source's objects with the state, and returns the steps that make them match. It changes nothing.

import type { ApplyObject, ApplyRequest, UndeployedJob } from '@serai/api';
import { type RefusedJob, refusedJobsOf } from '#audit';
import { AppError, endOfTurn } from '#base';
import { isPartlyInEffect } from '#model';
import { type AppliedObjectRow, appliedObjectId, appliedObjectKey, type StateReader } from '#state';
import { checkIngress } from '../admission/rules/ingress.ts';
import { intentionKind, namespaceKind, policyKind } from './access-kinds.ts';
import { jobKind } from './job-kind.ts';
import {
  type Declaration,
  type Difference,
  hasNewImage,
  type ObjectKind,
  type ObjectName,
  type Planning,
  rejectInvalidObject,
  requireForApply,
} from './kind.ts';
import { postponeRemovals } from './postponed-removals.ts';
import { whyUndeployed } from './undeployed.ts';
import { appliedVolumeId, csiVolumeKind, hostVolumeKind } from './volume-kinds.ts';

/** Maximum number of objects in one `serai apply` or Git source. */
const maxApplyObjects = 2_000;
/** Maximum number of errors that a rejected plan lists. */
const maxErrorsShown = 20;

/** The kinds in the order in which they are written. They are removed in the opposite order. */
const kinds: ReadonlyMap<string, ObjectKind> = new Map([
  ['namespace', namespaceKind],
  ['policy', policyKind],
  ['host-volume', hostVolumeKind],
  ['csi-volume', csiVolumeKind],
  ['intention', intentionKind],
  ['job', jobKind],
]);
const rankOf = ({ Kind }: { readonly Kind: string }): number => [...kinds.keys()].indexOf(Kind);

/** Returns the stored object that `serai apply` knows by a name, if it exists. */
export const findAppliedObject = (state: StateReader, name: ObjectName): ReturnType<ObjectKind['find']> =>
  kinds.get(name.Kind)?.find(state, name);

/** Whether the owner of applied objects is a Git source. */
export const isGitOwner = (owner: string): boolean => /^[^/]*\/git:/.test(owner);

/** A decoded object with the file that declares it. */
export type DeclaredObject = Declaration & ObjectName & { readonly Path: string };

/** One step of a plan of `serai apply`. */
export type PlanStep = Difference & ObjectName & Pick<DeclaredObject, 'Path' | 'ranDigest' | 'imageIds'>;

/** The steps that make the cluster match a source. */
export interface ApplyPlan {
  readonly owner: string;
  readonly declared: readonly DeclaredObject[];
  readonly steps: readonly PlanStep[];
  readonly warnings: readonly string[];
  readonly undeployed: readonly UndeployedJob[];
}

/** Collects the errors of all files. A denial ends the plan at once. */
class Problems {
  readonly #errors: string[] = [];
  readonly #refusedJobs: RefusedJob[] = [];

  async attempt(path: string, work: () => unknown): Promise<void> {
    // A large directory must not hold up other requests.
    await endOfTurn();
    try {
      await work();
    } catch (error) {
      const { code, message, context } = AppError.from(error);
      if (code === 'denied')
        throw new AppError(
          code,
          `Permission denied: ${path}: ${message.replace(/^Permission denied$/, 'needs permissions for its volumes or plugin')}`,
          { cause: error, context },
        );
      this.#refusedJobs.push(...refusedJobsOf(error));
      this.#errors.push(`${path}: ${message.trim()}`);
      if (this.#errors.length >= maxErrorsShown) this.throwIfAny();
    }
  }

  /** The held ones among `steps` come first, since they may be the cause. */
  throwIfAny(steps: readonly PlanStep[] = []): void {
    if (this.#errors.length === 0) return;
    const held = steps.flatMap(({ Action, Path, Details }) =>
      Action === 'hold' ? `${Path} is held: ${Details?.[0]}` : [],
    );
    throw new AppError('invalid', [...held, ...this.#errors].join('\n'), {
      context: { refusedJobs: this.#refusedJobs },
    });
  }
}

/** Validates and authorizes all objects of a source, and returns its plan. @throws AppError if any has an error */
export async function planApply(request: ApplyRequest, planning: Planning): Promise<ApplyPlan> {
  const { state, guard } = planning;
  const owner = `${planning.namespace}/${planning.source}`;
  const problems = new Problems();
  const declared = await declareAll(request.Objects ?? [], planning, problems);
  const steps: PlanStep[] = [];
  const warnings: string[] = [];
  const awaited = awaitedJobs(declared, state, owner);
  // A CSI volume is compared after the job that may run its plugin.
  for (const object of declared.toSorted(
    (a, b) => Number(a.Kind === 'csi-volume') - Number(b.Kind === 'csi-volume'),
  )) {
    await problems.attempt(object.Path, async () => {
      const { Kind, Namespace, ID, Path, ranDigest = '', imageIds = [] } = object;
      const rival = gitSourceOf(state, object, owner);
      if (rival && isGitOwner(owner))
        rejectInvalidObject([`Git source "${rival}" already manages ${appliedObjectId(object)}`]);
      const record = recordOf(state, object, owner);
      // A job that was garbage collected must run again for a job that depends on it.
      const hasRun = !awaited.has(appliedObjectId(object)) && wasSubmitted(state, object, owner);
      const difference = await object.compare({ record, hasRun });
      if (!difference) {
        const job = Kind === 'job' ? state.job(Namespace, ID) : undefined;
        const cluster = { state, keyring: planning.context.keyring };
        const found = job?.Stop === false ? checkIngress(job, cluster).warnings : [];
        warnings.push(...found.filter(isPartlyInEffect).map((text) => `${Path}: ${text}`));
        return;
      }
      if (!request.DryRun) difference.authorize?.();
      const undone =
        rival && state.get('gitSources', rival)?.Paused === false ? [undoneBy(rival, object)] : [];
      if (!request.DryRun) rejectInvalidObject(undone);
      steps.push({ ...difference, Kind, Namespace, ID, Path, ranDigest, imageIds });
      warnings.push(...[...(difference.warnings ?? []), ...undone].map((text) => `${Path}: ${text}`));
    });
  }
  steps.sort((a, b) => rankOf(a) - rankOf(b));
  for (const row of undeclaredRecords(state, owner, declared)) {
    const { Kind, Namespace, ID } = row;
    const kind = kinds.get(Kind);
    if (
      !kind ||
      !guard.has(kind.reads, Namespace) ||
      !kind.find(state, row) ||
      gitSourceOf(state, row, owner)
    )
      continue;
    const id = appliedObjectId(row);
    const whyKept = whyNotPruned(state, row, request);
    if (whyKept) warnings.push(`${id} ${whyKept}`);
    else if (kind.remove) {
      const step = kind.remove(row, planning);
      if (!request.DryRun) await problems.attempt(id, () => step.authorize?.());
      steps.push({ ...step, Action: 'remove', Kind, Namespace, ID, Path: '' });
    }
  }
  problems.throwIfAny(steps);
  const postponed = postponeRemovals(steps, declared, planning);
  warnings.push(...postponed.warnings, ...prunedDependencyWarnings(state, declared, steps));
  return {
    owner,
    declared,
    steps: postponed.steps,
    warnings,
    undeployed: undeployedJobs(state, declared, steps),
  };
}

/** Returns a source's records of the objects that it no longer declares, in the order of their removal. */
function undeclaredRecords(
  state: StateReader,
  owner: string,
  declared: readonly ObjectName[],
): AppliedObjectRow[] {
  // A host volume has a second name once its file names the node to which it has moved.
  const identityOf = (name: ObjectName): string => appliedVolumeId(state, name) ?? appliedObjectId(name);
  const identities = new Set(declared.map(identityOf));
  return state
    .byIndex('appliedObjects', 'owner', owner)
    .filter((row) => !identities.has(identityOf(row)))
    .sort((a, b) => rankOf(b) - rankOf(a));
}

/** Returns the rest of the warning about an object that is no longer declared, or undefined if it is to be pruned. */
function whyNotPruned(state: StateReader, row: AppliedObjectRow, request: ApplyRequest): string | undefined {
  const kind = kinds.get(row.Kind);
  // A fix that someone once applied from a checkout must not keep a Git source from pruning.
  const others = isGitOwner(row.Owner) ? [] : otherRecords(state, row, row.Owner);
  const other = others.find(({ Declared }) => Declared);
  if (other) return `is not pruned, because source "${other.Owner.replace(/^[^/]*\//, '')}" declares it`;
  if (row.Kind === 'job' && request.IgnoredJobs?.includes(row.ID))
    return 'is not pruned, because an ignored file declares it; name that file *.nomad.hcl, or delete it';
  if (!kind?.remove) return 'is no longer declared; volumes are only deleted by "serai volume delete"';
  if (!isCreatedBy(state, row))
    return 'is no longer declared, but this source did not create it; stop or delete it by hand';
  const whyKept = kind.whyKept?.(state, row);
  if (whyKept) return `is not pruned, because ${whyKept}`;
  return request.Prune ? undefined : 'is no longer declared; -prune removes it';
}

/** Returns the declared jobs that need no step, but are not deployed. */
function undeployedJobs(
  state: StateReader,
  declared: readonly DeclaredObject[],
  steps: readonly PlanStep[],
): UndeployedJob[] {
  const changed = new Set(steps.map(appliedObjectId));
  return declared.flatMap((object) => {
    const { Kind, Namespace, ID, Path } = object;
    const job = Kind === 'job' && !changed.has(appliedObjectId(object)) && state.job(Namespace, ID);
    const why = job && whyUndeployed(state, job);
    return why ? [{ Namespace, ID, Path, ...why }] : [];
  });
}

/** Warns about each job that stays, whether declared or not, and depends on a job that the steps prune. */
function prunedDependencyWarnings(
  state: StateReader,
  declared: readonly DeclaredObject[],
  steps: readonly PlanStep[],
): string[] {
  const removals = steps.filter(({ Action, Kind }) => Action === 'remove' && Kind === 'job');
  const pruned = new Set(removals.map(appliedObjectId));
  const running = [...new Set(removals.map(({ Namespace }) => Namespace))]
    .flatMap((namespace) => [...state.jobs({ namespace })])
    .filter(({ Status, Stop, ParentID }) => Status !== 'dead' && !Stop && ParentID === '')
    .map(({ Namespace, ID, DependsOn }) => ({ Kind: 'job', Namespace, ID, after: DependsOn ?? [] }));
  // A job's file takes precedence over its stored version.
  const jobs = new Map([...running, ...declared].map((job) => [appliedObjectId(job), job]));
  return [...jobs].flatMap(([name, job]) =>
    (pruned.has(name) ? [] : (job.after ?? []))
      .map((ID) => appliedObjectId({ ...job, ID }))
      .filter((id) => pruned.has(id))
      .map(
        (id) =>
          `${id} is pruned, but ${name} still names it in depends_on; its new allocations may wait forever`,
      ),
  );
}

/** Returns the IDs of the jobs on which a job depends that runs or is going to. `declared` is in dependency order. */
function awaitedJobs(
  declared: readonly DeclaredObject[],
  state: StateReader,
  owner: string,
): ReadonlySet<string> {
  const awaited = new Set<string>();
  for (const object of declared.toReversed()) {
    if (!object.after?.length) continue;
    const stored = state.job(object.Namespace, object.ID);
    const hasEnded = stored ? stored.Status === 'dead' : !awaited.has(appliedObjectId(object));
    if (hasEnded && wasSubmitted(state, object, owner)) continue;
    for (const ID of object.after) awaited.add(appliedObjectId({ ...object, ID }));
  }
  return awaited;
}

const recordOf = (state: StateReader, name: ObjectName, Owner: string): AppliedObjectRow | undefined =>
  state.get('appliedObjects', appliedObjectKey({ ...name, Owner }));

/** Whether a job that ends by itself was submitted as it is declared, by this source or by the last one that applied it. */
function wasSubmitted(state: StateReader, object: DeclaredObject, owner: string): boolean {
  if (!object.ranDigest) return false;
  // Another source's record may be from an earlier namespace of the same name.
  const since = state.namespace(object.Namespace)?.CreateIndex ?? Number.POSITIVE_INFINITY;
  const [latest] = state
    .byIndex('appliedObjects', 'object', appliedObjectId(object))
    .filter(({ ModifyIndex }) => ModifyIndex > since)
    .sort((a, b) => b.ModifyIndex - a.ModifyIndex);
  return [recordOf(state, object, owner), latest].some(
    (row) => row && row.RanDigest === object.ranDigest && !hasNewImage(row, object.imageIds),
  );
}

/** Whether the object that exists under a record's name is the one that the record's source created. */
export function isCreatedBy(state: StateReader, row: AppliedObjectRow): boolean {
  return findAppliedObject(state, row)?.CreateIndex === row.CreatedAt;
}

/** Returns the records that sources other than `owner` have of an object. */
export function otherRecords(state: StateReader, name: ObjectName, owner: string): AppliedObjectRow[] {
  return state
    .byIndex('appliedObjects', 'object', appliedObjectId(name))
    .filter(({ Owner }) => Owner !== owner);
}

/** Names the Git source, other than `owner`, that declares an object. */
function gitSourceOf(state: StateReader, name: ObjectName, owner: string): string | undefined {
  const row = otherRecords(state, name, owner).find(({ Owner, Declared }) => Declared && isGitOwner(Owner));
  return row?.Owner.replace(/^.*git:/, '');
}

const undoneBy = (source: string, object: ObjectName): string =>
  `Git source "${source}" would undo the change of ${appliedObjectId(object)}: push it there, or first run "serai git update -paused ${source}"`;

async function declareAll(
  objects: readonly ApplyObject[],
  planning: Planning,
  problems: Problems,
): Promise<DeclaredObject[]> {
  if (objects.length > maxApplyObjects)
    throw new AppError('invalid', `a source may declare at most ${maxApplyObjects} objects`);
  const declared = new Map<string, DeclaredObject>();
  for (const object of objects) {
    const { Kind, Path } = object;
    await problems.attempt(Path, async () => {
      const kind = kinds.get(Kind);
      if (!kind) throw new AppError('invalid', `unknown kind ${JSON.stringify(Kind)}`);
      const found = { ...(await kind.declare(object, planning)), Kind, Path };
      // `*` would be authorized by a permission in any namespace.
      requireForApply(planning.guard, found.Namespace === '*' ? 'management' : kind.reads, found.Namespace);
      const id = appliedObjectId(found);
      const other = declared.get(id);
      if (other) throw new AppError('invalid', `${id} is also declared in ${other.Path}`);
      declared.set(id, found);
    });
  }
  problems.throwIfAny();
  return inDependencyOrder(declared);
}

/** Sorts objects by kind, and each job after those that it depends on. Job admission rejects the job that closes a cycle. */
function inDependencyOrder(declared: ReadonlyMap<string, DeclaredObject>): DeclaredObject[] {
  const ordered: DeclaredObject[] = [];
  const seen = new Set<DeclaredObject>();
  const visit = (object: DeclaredObject | undefined): void => {
    if (!object || seen.has(object)) return;
    seen.add(object);
    for (const ID of object.after ?? []) visit(declared.get(appliedObjectId({ ...object, ID })));
    ordered.push(object);
  };
  for (const object of [...declared.values()].sort((a, b) => rankOf(a) - rankOf(b))) visit(object);
  return ordered;
}
