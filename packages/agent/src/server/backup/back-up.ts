// SPDX-License-Identifier: MPL-2.0
// The operation that backs up the state, or one set of volumes that are read together.

import type { BackupOrderResult, Operation } from '@serai/api';
import { backupFaultOf, repositoryAt } from '#backup';
import { AppError, counted } from '#base';
import { isBeingDeleted, isClientTerminal, lacksDump, volumeState } from '#model';
import {
  type BackupSourceRow,
  type RecordedBackup,
  requireNoDeletion,
  type StateReader,
  type Tx,
  updateBackupSource,
  volumeLock,
} from '#state';
import type { Stamp } from '../core/stamp.ts';
import { startOperation } from '../operations/start.ts';
import { releaseFromDump, requireUsableFiles } from '../volumes/holds.ts';
import { volumeToRead } from '../volumes/replicas/replica-health.ts';
import { siblingsOf } from '../volumes/replicas/replica-set.ts';
import {
  backupSets,
  hasUnprovenRecipe,
  labelOf,
  lastUserOf,
  type Source,
  sourceOf,
  stateSourceRow,
  storedSources,
  withoutUnprovenRecipe,
} from '../volumes/sources.ts';
import { requireNoErrors } from './child-operations.ts';
import { awaitsJob } from './deferred-dump.ts';
import { dumpBetweenMigrations } from './dump-preemption.ts';
import { NodeOrder, orderCall, orderedVolume, whileReconnecting } from './node-order.ts';
import {
  awaitWork,
  type BackupKind,
  type BackupRun,
  coverageOf,
  type Listed,
  runPermissions,
  saveSource,
  withBackupName,
} from './operation.ts';
import { backupFailureChange, findingsChange, retained, withBackup } from './records.ts';
import type { Placed } from './schedule.ts';
import { backUpState, countMissingLayers } from './state-backup.ts';
import { type OpenTarget, openTarget, requireOwnTarget, targetForNodes } from './target.ts';
import { bypassWaitingMoves } from './waiting-moves.ts';

/** Maximum number of a volume's expired snapshots to which a node may add. Further ones stay as long as the retention. */
const maxExpiredSnapshots = 4_096;

/** `interim`: the state lacks volumes' backups. `named`: a request that accepts a volume without its dump. */
type Cause = 'schedule' | 'interim' | 'request' | 'named';

interface Args extends Listed, Placed {
  readonly IDs: readonly string[];
  readonly Cause: Cause;
}

type Run = BackupRun<Args>;

const sourcesOf = ({ context, args }: Run): Source[] => storedSources(context.store.snapshot(), args.IDs);

/** The backup of the state, or of one set of volumes. */
export const sourceBackup: BackupKind<Args> = {
  name: 'backup',
  permissions: runPermissions,
  steps: {
    connect: { description: 'Check the target', run: (run) => checkTargetFor(run, sourcesOf(run)) },
    copy: { description: 'Copy the data', run: (run) => awaitWork(run, copy(run)) },
  },
};

/** Starts the backup of the state, or of one set of volumes. A request has checked the target already. */
export function startBackup(
  tx: Tx,
  { sources, cause }: { readonly sources: readonly Source[]; readonly cause: Cause },
  stamp: Stamp,
): Operation {
  const rows = sources.map(({ row }) => row);
  for (const row of rows) updateBackupSource(tx, row, { AttemptedMs: stamp.nowMs });

  const coverage = coverageOf(rows.map(withBackupName));
  const Scheduled = cause === 'schedule' || cause === 'interim';
  const IDs = rows.map(({ ID }) => ID);
  const RunsOn = sources[0]?.nodeId;
  const request = {
    kind: sourceBackup,
    namespace: coverage.Namespace,
    description: `backup of ${coverage.Subject}`,
    locks: rows.flatMap((row) => [row, ...siblingsOf(tx, row)]).map(({ ID }) => volumeLock(ID)),
    args: {
      IDs,
      Cause: cause,
      ...(RunsOn && { RunsOn }),
      ...(Scheduled && { Listing: { ...coverage, Kind: 'backup', Scheduled } }),
    },
    by: null,
    steps: Scheduled ? ['connect', 'copy'] : ['copy'],
  };
  return bypassWaitingMoves(tx, startOperation(tx, request, stamp));
}

