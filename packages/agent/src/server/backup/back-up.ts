// SPDX-License-Identifier: MPL-2.0
// Carries out a backup: the volumes on their nodes, then the state that records them, then the retention.

import type { BackupEntry, BackupOrderResult } from '@serai/api';
import { applyRetention, repositoryAt } from '#backup';
import { AppError, counted } from '#base';
import { isClientTerminal } from '#model';
import { type BackupSourceRow, endDumpWait, updateBackupSource } from '#state';
import type { OperationRun } from './context.ts';
import { NodeOrder, orderedVolume } from './node-order.ts';
import { cleanRepositories, coveredRows } from './repositories.ts';
import { labelOf, linkedSets, type Source, sourceOf, stateSourceRow } from './sources.ts';
import { backUpState, countMissingLayers } from './state-backup.ts';
import { type OpenTarget, openTarget, requireOwnTarget } from './target.ts';

/** Whether a volume exists and is meant to be backed up. */
export const isBackedUp = ({ nodeId, mode }: Source): boolean => nodeId !== '' && mode !== 'off';

/** Splits volumes into the sets that are read together, so that a group's volumes are of the same moment. */
function backupSets(sources: readonly Source[]): Source[][] {
  const pauses = ({ mode }: Source): boolean => mode === 'freeze' || mode === 'stop';
  const wanted = sources.filter(isBackedUp);
  return [
    ...linkedSets(wanted.filter(pauses)),
    ...wanted.filter((each) => !pauses(each)).map((each) => [each]),
  ];
}

/** Carries out a backup. One volume's failure does not keep the others from being backed up. */
export async function backUp(run: OperationRun): Promise<void> {
  const { context, signal } = run;
  const open = openTarget(context);
  const current = (rows: readonly BackupSourceRow[]): Source[] =>
    rows.map((row) => sourceOf(context.store.snapshot(), row));
  const rows = coveredRows(run).filter(({ Kind }) => Kind !== 'state');
  const stateRow = stateSourceRow(context.store.snapshot());
  const sets = backupSets(current(rows)).map((set) => ({
    nodeId: set[0]?.nodeId ?? '',
    rows: set.map(({ row }) => row),
  }));
  run.report('the backup target', { Step: 'connecting', DoneBytes: 0, TotalBytes: 0 });
  try {
    await requireOwnTarget(open, signal);
  } catch (error) {
    await recordFailure(run, [...sets.flatMap((set) => set.rows), stateRow], error);
    throw error;
  }
  run.report('the backup target', undefined);
  const backUpSet = async (set: readonly BackupSourceRow[]): Promise<void> => {
    // A volume may have moved while this waited for it.
    for (const sources of backupSets(current(set)))
      await attempt(
        run,
        sources.map(({ row }) => row),
        (label) => backUpVolumes(run, open, { sources, label }),
      );
  };
  await Promise.all(
    sets.map(({ nodeId, rows: set }) =>
      run.slots.for(nodeId).run(signal, () =>
        run.exclusively(
          set.map(({ ID }) => ID),
          () => backUpSet(set),
        ),
      ),
    ),
  );
  await run.exclusively([stateRow.ID], () =>
    attempt(run, [stateRow], async (label) => {
      const onProgress = (DoneBytes: number, TotalBytes: number): void =>
        run.report(label, { Step: 'copying', DoneBytes, TotalBytes });
      onProgress(0, 0);
      const missing = await countMissingLayers(context);
      const { id, bytes } = await backUpState(context, open, { onProgress, signal });
      await recordBackup(run, open, { row: stateRow, backup: { ID: id, Bytes: bytes, Mode: '', Pause: 0 } });
      // The state is worth restoring even without them.
      if (missing > 0)
        throw new AppError(
          'not-found',
          `it was backed up without ${counted(missing, 'layer')} of pushed images, which the leader lacks: see "serai attention"`,
        );
    }),
  );
  await cleanRepositories(run, open, [...rows, stateRow]);
}

/** Runs `work`, and records its failure for each of the rows. */
async function attempt(
  run: OperationRun,
  rows: readonly BackupSourceRow[],
  work: (label: string) => Promise<void>,
): Promise<void> {
  const label = rows.map(labelOf).join(', ');
  try {
    await work(label);
  } catch (error) {
    await recordFailure(run, rows, error);
    run.fail(`${label}: ${AppError.from(error).message}`);
  } finally {
    run.report(label, undefined);
  }
}

