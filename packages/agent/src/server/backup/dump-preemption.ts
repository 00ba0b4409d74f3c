// SPDX-License-Identifier: MPL-2.0
// Schema migrations preempt dumps. A migration waits for the locks of a dump, and every query then waits behind it. So a
// dump is interrupted as soon as a migration is placed, however its job was submitted.

import type { Allocation, Job } from '@serai/api';
import { findTaskGroup, runsOnce } from '#model';
import { type BackupSourceRow, jobKey, openOperations, type StateReader } from '#state';
import { groupsUsing, isUnreachable, labelOf } from '../volumes/sources.ts';
import { type BackupRun, type Listed, type Outcome, withBackupName } from './operation.ts';

/** Number of releases that interrupt one dump before that is reported. */
const reportedInterruptions = 3;

const versionOf = (job: Job | null | undefined): string => `${job?.ID}@${job?.Version}`;

/** Whether a volume's backup was requested after a schema migration was placed, which may be waiting for that backup. */
const wasBackupRequestedAfter = (
  state: StateReader,
  { ID }: BackupSourceRow,
  migration: Allocation,
): boolean =>
  openOperations(state)
    .filter(({ Kind, CreateIndex }) => Kind === 'backup-run' && CreateIndex > migration.CreateIndex)
    .map(({ Args }) => (Args as Listed).Listing?.VolumeIDs ?? [])
    .some((ids) => ids.length === 0 || ids.includes(ID));

/** Returns the jobs that use a volume, and their one-off runs. */
const jobsAndRunsUsing = (state: StateReader, row: BackupSourceRow): Job[] =>
  groupsUsing(state, row).flatMap(({ job }) => [
    job,
    ...state.jobsByParent(job.Namespace, job.ID).filter(({ OneOff }) => OneOff),
  ]);

/** Whether an allocation's group runs once, as a schema migration does. For a one-off run, its parent job says so. */
function isSchemaMigration(state: StateReader, { Job: job, Namespace, TaskGroup }: Allocation): boolean {
  return runsOnce(findTaskGroup(job?.OneOff ? state.job(Namespace, job.ParentID) : job, TaskGroup));
}

/**
 * Returns a running schema migration for which a volume's database dump must give way. It ignores one that may hang
 * (marked unhealthy, as after a missed deadline, or on an unreachable node), and one that may be waiting for this
 * backup.
 */
export const migrationOn = (state: StateReader, row: BackupSourceRow): Allocation | undefined =>
  jobsAndRunsUsing(state, row)
    .flatMap((job) => state.activeAllocsIncludingPurged(job.Namespace, job.ID))
    .find(
      (alloc) =>
        isSchemaMigration(state, alloc) &&
        alloc.DeploymentStatus?.Healthy !== false &&
        !isUnreachable(state, alloc.NodeID) &&
        !wasBackupRequestedAfter(state, row, alloc),
    );

/** Describes the dumps that the schema migrations of a job version have interrupted. */
export const interruptedDumpLines = (state: StateReader, job: Job): string[] =>
  openOperations(state)
    .filter(
      ({ Namespace, Data }) =>
        Namespace === job.Namespace && (Data as Partial<Outcome>).GaveWayTo?.includes(versionOf(job)),
    )
    .map(({ Description }) => `The ${Description} gives way to the migration, and is repeated after it`);

interface Dumping {
  readonly row: BackupSourceRow;
  readonly dump: (signal: AbortSignal) => Promise<void>;
  readonly onStarved: (why: string) => Promise<void>;
}

/** Repeats a database dump until no schema migration has interrupted it. */
export async function dumpBetweenMigrations(
  run: BackupRun,
  { row, dump, onStarved }: Dumping,
): Promise<void> {
  const label = labelOf(withBackupName(row));
  const until = <T>(look: (migration: Allocation | undefined) => T | false | undefined): Promise<T> =>
    run.until((state, watch) => {
      watch.table('jobs').table('nodes').table('operations');
      for (const job of jobsAndRunsUsing(state, row))
        watch.index('allocs', 'job', jobKey(job.Namespace, job.ID));
      return look(migrationOn(state, row));
    });

  for (;;) {
    const running = migrationOn(run.context.store.snapshot(), row);
    if (running) {
      run.report(label, { Step: `waiting for the migration "${running.TaskGroup}"` });
      await until((migration) => !migration);
    }

    const preempted = new AbortController();
    const next = until((migration) => migration);
    next.then(
      () => preempted.abort(),
      () => {},
    );
    try {
      return await dump(AbortSignal.any([run.signal, preempted.signal]));
    } catch (error) {
      if (!preempted.signal.aborted) throw error;
    }

    const { Job: job, TaskGroup } = await next;
    const versions = new Set(run.stored().Data.GaveWayTo).add(versionOf(job));
    await run.save(() => ({ GaveWayTo: [...versions].slice(-reportedInterruptions) }));
    await run.log(`The dump of ${label} gave way to the migration "${TaskGroup}", and is repeated after it`);
    if (versions.size >= reportedInterruptions)
      await onStarved(
        'releases keep interrupting its dump with migrations: pause them until it has finished',
      );
  }
}