/** Checks the backup target before any task is paused. A failure counts as that of every backup in `sources`. */
export async function checkTargetFor(run: BackupRun, sources: readonly Source[]): Promise<void> {
  run.report('the backup target', { Step: 'connecting' });
  await noteInterruption(run, sources);
  try {
    await requireOwnTarget(run.context, run.signal);
  } catch (error) {
    await recordFailure(run, sources, error);
    throw error;
  }
  run.report('the backup target', undefined);
}

/** Records a resumed operation as a failure of each volume or state without any backup, so that it gets attention. */
async function noteInterruption(run: BackupRun, sources: readonly Source[]): Promise<void> {
  if (run.stored().Resumptions === 0) return;
  const error = new AppError('unavailable', 'it was interrupted, because the leader stopped or changed');
  const neverBackedUp = sources.filter(({ row }) => row.Backups.length === 0 && row.Error === '');
  await recordFailure(run, neverBackedUp, error);
}

async function recordFailure(run: BackupRun, sources: readonly Source[], error: unknown): Promise<void> {
  // One write each, since a commit holds a limited number of rows.
  for (const { row } of sources)
    await run.save(
      (tx, { nowMs }) =>
        void updateBackupSource(
          tx,
          row,
          backupFailureChange(withoutUnprovenRecipe(sourceOf(tx, row)), error, nowMs),
        ),
    );
}

/** Records a failed backup on its volumes or the cluster state, and adds it to the operation's errors. */
async function failSources(run: Run, sources: readonly Source[], error: unknown): Promise<void> {
  await recordFailure(run, sources, error);
  const message = `${sources.map(({ row }) => labelOf(withBackupName(row))).join(', ')}: ${AppError.from(error).message}`;
  await run.save(() => ({ Errors: [...(run.stored().Data.Errors ?? []), message] }));
}

/** Backs up the cluster state, or the operation's volumes set by set, and throws their errors at the end. */
async function copy(run: Run): Promise<void> {
  const all = sourcesOf(run);
  // Another cluster may have taken the target over while no leader ran.
  if (run.stored().Resumptions > 0) await checkTargetFor(run, all);

  const isState = all[0]?.row.Kind === 'state';
  for (const sources of isState ? [all] : backupSets(all))
    await (isState ? copyState(run) : copySet(run, sources)).catch((error: unknown) =>
      failSources(run, sources, error),
    );
  requireNoErrors(run);
}

async function copyState(run: Run): Promise<void> {
  const { context, signal, args } = run;
  const row = stateSourceRow(context.store.snapshot());
  const Time = context.clock.nowIso();
  const onProgress = (DoneBytes: number, TotalBytes: number): void =>
    run.report(labelOf(row), { Step: 'copying', DoneBytes, TotalBytes });
  onProgress(0, 0);

  const missing = await countMissingLayers(context);
  const { id, bytes, index } = await backUpState(context, openTarget(context), { onProgress, signal });
  await recordBackup(run, row, {
    ID: id,
    Time,
    Bytes: bytes,
    Mode: '',
    Pause: 0,
    Index: index,
    IsInterim: args.Cause === 'interim',
  });

  // The state is worth restoring even without the image layers.
  if (missing > 0)
    throw new AppError(
      'not-found',
      `it was backed up without ${counted(missing, 'layer')} of pushed images, which the leader lacks: see "serai attention"`,
    );
}