async function recordFailure(
  run: OperationRun,
  rows: readonly BackupSourceRow[],
  error: unknown,
): Promise<void> {
  run.signal.throwIfAborted();
  const { message } = AppError.from(error);
  const nowMs = run.context.clock.nowMs();
  // One write each, since a commit holds a limited number of rows.
  for (const row of rows)
    await run.context.writes.write('record failed backup', (tx) =>
      updateBackupSource(tx, row, ({ FailingSinceMs }) => ({
        Error: message,
        FailingSinceMs: FailingSinceMs || nowMs,
      })),
    );
}

/** All backups of an operation get its time, so that the retention keeps a state together with its volumes' backups. */
async function recordBackup(
  { context, operation }: OperationRun,
  { settings }: OpenTarget,
  { row, backup }: { readonly row: BackupSourceRow; readonly backup: Omit<BackupEntry, 'Time'> },
): Promise<void> {
  const [nowMs, nowNs] = [context.clock.nowMs(), context.clock.nowNs()];
  await context.writes.write('record backup', (tx) => {
    endDumpWait(tx, row.ID, nowNs);
    updateBackupSource(tx, row, (stored) => {
      const { kept, expired } = applyRetention(
        [{ ...backup, Time: operation.Created }, ...stored.Backups],
        settings,
      );
      return {
        Backups: kept,
        Expired: [...stored.Expired, ...expired.map(({ ID }) => ID)],
        Spec: tx.hostVolume(row.ID) ?? stored.Spec,
        CleanedMs: stored.CleanedMs || nowMs,
        Error: '',
        FailingSinceMs: 0,
      };
    });
  });
}

async function backUpVolumes(
  run: OperationRun,
  open: OpenTarget,
  { sources, label }: { readonly sources: readonly Source[]; readonly label: string },
): Promise<void> {
  const { context, operation, signal } = run;
  const [first] = sources;
  if (!first) return;
  if (sources.some(({ row }) => row.AwaitsDump) && !operation.VolumeIDs?.length)
    throw new AppError(
      'conflict',
      'its dump was not loaded after its restore. Restore it again, or back it up by name to accept its present contents',
    );
  const rows: BackupSourceRow[] = [];
  for (const { row } of sources)
    rows.push(row.Repository === '' ? await createRepository(run, open, { row, label }) : row);
  const order = {
    NodeID: first.nodeId,
    Action: 'backup',
    Volumes: rows.map((row) => orderedVolume(row, open)),
    Target: open.target,
    Mode: sources.some(({ mode }) => mode === 'stop') ? 'stop' : first.mode,
    MaxPause: Math.min(...sources.map(({ maxPause }) => maxPause)),
  };
  const results = await NodeOrder.carryOut(order, {
    context,
    signal,
    onProgress: (step) => run.report(label, step),
  });
  for (const source of sources)
    await recordResult(run, open, {
      source,
      result: results.find(({ VolumeID }) => VolumeID === source.row.ID),
    });
}

async function recordResult(
  run: OperationRun,
  open: OpenTarget,
  { source, result }: { readonly source: Source; readonly result: BackupOrderResult | undefined },
): Promise<void> {
  const { row, users } = source;
  if (result && !result.Missing) {
    const { Backup: ID, Bytes, Mode, Pause } = result;
    run.notePause(Pause / 1e6);
    return await recordBackup(run, open, { row, backup: { ID, Bytes, Mode, Pause } });
  }
  const isUnnamed = row.Name.includes('${');
  // Nothing tells the servers when somebody removes a Docker volume.
  if (row.Kind === 'docker' && !isUnnamed && users.every(isClientTerminal)) {
    const change = { NodeID: '', Pinned: false, Error: '', FailingSinceMs: 0 };
    await run.context.writes.write('forget Docker volume', (tx) => updateBackupSource(tx, row, () => change));
    return;
  }
  const message = isUnnamed
    ? 'its name has a variable that only its node knows: use a fixed name, or a host volume'
    : 'its directory is missing on its node';
  await recordFailure(run, [row], new AppError('not-found', message));
  run.fail(`${labelOf(row)}: ${message}`);
}

/** The path is new for each attempt, because an interrupted `restic init` leaves its path unusable. */
async function createRepository(
  { context, signal, report }: OperationRun,
  open: OpenTarget,
  { row, label }: { readonly row: BackupSourceRow; readonly label: string },
): Promise<BackupSourceRow> {
  report(label, { Step: 'creating its repository', DoneBytes: 0, TotalBytes: 0 });
  const change = { Repository: `volumes/${context.random.uuid()}`, CleanedMs: context.clock.nowMs() };
  await open.restic.init(repositoryAt(open, change.Repository), signal);
  await context.writes.write('create backup repository', (tx) => updateBackupSource(tx, row, () => change));
  return { ...row, ...change };
}
