// SPDX-License-Identifier: MPL-2.0
// Apply.Run: plans a source's objects, then writes each through its own RPC method and records who created it.

import { Apply_Run, ApplyChange, type ApplyResult, CallSource, make } from '@serai/api';
import { AppError, KeyedSemaphore } from '#base';
import { equalObjects } from '#model';
import { type AppliedObjectRow, appliedObjectId, appliedObjectKey, type StateReader, type Tx } from '#state';
import { contentHash } from '../core/content-hash.ts';
import { type Args, type Endpoint, endpoint, type ServerCall } from '../core/endpoint.ts';
import { namespaceOf } from '../core/query.ts';
import type { ApplyContext } from './context.ts';
import type { ApplyCall, ObjectName } from './kind.ts';
import {
  type ApplyPlan,
  findAppliedObject,
  isCreatedBy,
  isGitOwner,
  otherRecords,
  type PlanStep,
  planApply,
} from './plan.ts';
import { appliedVolumeId } from './volume-kinds.ts';

/** Maximum length in characters of a source's name and of a file's path. */
const maxNameLength = 512;
/** Maximum number of applies that run at once, one per token. Others wait. */
const maxConcurrentApplies = 16;
/** Number of ownership records from which those of directories' deleted objects are dropped. */
const recordLimit = 20_000;

/** Returns the RPC endpoint that makes the cluster match a set of objects. */
export function applyEndpoint(context: ApplyContext): Endpoint {
  const callers = new KeyedSemaphore({ total: maxConcurrentApplies, perKey: 1 });
  return endpoint(Apply_Run, async (args, rpc) => {
    const { Source, Objects } = args.Apply;
    if (!Objects?.length) {
      rpc.guard.require('read-job');
      throw new AppError('invalid', 'the source declares no objects; nothing is applied or pruned');
    }
    if (
      Source === '' ||
      [Source, ...Objects.map(({ Path }) => Path)].some(({ length }) => length > maxNameLength)
    )
      throw new AppError(
        'invalid',
        `Source is required, and it and each Path may have ${maxNameLength} characters`,
      );
    if (!/^[\w-]{1,128}$/.test(namespaceOf(args)))
      throw new AppError('invalid', 'apply needs the name of one namespace');
    const isGit = args.Commit !== '';
    if (isGit !== Source.startsWith('git:') || (isGit && rpc.origin !== 'local'))
      throw new AppError('invalid', 'source names that begin with "git:" are reserved for Git sources');
    const Result = await callers.for(rpc.guard.caller.id).run(rpc.signal, () => apply(context, args, rpc));
    return { Result, Index: context.store.index };
  });
}

