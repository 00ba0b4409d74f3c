// SPDX-License-Identifier: MPL-2.0
// The operation that has a volume's node restore its newest backup on the side, and records the outcome.

import type { Operation } from '@serai/api';
import { backupFaultOf } from '#backup';
import { AppError } from '#base';
import {
  type BackupSettingsRow,
  type BackupSourceRow,
  type OperationRow,
  openOperations,
  type RecordedBackup,
  type StateReader,
  type Tx,
  updateBackupSource,
} from '#state';
import type { Stamp } from '../core/stamp.ts';
import { startOperation } from '../operations/start.ts';
import { isBackedUp, labelOf, type Source, storedSources } from '../volumes/sources.ts';
import { NodeOrder, orderCall, orderedVolume, whileReconnecting } from './node-order.ts';
import {
  awaitWork,
  type BackupKind,
  type BackupRun,
  operationOn,
  runPermissions,
  saveSource,
  withBackupName,
} from './operation.ts';
import { needsRecipeTrial, tryRecipe } from './recipe-trial.ts';
import { intervalMsOf } from './schedule.ts';
import { openTarget, rehearsalIntervalOf, targetForNodes } from './target.ts';

/** Number of rehearsals that run at the same time, each on another node. */
const rehearsalsAtOnce = 4;
/** Milliseconds after which the schedule repeats a rehearsal that did not succeed, if its interval is longer. */
const rehearsalRetryMs = 86_400_000;
/** Minimum milliseconds before a rehearsal is retried once there is a newer backup. The wait doubles with each attempt. */
const earlyRetryMs = 600_000;
/** Milliseconds for which a first rehearsal lets the other backups and a release finish, at most a tenth of the backups' interval. */
const settleMs = 300_000;
/** Milliseconds before a rehearsal within which a verification rules out damage, as in `backup verify -rehearse`. */
const recentCheckMs = 3_600_000;

interface Args {
  readonly ID: string;
}

type Run = BackupRun<Args>;

const nodeLock = (nodeId: string): string => `rehearsal/${nodeId}`;

/** Returns the lock through which a volume's restore or move ends its rehearsal. Backups don't take it. */
export const rehearsalLock = (id: string): string => `rehearsed-volume/${id}`;

/** Whether a rehearsal may be reading a repository, which must not be pruned meanwhile. */
export const isBeingRehearsed = (state: StateReader, { ID }: BackupSourceRow): boolean =>
  openOperations(state, rehearsalLock(ID)).some(({ Kind }) => Kind === rehearsal.name);

/** The rehearsal of one volume's restore. Its node cleans up when the leader's request ends in any way. */
export const rehearsal: BackupKind<Args> = {
  name: 'backup-rehearsal',
  permissions: runPermissions,
  steps: {
    restore: { description: 'Restore into a scratch volume', run: (run) => awaitWork(run, rehearse(run)) },
  },
};

/** Returns an operation that a volume's rehearsal must wait for. */
export const rehearsalBlocker = (state: StateReader, { row, nodeId }: Source): OperationRow | undefined =>
  operationOn(state, [row]) ??
  openOperations(state, nodeLock(nodeId))[0] ??
  openOperations(state).filter(({ Kind }) => Kind === rehearsal.name)[rehearsalsAtOnce - 1];

/** Returns when a volume's scheduled rehearsal is due, in Unix milliseconds, or Infinity. */
export function rehearsalDueMs(source: Source, settings: BackupSettingsRow): number {
  const { Backups, RehearsedMs, ChangedMs, FirstTriedMs = 0, RehearsalError, LastRestore } = source.row;
  const intervalMs = rehearsalIntervalOf(settings) / 1e6;
  if (intervalMs === 0 || source.policy.SkipRehearsal || !isBackedUp(source)) return Infinity;
  if (Backups.length === 0 && !needsRecipeTrial(source)) return Infinity;
  if (ChangedMs || RehearsedMs === undefined) {
    const sinceMs = ChangedMs || Date.parse(Backups.at(-1)?.Time ?? '') || 0;
    return sinceMs + Math.min(settleMs, intervalMsOf(source, settings) / 10 || Infinity);
  }

  const hasRestored = LastRestore && Date.parse(LastRestore.Time) >= RehearsedMs;
  const couldEndError = RehearsalError && Backups[0] && endsRehearsalError(source, Backups[0]);
  const awaitsTrial = source.row.RehearsalObstacle && needsRecipeTrial(source);
  if (hasRestored && !couldEndError && !awaitsTrial) return RehearsedMs + intervalMs;

  // A newer backup shows that the target and the node work.
  const hasNewerBackup = Backups.some(({ Time }) => Date.parse(Time) > RehearsedMs);
  const waitMs = hasNewerBackup ? Math.max(earlyRetryMs, RehearsedMs - FirstTriedMs) : Infinity;
  return RehearsedMs + Math.min(intervalMs, rehearsalRetryMs, waitMs);
}