/** Records a finished backup of a volume or the cluster state, applies the retention, and clears earlier failures. */
async function recordBackup(
  run: Run,
  row: BackupSourceRow,
  backup: RecordedBackup,
  findings: Partial<BackupOrderResult> = {},
): Promise<void> {
  const { settings } = openTarget(run.context);
  await run.save((tx, stamp) => {
    releaseFromDump(tx, backup.ReadFrom ?? row.ID, stamp);
    updateBackupSource(tx, row, (stored) => {
      const source = sourceOf(tx, stored);
      const next = withBackup(source, { Index: tx.index, ...backup });
      return {
        ...retained(next, settings, stateSourceRow(tx).Backups),
        Shrinks: next.Shrinks ?? [],
        LastUser: lastUserOf(source),
        NodeName: tx.node(source.nodeId)?.Name ?? '',
        WasIdle: source.users.every(isClientTerminal),
        Spec: tx.hostVolume(row.ID) ?? stored.Spec,
        CleanedMs: stored.CleanedMs || stamp.nowMs,
        Error: '',
        FailingSinceMs: 0,
        Backoff: (backup.Mode === 'dump' && hasUnprovenRecipe(source) && stored.Backoff) || null,
        ...findingsChange(stored, findings, stamp.nowMs),
      };
    });
    return { PauseMs: Math.max(run.stored().Data.PauseMs ?? 0, backup.Pause / 1e6) };
  });
}

/** Backs up one set of volumes. A dump is alone in its set, and is repeated if a schema migration interrupts it. */
async function copySet(run: Run, sources: readonly Source[]): Promise<void> {
  if (sources[0]?.mode !== 'dump') return await copyVolumes(run, sources);
  const { row, hasImpliedRecipe } = sources[0];
  const current = (): Source[] => [sourceOf(run.context.store.snapshot(), row)];
  // The schedule tries the files of a busy database again only after its backoff.
  const skipsFiles =
    hasUnprovenRecipe(sources[0]) &&
    run.args.Cause === 'schedule' &&
    run.context.clock.nowMs() < (row.Backoff?.UntilMs ?? 0);
  try {
    await dumpBetweenMigrations(run, {
      row,
      dump: (signal) => copyVolumes({ ...run, signal }, current()),
      onStarved: (why) => recordFailure(run, sources, new AppError('conflict', why)),
    });
  } catch (error) {
    if (
      !hasImpliedRecipe ||
      skipsFiles ||
      !['dump-failed', 'dump-stalled'].includes(backupFaultOf(error) ?? '')
    )
      throw error;
    await saveSource(run, row, { ProvenBasis: '', RecipeObstacle: AppError.from(error).message });
  }

  const { ProvenBasis, RecipeObstacle } = sourceOf(run.context.store.snapshot(), row).row;
  if (!hasImpliedRecipe || skipsFiles || ProvenBasis) return;
  const why = RecipeObstacle || 'its recipe has not passed a rehearsal';
  await run.warn(`The files of ${labelOf(row)} are backed up instead of a dump: ${why}`);
  await copyVolumes(run, current().map(withoutUnprovenRecipe));
}

/** A volume whose record gets a backup, and the one that is read for it. They differ only among replicas. */
interface ReadPair {
  readonly source: Source;
  readonly reader: Source;
}

/** Throws if a backup of these volumes would not hold their data, and so would hide the good backups. */
function requireData(state: StateReader, readers: readonly Source[], cause: Cause): void {
  for (const { row } of readers) {
    requireUsableFiles(row);
    requireNoDeletion(state, row.ID);
  }
  if (readers.some((reader) => awaitsJob(state, reader)))
    throw new AppError(
      'conflict',
      readers[0] && volumeState(readers[0].row).deferral?.Failure
        ? 'it is empty until the restored dump is loaded: see "serai attention"'
        : 'it is empty until its job starts and loads the restored dump: start the job first',
    );
  if (readers.some(({ row }) => lacksDump(row)) && cause !== 'named')
    throw new AppError(
      'conflict',
      'its dump was not loaded after its restore. Restore it again, or back it up by name to accept its present contents',
    );
}

