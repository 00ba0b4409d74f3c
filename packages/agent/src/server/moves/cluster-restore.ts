// SPDX-License-Identifier: MPL-2.0
// The operation that restores the volumes of a cluster that `serai restore` has brought back.

import { type ClusterRestore, formatDuration, isOperationOpen, type Operation, second } from '@serai/api';
import { normalTargetUrl } from '#backup';
import { AppError, poll } from '#base';
import { deferredDump, lacksDump } from '#model';
import {
  backupSettings,
  isTrialCluster,
  type OperationRow,
  operationsOf,
  type StateReader,
  type Tx,
  updateBackupSettings,
} from '#state';
import { startBackup } from '../backup/back-up.ts';
import {
  type ChildOperation,
  cancelChildren,
  type ParentData,
  requireNoErrors,
  runChildren,
} from '../backup/child-operations.ts';
import type { BackupKind, BackupRun } from '../backup/operation.ts';
import type { Stamp } from '../core/stamp.ts';
import { operationView, startOperation } from '../operations/start.ts';
import { backupOwnerOf, hasIntactSibling, memberWithBackup } from '../volumes/replicas/replica-set.ts';
import {
  belongToDifferentGroups,
  hasSameName,
  isPerNode,
  isStillNeeded,
  labelOf,
  lastBackupMs,
  lastUserOf,
  type Source,
  sourceOf,
  stateSourceRow,
  volumeSources,
} from '../volumes/sources.ts';
import { startRelocation } from './relocate.ts';
import { chooseBackup } from './requests.ts';

/** Milliseconds for which a restore waits until a node has detected Docker, if there are Docker volumes. */
const dockerWaitMs = 45_000;
/** Number of volumes that are restored at the same time. */
const restoredAtOnce = 8;
/** Milliseconds after its success for which a repeated command still gets the outcome of a restore. */
const outcomeMs = 3_600_000;
/** Milliseconds that the jobs get to start on their restored volumes before scheduled backups resume. */
const jobStartMs = 60_000;

type Run = BackupRun<ClusterRestore, ParentData>;

/** The restore of all volumes whose machines were lost. */
export const clusterRestore: BackupKind<ClusterRestore, ParentData> = {
  name: 'cluster-restore',
  permissions: () => ({ read: 'management', write: 'management' }),
  steps: {
    node: { description: 'Wait for the new node', run: awaitNewNode },
    volumes: { description: 'Restore the volumes', run: restoreVolumes },
  },
  undo: cancelChildren,
};

/** Starts the operation that restores all volumes of a restored cluster. */
export const startClusterRestore = (tx: Tx, args: ClusterRestore, stamp: Stamp): Operation =>
  startOperation(
    tx,
    {
      kind: clusterRestore,
      namespace: '',
      description: 'restore of the cluster',
      locks: ['cluster-restore'],
      args,
      by: null,
    },
    stamp,
  );

/** Returns the cluster's restore, and starts it again if it has failed. @throws AppError if it had other arguments */
export function resumeClusterRestore(tx: Tx, given: ClusterRestore, stamp: Stamp): Operation {
  const [last] = operationsOf(tx, '')
    .filter((row): row is OperationRow<ClusterRestore> => row.Kind === clusterRestore.name)
    .sort((a, b) => b.ModifyIndex - a.ModifyIndex);
  const finished = new AppError('not-found', 'the cluster has no unfinished restore');
  if (!last) throw finished;

  const isLongOver = last.Status === 'succeeded' && stamp.nowMs - Date.parse(last.Ended) > outcomeMs;
  const difference = differenceOf(last.Args, given);
  if (difference)
    throw new AppError(
      'conflict',
      `this machine was already restored ${difference}, and nothing was changed. Repeat the command as it was, or run "serai reset" to start over${given.Trial && !last.Args.Trial && !isLongOver ? '. Do that now: this cluster takes over the target, and may have done so. If the original reports that, run "serai backup setup -take-over" with the target there' : ''}`,
    );

  if (isLongOver) throw finished;
  return isOperationOpen(last) || last.Status === 'succeeded'
    ? operationView(tx, last)
    : startClusterRestore(tx, last.Args, stamp);
}

/** Describes how the first `serai restore` differs from a repeated one, if it does. */
function differenceOf(
  first: ClusterRestore,
  { URL, Backup, Trial, Surviving }: ClusterRestore,
): string | undefined {
  const names = (list: ClusterRestore['Surviving']): string => (list ?? []).toSorted().join();
  if (Trial !== first.Trial) return `${first.Trial ? 'with' : 'without'} -trial`;
  if (normalTargetUrl(URL) !== first.URL) return `from ${first.URL}`;
  if (!first.Backup.startsWith(Backup.slice(0, first.Backup.length))) return `from backup ${first.Backup}`;
  return Surviving?.length && names(Surviving) !== names(first.Surviving)
    ? 'with other -surviving nodes'
    : undefined;
}

/** Whether a volume has lost its node or its dump. Of replicas, only one is restored, and only if none survived. */
const needsRestore = (state: StateReader, { row, nodeId }: Source): boolean =>
  nodeId !== '' &&
  (!state.node(nodeId) || (lacksDump(row) && !deferredDump(row))) &&
  !hasIntactSibling(state, row) &&
  memberWithBackup(state, backupOwnerOf(state, row), '').ID === row.ID;

