// SPDX-License-Identifier: MPL-2.0
// What the operations on backups and volumes share, and how `/v1/backup` presents them.

import { BackupOperation, backupPermissions, formatDuration, make, millisecond } from '@serai/api';
import { AppError } from '#base';
import { withoutReplicaIndex } from '#model';
import {
  type BackupSourceRow,
  type OperationRow,
  openOperations,
  type SourceChange,
  type StateReader,
  updateBackupSource,
  volumeLock,
} from '#state';
import type { OperationKind, OperationRun } from '../operations/kind.ts';
import { labelOf } from '../volumes/sources.ts';
import type { BackupContext } from './context.ts';

/** Milliseconds for which a restore, move or drain that has changed no data may be left unattended. After it, it fails. */
export const maxUnattendedMs = 3_600_000;

/** The arguments of an operation that `serai backup list` may show. */
export interface Listed {
  readonly Listing?: Partial<BackupOperation>;
}

/** The saved data that any operation on backups or volumes may have. */
export interface Outcome {
  /** The failures that did not end it at once. */
  readonly Errors: readonly string[];
  readonly PauseMs: number;
  /** As in `BackupOperation`. */
  readonly OutageMs: number;
  readonly NotReady: readonly string[];
  /** The groups that were not serving when the volumes were taken from them. */
  readonly UnreadyBefore: readonly string[];
  /** The latest job versions whose schema migrations have interrupted its dump. */
  readonly GaveWayTo: readonly string[];
  /** The destination, once it is settled. */
  readonly Node: Pick<BackupOperation, 'NodeID' | 'NodeName'>;
  /** Its last heartbeat: when a leader last worked on it, in Unix milliseconds. */
  readonly AttendedMs: number;
}

/** A kind of operation on backups or volumes. */
export type BackupKind<Args, Data = Outcome> = OperationKind<BackupContext, Args, Data>;
/** An operation on backups or volumes, as its steps see it. */
export type BackupRun<Args = unknown, Data = Outcome> = OperationRun<BackupContext, Args, Data>;

/** Returns the permissions of backups and verifications. */
export const runPermissions: BackupKind<unknown>['permissions'] = (namespace) =>
  namespace === ''
    ? { read: backupPermissions.readCluster, write: backupPermissions.runCluster }
    : { read: backupPermissions.readVolume, write: backupPermissions.runVolume };

/** Returns the permissions of the operations that replace or delete a volume's data. */
export const replacePermissions: BackupKind<unknown>['permissions'] = () => ({
  read: backupPermissions.readVolume,
  write: backupPermissions.replaceVolume,
});

/** Returns a running or queued operation that locks one of these volumes. */
export const operationOn = (state: StateReader, rows: readonly BackupSourceRow[]): OperationRow | undefined =>
  rows.flatMap(({ ID }) => openOperations(state, volumeLock(ID)))[0];

/** Returns a row under the name that its backups have in messages. The members of a replicated volume share one. */
export const withBackupName = (row: BackupSourceRow): BackupSourceRow =>
  row.ReplicaOf ? { ...row, Name: withoutReplicaIndex(row.Name) } : row;

/** Returns what an operation covers. Without rows, that is the whole cluster. */
export function coverageOf(
  rows: readonly BackupSourceRow[],
): Pick<BackupOperation, 'Namespace' | 'VolumeIDs' | 'Subject'> {
  const labels = [...new Set(rows.map(labelOf))];
  return {
    Namespace: rows[0]?.Namespace ?? '',
    VolumeIDs: rows.filter(({ Kind }) => Kind !== 'state').map(({ ID }) => ID),
    Subject: labels.length > 3 ? `${rows.length} volumes` : labels.join(', ') || 'the cluster',
  };
}

/** Clients of `/v1/backup` know only four statuses. */
const listedStatus: Readonly<Record<string, string>> = { undoing: 'running', canceled: 'failed' };

/** Presents an operation on backups or volumes as a `BackupOperation`. */
export function asBackupOperation(row: OperationRow): BackupOperation {
  const { ID, Status, Created, Ended, Error: error, UndoError } = row;
  const { Args, Data } = row as OperationRow<Listed, Outcome>;
  const errors = Data.Errors ?? [];
  return make(BackupOperation, {
    ...Args.Listing,
    ...Data.Node,
    ID,
    Created,
    Ended,
    Status: listedStatus[Status] ?? Status,
    ...(Status === 'canceled' && { Canceled: true }),
    ...(row.IsPartial && { IsPartial: true }),
    Errors: [...errors, errors.join('\n').startsWith(error) ? '' : error, UndoError].filter(Boolean),
    Pause: Math.round(Data.PauseMs ?? 0) * 1e6,
    ...(Data.OutageMs ? { Outage: Math.round(Data.OutageMs) * 1e6 } : {}),
    ...(Data.NotReady?.length ? { NotReady: Data.NotReady } : {}),
  });
}

/** Says what an operation has done to tasks, such as `paused for 2s`, or returns ''. */
export function effectOnTasks({ OutageMs, PauseMs }: Partial<Outcome>): string {
  const ms = Math.round(OutageMs || PauseMs || 0);
  return ms > 0 ? `${OutageMs ? 'unavailable' : 'paused'} for ${formatDuration(ms * millisecond)}` : '';
}

/** Logs for how long an operation has paused or stopped tasks, if it has. */
export async function logEffectOnTasks({ stored, log }: BackupRun): Promise<void> {
  const effect = effectOnTasks(stored().Data);
  if (effect) await log(`Tasks were ${effect}`);
}

/** Whether `/v1/backup` presents an operation. It omits the child operations of a backup or verification. */
export const isListed = ({ Args }: OperationRow): boolean => (Args as Listed | null)?.Listing !== undefined;

/** Throws if no leader has worked on an operation for an hour, since nobody expects it to continue by then. */
export function requireRecentHeartbeat({ context, stored }: BackupRun): void {
  const { Data, Created } = stored();
  if (context.clock.nowMs() - (Data.AttendedMs ?? Date.parse(Created)) > maxUnattendedMs)
    throw new AppError(
      'timeout',
      'it was held up for over an hour, so it was not continued: start it again if it is still wanted',
    );
}

/** Records an operation's heartbeat until the result is disposed. @throws AppError if the last one is too old */
export async function startHeartbeat(run: BackupRun): Promise<Disposable> {
  const beat = async (): Promise<void> => {
    requireRecentHeartbeat(run);
    await run.save((_tx, { nowMs }) => ({ AttendedMs: nowMs }));
  };
  await beat();
  const timer = run.context.clock.every(maxUnattendedMs / 6, () => void beat().catch(() => {}));
  return { [Symbol.dispose]: () => timer.cancel() };
}

/** Awaits work that detects its own stalls, without the step's stall limit. Even a stopped step awaits its end. */
export const awaitWork = <T>(run: BackupRun, work: Promise<T>): Promise<T> =>
  run.waitFor('', work).finally(() => Promise.allSettled([work]));

/** Commits a change of a backup source's row as part of an operation. */
export const saveSource = (run: BackupRun, row: BackupSourceRow, change: SourceChange): Promise<void> =>
  run.save((tx) => void updateBackupSource(tx, row, change));
