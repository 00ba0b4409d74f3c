// SPDX-License-Identifier: MPL-2.0
// Off-boards a team: stops and deletes what its namespace holds, and withdraws its tasks' identities.

import { isOperationOpen, isOperationSettled, type Job } from '@serai/api';
import { AppError, unlessAborted } from '#base';
import { isParameterized, isPeriodic } from '#model';
import {
  affectedBy,
  type Cascade,
  cancelOperation,
  deleteNamespaces,
  latestOperation,
  type OperationRow,
  operationsOf,
  recordCascade,
  removeDependents,
  requireDeletableNamespace,
  type StateReader,
  stopJob,
  wasDeleted,
} from '#state';
import { jwtMounts } from '#vault';
import type { CascadeCall } from '../core/cascade.ts';
import type { CoreContext } from '../core/context.ts';
import { stampFor } from '../core/stamp.ts';
import { jobEvaluation } from '../evals/evaluations.ts';
import type { KeyringContext } from '../keyring/context.ts';
import { isWithdrawnSinceDeletion, needsWithdrawal, withdrawIdentities } from '../keyring/withdrawal.ts';
import { awaitLockout } from '../operations/await-lockout.ts';
import type { OperationKind, OperationRun } from '../operations/kind.ts';
import { startOperation } from '../operations/start.ts';
import { vaultKeysStep, vaultTokensStep } from '../operations/vault-steps.ts';

/** Number of a namespace's dependents that one write removes. */
const dependentsPerWrite = 200;

/** Milliseconds for which a namespace's allocations are awaited to stop. Then their identities are withdrawn, and its cascade fails. */
const stopMs = 600_000;

interface TeamArgs {
  readonly Name: string;
  /** The accessor ID of the starter's token, which is never deleted. */
  readonly Spared: string;
  /** The index at the start. A namespace that was created later is another team's. */
  readonly Index: number;
}

type Run = OperationRun<KeyringContext, TeamArgs, unknown>;

const lockOf = (name: string): string => `namespace/${name}`;

/** The operation behind a namespace's cascading deletion. A snapshot restore ends it, so that the restored data stays. */
export const namespaceCascadeKind: OperationKind<KeyringContext, TeamArgs> = {
  name: 'namespace-cascade',
  permissions: () => ({ read: 'management', write: 'management' }),
  lockoutCommand: ({ Name }) => `serai namespace delete -cascade ${Name}`,
  steps: {
    empty: { description: 'Stop its jobs, and delete its tokens, policies and variables', run: clear },
    stop: { description: 'Wait for its allocations to stop', stallMs: 2 * stopMs, run: awaitStop },
    identity: {
      description: 'Replace the key that signs workload identities',
      run: async ({ context, args }) => {
        if (!isWithdrawnSinceDeletion(context.store.snapshot(), 'namespace', args.Name))
          await withdrawIdentities(context, { isKeyStolen: false });
      },
    },
    vault: vaultKeysStep,
    delete: { description: 'Delete the namespace, unless it has volumes', run: deleteUnlessKept },
    vaultTokens: vaultTokensStep,
  },
};

/** Starts or joins the cascades of namespaces. @throws Nomad's error while allocations or volumes keep one */
export async function offBoardTeams(
  context: KeyringContext,
  names: readonly string[],
  { cascade, by, signal }: CascadeCall,
): Promise<void> {
  const stamp = stampFor(context);
  await context.writes.write('empty namespace', (tx) => {
    const at = stamp();
    for (const Name of names) {
      // A cascade also removes what an earlier deletion left.
      if (tx.namespace(Name) || !wasDeleted(tx, 'namespace', Name)) requireDeletableNamespace(tx, Name);
      const withdraws = needsWithdrawal(context, Name);
      if (isCovered(tx, Name, { cascade, withdraws })) continue;
      const args = { Name, Spared: cascade.spared, Index: tx.index };
      const steps = [
        'empty',
        'stop',
        ...(withdraws && !isStillWithdrawn(tx, Name) ? ['identity'] : []),
        ...(withdraws ? ['vault'] : []),
        'delete',
        ...(jwtMounts(context.vaults.all).length > 0 ? ['vaultTokens'] : []),
      ];
      const description = `off-boarding of namespace ${Name}`;
      startOperation(
        tx,
        { kind: namespaceCascadeKind, namespace: '', description, locks: [lockOf(Name)], args, by, steps },
        at,
      );
    }
  });
  for (const name of names) {
    let seen: StateReader | undefined;
    const isEnough = ({ Position }: OperationRow, state: StateReader): boolean => {
      seen = Position > 0 && isRunning(state, name) ? state : undefined;
      return seen !== undefined;
    };
    await awaitLockout(context, { lock: lockOf(name), signal, isEnough });
    const state = seen ?? context.store.snapshot();
    if (state.namespace(name)) requireDeletableNamespace(state, name, context.options.region);
  }
}

/** Whether the latest cascade is under way, or has left nothing that another one could do. */
function isCovered(
  state: StateReader,
  name: string,
  { cascade, withdraws }: { readonly cascade: Cascade; readonly withdraws: boolean },
): boolean {
  const last = latestOperation(state, lockOf(name));
  if (last?.Error !== '' || last.IsRewound || isReplaced(state, last.Args as TeamArgs)) return false;
  if (!isOperationSettled(last)) return true;
  if (isRunning(state, name) || affectedBy(state, { kind: 'namespace', name }, cascade, 'removed').length > 0)
    return false;
  return state.namespace(name)
    ? isInUse(state, name)
    : !withdraws || isWithdrawnSinceDeletion(state, 'namespace', name);
}