async function apply(
  context: ApplyContext,
  args: Args<typeof Apply_Run>,
  rpc: ServerCall,
): Promise<ApplyResult> {
  const { Apply: request, Commit: commit } = args;
  const state = context.store.snapshot();
  const planning = {
    context,
    state,
    guard: rpc.guard,
    namespace: namespaceOf(args),
    source: request.Source,
    commit,
  };
  const plan = await planApply(request, { ...planning, namespaces: new Map(), jobs: new Map() });
  const { owner, steps, declared } = plan;
  const PlanID = contentHash(
    steps.map((step) => [
      step.Action,
      appliedObjectId(step),
      findAppliedObject(state, step)?.ModifyIndex ?? 0,
    ]),
  );
  const Changes = steps.map(({ Action, Kind, Namespace, ID, Path, Details = null, Diff = null }) =>
    make(ApplyChange, { Action, Kind, Namespace, ID, Path, Details, Diff }),
  );
  const Warnings = [...plan.warnings];
  const Unchanged = declared.length - steps.filter(({ Action }) => Action !== 'remove').length;
  const result = { PlanID, Changes, Warnings, Unchanged, Undeployed: plan.undeployed, Error: '' };
  if (request.DryRun) return result;
  if (request.PlanID !== '' && request.PlanID !== PlanID)
    throw new AppError('conflict', 'the cluster has changed since the plan was made; nothing was applied');
  const queue = steps.map((step, at) => ({ step, at, isRetry: false }));
  for (const { step, at, isRetry } of queue) {
    if (!step.run) continue;
    try {
      rpc.signal.throwIfAborted();
      const { warnings = [], ...outcome } = await step.run(callerFor(context, { args, step }));
      Changes[at] = make(ApplyChange, { ...Changes[at], ...outcome, Done: true });
      Warnings.push(...warnings.filter((text) => text !== '').map((text) => `${step.Path}: ${text}`));
      await context.writes.write('record applied object', (tx) => recordStep(tx, owner, step));
    } catch (error) {
      const reason = AppError.from(error).message.trim();
      const text = `failed to ${step.Action} ${appliedObjectId(step)}: ${reason}`;
      const isRemoval = step.Action === 'remove';
      // A denial may become enforceable only once a later step has separated its jobs.
      if (step.Kind === 'intention' && !isRetry) queue.push({ step, at, isRetry: true });
      // A namespace can be deleted only after the allocations of its pruned jobs have stopped.
      else if (isRemoval && step.Kind === 'namespace') Warnings.push(`${text}; the next apply tries again`);
      else if (isRemoval && step.Kind === 'policy') {
        Changes[at] = make(ApplyChange, { ...Changes[at], Action: 'hold', Details: [reason] });
        Warnings.push(text);
      } else return { ...result, Error: text };
    }
  }
  await updateRecords(context, (current) => recordUpdates(current, plan, rpc));
  await updateRecords(context, (current) => ownershipTransfers(current, owner));
  return result;
}

/** Changed records by key. Undefined stands for one to delete. */
type RecordUpdates = Map<string, AppliedObjectRow | undefined>;

async function updateRecords(
  { store, writes }: ApplyContext,
  updatesOf: (state: StateReader) => RecordUpdates,
): Promise<void> {
  if (updatesOf(store.snapshot()).size === 0) return;
  await writes.write('record applied objects', (tx) => {
    for (const [key, row] of updatesOf(tx))
      if (row)
        tx.put('appliedObjects', { ...row, CreateIndex: row.CreateIndex || tx.index, ModifyIndex: tx.index });
      else tx.delete('appliedObjects', key);
  });
}

function callerFor(
  context: ApplyContext,
  { args, step }: { readonly args: Args<typeof Apply_Run>; readonly step: PlanStep },
): ApplyCall {
  return (method, given) => {
    const { AuthToken, Commit, Via } = args;
    const request = make(method.request, {
      ...(given as object),
      AuthToken,
      Region: context.options.region,
      Via: make(CallSource, { ...Via, Verb: '', Endpoint: '', Operation: '', Object: step.ID, Commit }),
    } as never);
    // Not canceled with the request, so that whatever is written is also recorded.
    return context.self().call(method, request as never, { signal: context.stopping });
  };
}

function newRecord(Owner: string, { Kind, Namespace, ID }: ObjectName): AppliedObjectRow {
  return {
    Owner,
    Kind,
    Namespace,
    ID,
    CreatedAt: 0,
    Declared: true,
    RanDigest: '',
    RolledBack: [],
    CreateIndex: 0,
    ModifyIndex: 0,
  };
}

/** Returns the fields of a record that describe an object which matches its file. */
function appliedFields(
  state: StateReader,
  object: ObjectName & Pick<PlanStep, 'ranDigest' | 'imageIds'>,
): Pick<AppliedObjectRow, 'RanDigest' | 'ImageIDs' | 'VolumeID'> {
  const VolumeID = appliedVolumeId(state, object);
  const { ranDigest = '', imageIds = [] } = object;
  return {
    RanDigest: ranDigest,
    ...(imageIds.length > 0 && { ImageIDs: imageIds }),
    ...(VolumeID && { VolumeID }),
  };
}

