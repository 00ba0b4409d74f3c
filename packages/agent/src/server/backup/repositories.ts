// SPDX-License-Identifier: MPL-2.0
// The operation that looks after one repository from the leader: removes expired backups, and verifies the others.

import type { Operation } from '@serai/api';
import { backupFaultOf, hasResticFault, repositoryAt, retentionHorizonMs, snapshotsToForget } from '#backup';
import { AppError } from '#base';
import {
  type BackupSourceRow,
  type StateReader,
  type Tx,
  updateBackupSource,
  volumeLock,
  volumeNodeId,
} from '#state';
import type { Stamp } from '../core/stamp.ts';
import { startOperation } from '../operations/start.ts';
import { labelOf, stateSourceRow } from '../volumes/sources.ts';
import { awaitWork, type BackupKind, type BackupRun, runPermissions, saveSource } from './operation.ts';
import { retained } from './records.ts';
import { isBeingRehearsed } from './rehearsal.ts';
import type { Placed } from './schedule.ts';
import { openTarget, requireOwnTarget } from './target.ts';
import { bypassWaitingMoves } from './waiting-moves.ts';

/** Interval in milliseconds at which a repository is pruned and checked. It is under a day, so that daily backups skip none. */
const cleanIntervalMs = 23 * 3_600_000;
/** Milliseconds before a cleanup is tried again. */
const cleanRetryMs = 3_600_000;
/** Number of daily checks that together read all data of a repository. */
const sampleParts = 30;

interface Args extends Placed {
  readonly ID: string;
}

type Run = BackupRun<Args>;
type Change = Partial<BackupSourceRow>;

/** Returns the record of a failed check. The next successful daily check clears it, unless it may be damage. */
function checkFailure(row: BackupSourceRow, error: AppError, readsAll: boolean): Change {
  const { code, message } = error;
  if (hasResticFault(error, 'damaged'))
    return { RepositoryError: message, RetriedError: '', IsDamaged: true };
  const isDamage = code === 'not-found' || (readsAll && !backupFaultOf(error));
  if (isDamage) return { RepositoryError: message, RetriedError: '' };
  return { RepositoryError: message, ...(lastingError(row) === '' && { RetriedError: message }) };
}

/** Returns a repository's error if only a full verification can clear it, or else ''. */
const lastingError = ({ RepositoryError, RetriedError }: BackupSourceRow): string =>
  RepositoryError === RetriedError ? '' : RepositoryError;

/** Returns a step that records what `work` returns, or its failure. */
const step = (
  description: string,
  doing: string,
  work: (run: Run, row: BackupSourceRow) => Promise<Change>,
) => ({
  description,
  run: async (run: Run): Promise<void> => {
    const row = run.context.store.snapshot().get('backupSources', run.args.ID);
    if (!row?.Repository) return;
    run.report(labelOf(row), { Step: doing });
    const change = await awaitWork(run, work(run, row)).catch(
      (error: unknown): Change => checkFailure(row, AppError.from(error), work === verify),
    );

    const hasVerdict = !change.RepositoryError || change.RetriedError === '';
    const wasRead = work === verify && row.MayBeDamaged && hasVerdict;
    await saveSource(run, row, { ...change, ...(wasRead && { MayBeDamaged: false }) });
    if (change.RepositoryError)
      throw new AppError('unavailable', `${labelOf(row)}: ${change.RepositoryError}`);
  },
});

/** The cleanup or verification of one repository. */
export const repositoryCheck: BackupKind<Args> = {
  name: 'backup-check',
  permissions: runPermissions,
  steps: {
    connect: {
      description: 'Check the target',
      run: ({ context, signal }) => requireOwnTarget(context, signal),
    },
    prune: step('Remove expired backups', 'removing expired backups', prune),
    sample: step('Read a sample of the data back', 'reading a sample back', async (run, row) => {
      const { Samples = 0 } = row;
      const nowMs = run.context.clock.nowMs();
      await readBack(run, row, `${(Samples % sampleParts) + 1}/${sampleParts}`);
      return {
        CleanedMs: nowMs,
        Samples: Samples + 1,
        ...(lastingError(row) === '' && { RepositoryError: '' }),
      };
    }),
    verify: step('Read all data back', 'reading all data back', verify),
  },
  onEnd: (tx, { Args, IsCanceled, IsPreempted }) => {
    const row = tx.get('backupSources', Args.ID);
    // A read that a user has canceled must not start again by itself.
    if (row?.MayBeDamaged && IsCanceled && !IsPreempted) updateBackupSource(tx, row, { MayBeDamaged: false });
  },
};

/** Whether a repository's rehearsals or checks fail, and no full read has yet shown whether damage is the cause. */
export const mayBeDamaged = (row: BackupSourceRow): boolean =>
  Boolean(row.MayBeDamaged && (row.RehearsalError || lastingError(row)) && !row.IsDamaged);