/** Has a node back up volumes at the same moment, and records the result of each. */
async function copyVolumes(run: Run, sources: readonly Source[]): Promise<void> {
  const state = run.context.store.snapshot();
  const pairs = sources.map((source) => ({ source, reader: volumeToRead(state, source) }));
  const readers = pairs.map(({ reader }) => reader);
  const [first] = readers;
  if (!first) return;
  requireData(state, readers, run.args.Cause);

  const open = openTarget(run.context);
  const rows: BackupSourceRow[] = [];
  for (const { source, reader } of pairs) {
    const Repository = source.row.Repository || (await createRepository(run, open, source.row));
    rows.push({ ...reader.row, Repository });
  }

  const order = {
    NodeID: first.nodeId,
    Action: 'backup',
    Volumes: rows.map((row) => orderedVolume(row, open)),
    Target: targetForNodes(open),
    Mode: readers.some(({ mode }) => mode === 'stop') ? 'stop' : first.mode,
    MaxPause: Math.min(...readers.map(({ policy }) => policy.MaxPause)),
  };
  const Time = run.context.clock.nowIso();
  const call = {
    ...orderCall(run, rows.map(withBackupName).map(labelOf).join(', ')),
    onDiscarded: (discarded: readonly BackupOrderResult[]) => expireSnapshots(run, pairs, discarded),
  };
  const results = await whileReconnecting(run, () => NodeOrder.carryOut(order, call)).catch(
    (error: unknown) => {
      const isGone = readers.every((reader) => wasDeleted(run.context.store.snapshot(), reader));
      throw isGone ? deletedError() : error;
    },
  );

  for (const { source, reader } of pairs) {
    const result = results.find(({ VolumeID, Missing }) => VolumeID === reader.row.ID && !Missing);
    if (wasDeleted(run.context.store.snapshot(), reader)) {
      if (result) await expireSnapshots(run, pairs, [result]);
      await failSources(run, [source], deletedError());
    } else if (result) {
      const { Backup: ID, Bytes, Mode, Pause } = result;
      const origin = source.row.ReplicaOf && { ReadFrom: reader.row.ID };
      const maker = Mode === 'dump' && (result.Database || reader.hasImpliedRecipe) && { IsOfRecipe: true };
      await recordBackup(run, source.row, { ID, Time, Bytes, Mode, Pause, ...origin, ...maker }, result);
    } else await recordMissing(run, source);
    if (result?.Problem)
      await run.warnIncomplete(
        `The dump of ${labelOf(withBackupName(source.row))} is stored, but ${result.Problem}`,
      );
  }
}

const deletedError = (): AppError => new AppError('conflict', 'it was deleted in the meantime');

/** Whether a volume's deletion has begun since it was looked up, so that a copy may have only some of its files. */
function wasDeleted(state: StateReader, { volume }: Source): boolean {
  const now = volume && state.hostVolume(volume.ID);
  return now ? isBeingDeleted(now) : volume !== undefined;
}

/** Marks the snapshots that a node has discarded as expired, so that the next cleanup removes them. */
async function expireSnapshots(
  run: Run,
  pairs: readonly ReadPair[],
  discarded: readonly BackupOrderResult[],
): Promise<void> {
  for (const { source, reader } of pairs) {
    const id = discarded.find(({ VolumeID }) => VolumeID === reader.row.ID)?.Backup.slice(0, 8);
    if (id)
      await saveSource(run, source.row, ({ Expired }) =>
        Expired.length < maxExpiredSnapshots ? { Expired: [...Expired, id] } : {},
      );
  }
}

/** Handles a volume that its node lacks: an unused Docker volume counts as deleted, and any other fails. */
async function recordMissing(run: Run, source: Source): Promise<void> {
  const { row, users } = source;
  const hasVariableName = row.Name.includes('${');
  // Nothing tells the servers when somebody removes a Docker volume.
  if (row.Kind === 'docker' && !hasVariableName && users.every(isClientTerminal))
    return await saveSource(run, row, { NodeID: '', Generation: 0, Error: '', FailingSinceMs: 0 });

  const message = hasVariableName
    ? 'its name has a variable that only its node knows: use a fixed name, or a host volume'
    : 'its directory is missing on its node';
  await failSources(run, [source], new AppError('not-found', message));
}

/** Creates a volume's repository under a new path, because an interrupted `restic init` leaves its path unusable. */
async function createRepository(run: Run, open: OpenTarget, row: BackupSourceRow): Promise<string> {
  const { context, signal, report } = run;
  report(labelOf(withBackupName(row)), { Step: 'creating its repository' });
  const change = { Repository: `volumes/${context.random.uuid()}`, CleanedMs: context.clock.nowMs() };
  await open.restic.init(repositoryAt(open, change.Repository), signal);
  await saveSource(run, row, change);
  report(labelOf(withBackupName(row)), undefined);
  return change.Repository;
}