function recordStep(tx: Tx, owner: string, step: PlanStep): void {
  const blank = newRecord(owner, step);
  const key = appliedObjectKey(blank);
  const before = tx.get('appliedObjects', key);
  if (step.Action === 'remove') {
    tx.delete('appliedObjects', key);
    return;
  }
  tx.put('appliedObjects', {
    ...blank,
    CreatedAt: (step.Action === 'create' ? findAppliedObject(tx, step)?.CreateIndex : before?.CreatedAt) ?? 0,
    ...appliedFields(tx, step),
    CreateIndex: before?.CreateIndex ?? tx.index,
    ModifyIndex: tx.index,
  });
}

/** Returns the records to drop above `recordLimit`. The newest record of each batch job and host volume goes last. */
function excessRecords(state: StateReader): AppliedObjectRow[] {
  const excess = state.count('appliedObjects') - recordLimit;
  if (excess <= 0) return [];
  const rows = [...state.list('appliedObjects')]
    .filter((row) => !isGitOwner(row.Owner) && !isCreatedBy(state, row))
    .sort((a, b) => a.ModifyIndex - b.ModifyIndex);
  const newest = new Map(
    rows.filter((row) => row.RanDigest || row.VolumeID).map((row) => [appliedObjectId(row), row]),
  );
  const redundant = rows.filter((row) => newest.get(appliedObjectId(row)) !== row);
  return [...redundant, ...newest.values()].slice(0, Math.max(excess, redundant.length));
}

/** Returns the records that differ after a complete apply. */
function recordUpdates(
  state: StateReader,
  { owner, declared, steps }: ApplyPlan,
  { guard }: ServerCall,
): RecordUpdates {
  const updates: RecordUpdates = new Map();
  for (const row of excessRecords(state)) updates.set(appliedObjectKey(row), undefined);
  const rest = new Map(
    state.byIndex('appliedObjects', 'owner', owner).map((row) => [appliedObjectId(row), row]),
  );
  const stepIds = new Set(steps.map(appliedObjectId));
  // A record keeps the creator from pruning the object, or a batch job from running again once it is garbage
  // collected, so read permissions are not enough.
  const adopts = (object: ObjectName): boolean =>
    guard.has(object.Namespace === '' ? 'management' : 'submit-job', object.Namespace);
  for (const object of declared) {
    const id = appliedObjectId(object);
    const before = rest.get(id);
    rest.delete(id);
    if (stepIds.has(id) || (!before && !isGitOwner(owner) && !adopts(object))) continue;
    const row = {
      ...(before ?? newRecord(owner, object)),
      Declared: true,
      ...appliedFields(state, object),
    };
    if (!equalObjects(before, row)) updates.set(appliedObjectKey(row), row);
  }
  for (const row of rest.values()) {
    if (!findAppliedObject(state, row)) updates.set(appliedObjectKey(row), undefined);
    else if (row.Declared && adopts(row)) updates.set(appliedObjectKey(row), { ...row, Declared: false });
  }
  return updates;
}

/** Gives each object that has moved to or from `owner` to the source that declares it now, which alone may prune it. */
function ownershipTransfers(state: StateReader, owner: string): RecordUpdates {
  const updates: RecordUpdates = new Map();
  for (const own of state.byIndex('appliedObjects', 'owner', owner)) {
    const records = [own, ...otherRecords(state, own, owner)];
    const declaring = records.filter(({ Declared }) => Declared);
    const successor = declaring.find(({ Owner }) => isGitOwner(Owner)) ?? declaring[0];
    if (!successor) continue;
    for (const former of records.filter((row) => !row.Declared && isCreatedBy(state, row))) {
      // The directory may be a checkout that someone applied once, and the Git source has yet to prune the object.
      if (isGitOwner(former.Owner) && !isGitOwner(successor.Owner)) continue;
      updates.set(appliedObjectKey(former), undefined);
      updates.set(appliedObjectKey(successor), { ...successor, CreatedAt: former.CreatedAt });
    }
  }
  return updates;
}