/** Whether restoring this backup clears a failed rehearsal. Restored files prove nothing about a failing dump. */
export const endsRehearsalError = ({ row, mode }: Source, restored: RecordedBackup): boolean =>
  restored.Mode === 'dump' || row.UnrestorableMode !== 'dump' || mode !== 'dump';

/** Starts the rehearsal of a volume's restore. */
export function startRehearsal(tx: Tx, { row, nodeId }: Source, stamp: Stamp): Operation {
  updateBackupSource(tx, row, ({ RehearsalError, RehearsalObstacle }) => ({
    RehearsedMs: stamp.nowMs,
    ChangedMs: 0,
    ...(!RehearsalError && !RehearsalObstacle && { FirstTriedMs: stamp.nowMs }),
  }));
  const request = {
    kind: rehearsal,
    namespace: row.Namespace,
    description: `rehearsal of ${labelOf(withBackupName(row))}`,
    locks: [rehearsalLock(row.ID), nodeLock(nodeId)],
    args: { ID: row.ID },
    by: null,
  };
  return startOperation(tx, request, stamp);
}

/** Rehearses a volume's newest backup, and the recipe of its image. */
async function rehearse(run: Run): Promise<void> {
  const [source] = storedSources(run.context.store.snapshot(), [run.args.ID]);
  if (!source) throw new AppError('not-found', 'the volume no longer exists');
  const hasTrial = needsRecipeTrial(source);
  const obstacle = hasTrial ? await tryRecipe(run, source) : '';
  if (!hasTrial || source.row.Backups.length > 0) await rehearseBackup(run, source, obstacle);
  else await saveSource(run, source.row, { RehearsalObstacle: obstacle });
  if (obstacle) throw new AppError('unavailable', `${labelOf(withBackupName(source.row))}: ${obstacle}`);
}

/** Test-restores a volume's newest backup and records the outcome. `obstacle` is why its recipe could not be tested, or ''. */
async function rehearseBackup(run: Run, source: Source, obstacle: string): Promise<void> {
  const { clock } = run.context;
  const label = labelOf(withBackupName(source.row));
  const [backup] = source.row.Backups;
  if (!backup) throw new AppError('not-found', `${label} was not rehearsed: it has no backup`);
  const record = (change: Partial<BackupSourceRow>): Promise<void> =>
    saveSource(run, source.row, { RehearsalObstacle: obstacle, ...change });

  const beganMs = clock.monotonicMs();
  const notes = await restoreOnNode(run, source, backup).catch(async (error: unknown) => {
    const { message } = AppError.from(error);
    if (backupFaultOf(error) === 'not-restorable') {
      const RehearsalError = `backup ${backup.ID} could not be restored: ${message}`;
      // The repository may be damaged, unless it was verified shortly before this rehearsal.
      const isSuspect = source.row.VerifiedMs < (source.row.RehearsedMs ?? 0) - recentCheckMs;
      await record({
        RehearsalError,
        UnrestorableMode: backup.Mode,
        ...(backup.Mode === 'dump' && { ProvenBasis: '', RecipeObstacle: message }),
        ...(!source.row.RehearsalError && { MayBeDamaged: isSuspect }),
      });
      throw new AppError('invalid', `${label}: ${RehearsalError}`);
    }
    await record({ RehearsalObstacle: message });
    throw new AppError('unavailable', `${label} was not rehearsed: ${message}`);
  });

  const Duration = Math.round(clock.monotonicMs() - beganMs) * 1e6;
  await record({
    ...(endsRehearsalError(source, backup) && { RehearsalError: '' }),
    LastRestore: { Backup: backup.ID, Time: clock.nowIso(), Duration, IsRehearsal: true },
  });
  await run.log(`Backup ${backup.ID} of ${label} restores: ${notes.join('; ')}`);
}

async function restoreOnNode(
  run: Run,
  { row, nodeId }: Source,
  { ID, Mode, Bytes }: RecordedBackup,
): Promise<readonly string[]> {
  if (nodeId === '') throw new AppError('not-found', 'it was deleted');

  const open = openTarget(run.context);
  const order = {
    NodeID: nodeId,
    Action: 'rehearse',
    Volumes: [orderedVolume(row, open)],
    Target: targetForNodes(open),
    Backup: ID,
    Mode,
    Bytes,
  };
  const call = orderCall(run, labelOf(withBackupName(row)));
  const [result] = await whileReconnecting(run, () => NodeOrder.carryOut(order, call));
  return result?.Notes ?? [];
}