/** Starts the given steps of a repository's check. If damage is suspected, a full read follows the sample. */
export function startRepositoryCheck(
  tx: Tx,
  { row, steps }: { readonly row: BackupSourceRow; readonly steps: readonly string[] },
  stamp: Stamp,
): Operation {
  // Sampling is part of the periodic cleanup, so it postpones the next one.
  if (steps.includes('sample')) updateBackupSource(tx, row, { CleanAttemptedMs: stamp.nowMs });
  const addsVerify = mayBeDamaged(row) && steps.includes('sample');

  const request = {
    kind: repositoryCheck,
    namespace: row.Namespace,
    description: `check of the backups of ${labelOf(row)}`,
    locks: [volumeLock(row.ID)],
    args: { ID: row.ID, RunsOn: '' },
    by: null,
    steps: addsVerify ? [...steps, 'verify'] : steps,
  };
  return bypassWaitingMoves(tx, startOperation(tx, request, stamp));
}

/** Whether a repository's daily cleanup is due. It follows a backup of the state, so never precedes a restored cluster's first. */
export function isCleanupDue(state: StateReader, row: BackupSourceRow): boolean {
  const { Repository, CleanedMs, CleanAttemptedMs = 0 } = row;
  const [last] = stateSourceRow(state).Backups;
  const dueMs = Math.max(
    mayBeDamaged(row) ? 0 : CleanedMs + cleanIntervalMs,
    CleanAttemptedMs + cleanRetryMs,
  );
  return (
    Repository !== '' &&
    last?.Index !== undefined &&
    Date.parse(last.Time) >= dueMs &&
    !isBeingRehearsed(state, row)
  );
}

/** Reads a whole repository back, and returns its record's change, which drops the backups that a repair has removed. */
async function verify(run: Run, row: BackupSourceRow): Promise<Change> {
  const lost = await readBack(run, row, true);
  const verified = { VerifiedMs: run.context.clock.nowMs(), RepositoryError: '', IsDamaged: false };
  if (lost.length === 0) return verified;

  await run.warnIncomplete(`The repair has removed these backups of ${labelOf(row)}: ${lost.join(', ')}`);
  return { ...verified, Backups: row.Backups.filter(({ ID }) => !lost.includes(ID)) };
}

/** Applies the retention to a backup source's record, and removes the expired snapshots from its repository. */
async function prune({ context, signal, save, stored }: Run, row: BackupSourceRow): Promise<Change> {
  const open = openTarget(context);
  const state = context.store.snapshot();
  if (stored().Resumptions > 0) await requireOwnTarget(context, signal);

  const beforeMs = context.clock.nowMs() - retentionHorizonMs(open.settings);
  const isDeleted = row.Kind !== 'state' && volumeNodeId(state, row) === '';
  const { Backups, Expired } = retained(row, open.settings, stateSourceRow(state).Backups);
  const old = Backups.filter(({ Time }) => isDeleted && Date.parse(Time) < beforeMs);
  const known = {
    Backups: Backups.filter((each) => !old.includes(each)),
    Expired: [...Expired, ...old.map(({ ID }) => ID)],
  };
  await save((tx) => void updateBackupSource(tx, row, known));
  if (isBeingRehearsed(state, row)) return {};

  const repository = repositoryAt(open, row.Repository);
  const ids = snapshotsToForget(await open.restic.snapshots(repository, signal), known, beforeMs);
  try {
    if (ids.length > 0) await open.restic.forget(repository, ids, signal);
  } catch (error) {
    // A backup that was killed on another machine leaves a lock, which counts as stale after half an hour.
    if (hasResticFault(error, 'locked')) return {};
    throw error;
  }
  return { Expired: [] };
}

/**
 * Checks all of a repository or a sample, and returns the IDs of the backups that a repair has removed. A sample
 * requires only the newest backup, since a restored state may record older ones that have expired.
 */
async function readBack(
  { context, signal }: Run,
  { Repository, Backups, IsDamaged }: BackupSourceRow,
  readData: true | string,
): Promise<string[]> {
  const open = openTarget(context);
  const repository = repositoryAt(open, Repository);
  const snapshots = await open.restic.snapshots(repository, signal);
  const missing = (readData === true ? Backups : Backups.slice(0, 1)).filter(
    ({ ID }) => !snapshots.some(({ id }) => id === ID),
  );
  if (missing.length > 0 && !IsDamaged)
    throw new AppError(
      'not-found',
      `the target no longer has backup ${missing.map(({ ID }) => ID).join(', ')}`,
    );
  await open.restic.check(repository, { readData, signal });
  return missing.map(({ ID }) => ID);
}