/**
 * Returns the volumes whose node has left the cluster, or whose dump is not loaded. A node has one static or Docker volume
 * of each name, so if a job has left several, only the one that it used last counts.
 */
export function missingVolumes(state: StateReader): Source[] {
  const existing = volumeSources(state).filter(({ nodeId }) => nodeId !== '');
  const needed = new Set(existing.filter((source) => isStillNeeded(state, source)));
  const isPresent = (source: Source): number => Number(!source.isLost && !isPerNode(source));
  const usedAt = (source: Source): number => lastUserOf(source)?.CreateIndex ?? 0;
  const bestFirst = existing.sort(
    (a, b) =>
      Number(needed.has(b)) - Number(needed.has(a)) ||
      usedAt(b) - usedAt(a) ||
      isPresent(b) - isPresent(a) ||
      lastBackupMs(b) - lastBackupMs(a),
  );

  const isSuperseded = (source: Source, at: number): boolean =>
    source.isLost &&
    bestFirst
      .slice(0, at)
      .some((other) => hasSameName(other.row, source.row) && !belongToDifferentGroups(state, other, source));
  return bestFirst.filter((source, at) => needsRestore(state, source) && !isSuperseded(source, at));
}

async function awaitNewNode({ context, args, until, log, signal }: Run): Promise<void> {
  const { store, clock } = context;
  const missing = missingVolumes(store.snapshot());
  const newNodes = (state: StateReader) =>
    [...state.nodes()].filter(({ Status, Name }) => Status === 'ready' && !args.Surviving?.includes(Name));
  await until((state, watch) => {
    watch.table('nodes');
    return missing.length === 0 || newNodes(state).length > 0;
  });

  // A new agent can be ready before its driver is. Without Docker, the restore of each Docker volume says so.
  if (missing.some(({ row }) => row.Kind === 'docker'))
    await poll({ clock, signal }, { everyMs: 500, retries: dockerWaitMs / 500 }, async () => {
      const isReady = newNodes(store.snapshot()).some(({ Drivers }) => Drivers?.['docker']?.Healthy);
      if (!isReady) await log('Waiting for Docker, which some volumes need');
      return isReady;
    });
}

async function restoreVolumes(run: Run): Promise<void> {
  const { context } = run;
  const restorable = missingVolumes(context.store.snapshot()).filter(
    ({ mode, row }) => mode === 'off' || row.Backups.length > 0,
  );
  const beganMs = Date.parse(run.stored().Created);
  const ageOf = (time: string): string =>
    formatDuration(Math.max(0, Math.round((beganMs - Date.parse(time)) / 1000)) * second);
  await run.log(
    ...restorable.flatMap(({ row }) =>
      row.Backups.slice(0, 1).map(({ Time }) => `The backup of ${labelOf(row)} was made ${ageOf(Time)} ago`),
    ),
  );

  const restoreOf = ({ row }: Source): ChildOperation => ({
    key: row.ID,
    label: `${labelOf(row)} was not restored`,
    obstacle: (_state, { open }) => (open < restoredAtOnce ? undefined : 'other restores'),
    start: (tx, stamp) => {
      const source = sourceOf(tx, row);
      if (!needsRestore(tx, source))
        throw new AppError('conflict', 'it was restored or deleted in the meantime');
      const conflicts = (other: Source): boolean =>
        other.isLost && belongToDifferentGroups(tx, other, source);
      if (source.isLost && volumeSources(tx).some(conflicts))
        throw new AppError(
          'conflict',
          `several jobs had their own volume of this name. Constrain each to a node, and run "serai volume restore -namespace=${row.Namespace} -node=<name> ${row.ID.slice(0, 8)}" for job ${lastUserOf(source)?.JobID}`,
        );
      const backup = chooseBackup(tx, source, row.Backups.length > 0 ? (deferredDump(row) ?? '') : 'empty');
      return startRelocation(tx, { context, sources: [source], wanted: '', backup, by: run.stored() }, stamp);
    },
  });

  // Small ones first, so that most jobs start early. Dumps last, since they wait for tasks that may need the others.
  const isDump = ({ row }: Source): number => Number(row.Backups[0]?.Mode === 'dump');
  const bytesOf = ({ row }: Source): number => row.Backups[0]?.Bytes ?? 0;
  restorable.sort((a, b) => isDump(a) - isDump(b) || bytesOf(a) - bytesOf(b));
  await runChildren(run, restorable.map(restoreOf));
  requireNoErrors(run);
  await run.save((tx, stamp) => void takeOverTarget(tx, stamp));
}

/** Backs up the state, which shows the old cluster that it was replaced, and resumes the schedule soon. */
function takeOverTarget(tx: Tx, stamp: Stamp): void {
  const settings = backupSettings(tx);
  if (!settings || isTrialCluster(tx)) return;
  startBackup(tx, { sources: [sourceOf(tx, stateSourceRow(tx))], cause: 'interim' }, stamp);

  const resumeMs = stamp.nowMs + jobStartMs;
  if (resumeMs < (settings.QuietUntilMs ?? 0))
    updateBackupSettings(tx, { QuietUntilMs: resumeMs, NextRun: new Date(resumeMs).toISOString() });
}