/** Whether the latest cascade got past the replacement of the signing key, and no job has changed since. */
function isStillWithdrawn(state: StateReader, namespace: string): boolean {
  const last = latestOperation(state, lockOf(namespace));
  if (!last || last.IsRewound || isReplaced(state, last.Args as TeamArgs)) return false;
  const hasReachedVault = last.Steps?.slice(0, last.Position + 1).some(({ Name }) => Name === 'vault');
  return (
    hasReachedVault === true &&
    state.namespace(namespace) !== undefined &&
    state.tableIndex('jobs') <= last.ModifyIndex
  );
}

const isWithdrawing = ({ stored }: Run): boolean =>
  (stored().Steps ?? []).some(({ Name }) => Name === 'vault');

const isReplaced = (state: StateReader, { Name, Index }: TeamArgs): boolean =>
  (state.namespace(Name)?.CreateIndex ?? 0) > Index;

const isInUse = (state: StateReader, name: string): boolean =>
  affectedBy(state, { kind: 'namespace', name }, undefined, 'in use').length > 0;

/** Removes what a namespace's deletion removes with it, in several writes. `check` runs first in each. */
export async function emptyNamespace(
  { writes }: CoreContext,
  name: string,
  { cascade, check }: { readonly cascade: Cascade | undefined; readonly check: (state: StateReader) => void },
): Promise<void> {
  for (let isLeft = true; isLeft; )
    ({ result: isLeft } = await writes.write('empty namespace', (tx) => {
      check(tx);
      return removeDependents(tx, { kind: 'namespace', name }, { cascade, most: dependentsPerWrite });
    }));
}

async function clear({ context, args, signal }: Run): Promise<void> {
  const check = (state: StateReader): void => {
    signal.throwIfAborted();
    if (isReplaced(state, args))
      throw new AppError('conflict', `namespace "${args.Name}" was created again meanwhile`);
  };
  await stopJobs(context, args.Name, check);
  await emptyNamespace(context, args.Name, {
    cascade: { nowMs: context.clock.nowMs(), spared: args.Spared },
    check,
  });
}

/** A task that still runs would get a new identity. Jobs that are submitted meanwhile are stopped too. */
async function awaitStop(run: Run): Promise<void> {
  const { Name } = run.args;
  const late = new AbortController();
  const timer = run.context.clock.after(stopMs, () => late.abort());
  try {
    do {
      const stopped = run.until((state, watch) => {
        watch.table('jobs', 'allocs', 'operations');
        return !isRunning(state, Name) || jobsToStop(state, Name).length > 0;
      });
      await unlessAborted(stopped, late.signal);
      await clear(run);
    } while (isRunning(run.context.store.snapshot(), Name));
  } catch (error) {
    if (!late.signal.aborted || run.signal.aborted) throw error;
    await giveUpWaiting(run);
  } finally {
    timer.cancel();
  }
}

/** The step still fails, so that a repetition also withdraws what the remaining tasks have got since. */
async function giveUpWaiting(run: Run): Promise<never> {
  const withdraws = isWithdrawing(run);
  if (withdraws) {
    await withdrawIdentities(run.context, { isKeyStolen: false });
    await vaultKeysStep.run(run);
  }
  const note = withdraws ? '. The workload identities issued so far were withdrawn' : '';
  throw new AppError(
    'timeout',
    `allocations of namespace "${run.args.Name}" have not stopped: check their nodes${note}`,
  );
}

async function deleteUnlessKept(run: Run): Promise<void> {
  const { context, args } = run;
  const { Name: name } = args;
  await clear(run);
  await run.save((tx) => {
    if (!tx.namespace(name) || (isInUse(tx, name) && !isRunning(tx, name))) return undefined;
    deleteNamespaces(tx, [name], context.options.region);
    if (isWithdrawing(run)) recordCascade(tx, { kind: 'namespace', name }, { Withdrawn: true });
    return undefined;
  });
  if (context.store.snapshot().namespace(name))
    await run.log('The namespace stays until you delete its volumes and run the command again');
}

const jobsToStop = (state: StateReader, namespace: string): Job[] =>
  [...state.jobs({ namespace })].filter(({ Stop, Status }) => !Stop && Status !== 'dead');

const isRunning = (state: StateReader, namespace: string): boolean =>
  operationsOf(state, namespace).some(isOperationOpen) ||
  [...state.jobs({ namespace })].some(
    ({ ID, Status }) => Status !== 'dead' || state.activeAllocsIncludingPurged(namespace, ID).length > 0,
  );

/** Stops the jobs and operations of a namespace. */
async function stopJobs(
  context: CoreContext,
  namespace: string,
  check: (state: StateReader) => void,
): Promise<void> {
  const { jobTrackedVersions: trackedVersions } = context.options;
  // A release would start its job again.
  await context.writes.write('cancel operation', (tx) => {
    check(tx);
    for (const { ID } of operationsOf(tx, namespace))
      cancelOperation(tx, ID, 'its namespace is being deleted');
  });
  for (const { ID: jobId } of jobsToStop(context.store.snapshot(), namespace)) {
    const stamp = stampFor(context);
    await context.writes.write('deregister job', (tx) => {
      check(tx);
      const job = tx.job(namespace, jobId);
      const at = stamp();
      if (!job || job.Stop) return;
      const evals =
        isPeriodic(job) || isParameterized(job)
          ? []
          : [jobEvaluation(job, { triggeredBy: 'job-deregister' }, at)];
      stopJob(tx, { namespace, jobId, evals, nowNs: at.nowNs, trackedVersions });
    });
  }
}
