// SPDX-License-Identifier: MPL-2.0
// The problems of backups: data that has none, backups that fail, and backups that are too old.

import { counted, dayMs, hourMs, shellQuote } from '#base';
import { deferredDump, lacksDump, volumeState } from '#model';
import {
  type BackupSettingsRow,
  backupSettings,
  clusterMetadata,
  isMutedCluster,
  isTrialCluster,
  openOperations,
  type StateReader,
  volumeLock,
} from '#state';
import { dumpLoader } from '../../backup/deferred-dump.ts';
import { migrationOn } from '../../backup/dump-preemption.ts';
import { restoreAgainCommand } from '../../backup/dump-waits.ts';
import { withBackupName } from '../../backup/operation.ts';
import { intervalMsOf, lateness, skipReason } from '../../backup/schedule.ts';
import { rehearsalIntervalOf } from '../../backup/target.ts';
import {
  backoffOf,
  createdMs,
  hasUnprovenRecipe,
  isBackedUp,
  labelOf,
  type Source,
  sourceOf,
  stateSourceRow,
  volumeSources,
} from '../../volumes/sources.ts';
import type { Issue } from './issue.ts';
import { keptDataIssues, strandedVolumeIssues } from './kept-data.ts';
import { ofKind } from './kinds.ts';
import { emptyStartIssues, vanishedVolumeIssues } from './missing-data.ts';
import { replicaIssues } from './replicas.ts';
import { volumeSubject } from './volume-subject.ts';

/** Milliseconds after which a restore that still loads its dump is reported. */
const slowLoadMs = hourMs / 4;
/** Number of the schedule's intervals after which a rehearsal that still can't be tried is alerted. */
const unrehearsedIntervals = 2;

const targetSubject = { object: 'backup', id: 'target', name: 'backups' } as const;

/** Returns the problems of backups. Those of one volume have its namespace. */
export function backupIssues(state: StateReader): readonly Issue[] {
  const settings = backupSettings(state);
  const all = volumeSources(state);
  const volumes = all.filter(isBackedUp);
  const kept = all.flatMap((source) => [
    ...keptDataIssues(state, source, all),
    ...strandedVolumeIssues(state, source),
    ...emptyStartIssues(source),
    ...(source.row.UndoneLoad && !lacksDump(source.row) && source.nodeId !== ''
      ? [rolledBackRestore(source)]
      : []),
    ...vanishedVolumeIssues(source),
    ...replicaIssues(state, source),
  ]);
  if (!settings) return [...kept, ...withoutTarget(state, volumes)];

  const unloaded = all
    .filter(({ row, nodeId }) => lacksDump(row) && nodeId !== '')
    .map((source) => ({
      ...unloadedDump(source),
      ...whileDeferred(state, source),
      ...whileRestoring(state, source),
    }));
  if (isTrialCluster(state))
    return [...kept, ...unloaded, isMutedCluster(state) ? trialIssue : unmutedTrialIssue];
  if (settings.SupersededMs) return [...kept, ...unloaded, superseded(settings.SupersededMs)];
  return [
    ...kept,
    ...unloaded,
    ...withoutBlock(state, all),
    ...volumes.filter((source) => source.row.RecipeProblem || hasUnprovenRecipe(source)).map(wrongRecipe),
    ...volumes.flatMap((source) => rehearsalIssues(source, settings)),
    ...[sourceOf(state, stateSourceRow(state)), ...volumes].flatMap((source) =>
      issuesOf(state, source, settings),
    ),
  ];
}

/** Reports a rehearsal that failed or could not be tried. The error may name files, so the issue omits it. */
function rehearsalIssues({ row, policy }: Source, settings: BackupSettingsRow): Issue[] {
  const RehearsalInterval = rehearsalIntervalOf(settings);
  const label = labelOf(withBackupName(row));
  const argument = `-namespace=${row.Namespace} ${shellQuote(row.ID.slice(0, 8))}`;
  const failed: Issue = {
    ...ofKind('backup-unrestorable'),
    ...volumeSubject(row),
    what: `The backup of ${label} could not be restored in a rehearsal`,
    why: `"serai backup list ${argument}" shows the error`,
    next: 'fix the cause, back it up, and rehearse again. If it restores only with a network, set skip_rehearsal in its backup policy',
    command: `serai backup verify -rehearse ${argument}`,
    sinceMs: row.RehearsedMs ?? 0,
  };
  if (policy.SkipRehearsal) return [];
  if (row.RehearsalError) return [failed];
  if (!row.RehearsalObstacle || !RehearsalInterval) return [];

  const what = `The restore of ${label} was not rehearsed`;
  const next = 'remove the obstacle and rehearse again, or set skip_rehearsal in its backup policy';
  const sinceMs = row.FirstTriedMs ?? 0;
  const lastingMs = sinceMs + (unrehearsedIntervals * RehearsalInterval) / 1e6;
  const issue = { ...failed, kind: 'backup-unrehearsed' as const, what, next, sinceMs };
  return [
    { ...issue, severity: 'low', why: row.RehearsalObstacle, goneMs: lastingMs },
    { ...issue, severity: 'medium', fromMs: lastingMs },
  ];
}

const wrongRecipe = ({ row }: Source): Issue => ({
  ...ofKind('backup-wrong-recipe'),
  ...volumeSubject(row),
  what: `The recipe of ${labelOf(withBackupName(row))} does not suit its database`,
  why:
    row.RecipeProblem ||
    `a backup of its files pauses it for too long, so it gets dumps, which may be incomplete: ${row.RecipeObstacle || 'the recipe has not passed a rehearsal'}`,
  next: 'change its backup policy, then back it up',
  sinceMs: 0,
});

const superseded = (sinceMs: number): Issue => ({
  ...ofKind('cluster-superseded'),
  ...targetSubject,
  what: 'A cluster that was restored from its backups has taken over',
  why: 'both may run the same jobs and accept writes, and this one can no longer back them up',
  next: 'turn off the machines of this cluster. Only if it is the one in use, stop the other, and run "serai backup setup -take-over" with the target here',
  sinceMs,
});

const trialIssue: Issue = {
  ...ofKind('backup-trial'),
  ...targetSubject,
  what: 'This cluster is a trial restore, and makes no backups',
  why: 'the backup target, alerts, pings, log sinks, certificate orders and CSI volumes belong to the source cluster',
  next: 'discard it after the trial. Only if it is to replace the original, run "serai backup setup -take-over" with the target',
  sinceMs: 0,
};

/** A trial restore that lacks `IsMuted` may be in production by now, so it stays as it is. */
const unmutedTrialIssue: Issue = {
  ...trialIssue,
  why: 'the backup target belongs to the source cluster. As a trial from an earlier release, it still sends alerts, pings and logs, and orders certificates',
};

const unloadedDump = ({ row }: Source): Issue => ({
  kind: 'backup-not-loaded',
  severity: 'high',
  ...volumeSubject(row),
  what: `The tasks of ${labelOf(row)} run without its data`,
  why: 'a restore has emptied it, and its dump has not been loaded. Until then, their services get no traffic',
  next: 'fix the cause and restore it again',
  command: restoreAgainCommand(row),
  sinceMs: 0,
});

const rolledBackRestore = (source: Source): Issue => ({
  ...unloadedDump(source),
  what: `The restore of ${labelOf(source.row)} failed when its job started, so it has its data from before`,
  why: 'its dump could not be loaded: "serai backup list" shows the error',
  next: `fix the cause and restore it again, or accept that data with "serai backup dismiss -namespace=${source.row.Namespace} -item=restore ${source.row.ID.slice(0, 8)}"`,
});

/** Adjusts the issue of an unloaded dump that is deferred: its job may be stopped on purpose, or still starting. */
function whileDeferred(state: StateReader, { row }: Source): Partial<Issue> {
  if (!deferredDump(row)) return {};
  const what = `The dump of ${labelOf(row)} is loaded when its job starts`;
  const job = dumpLoader(state, row)?.job;
  const sinceMs = Math.max(row.RestoredMs ?? 0, (job?.SubmitTime ?? 0) / 1e6);
  if (!job)
    return {
      severity: 'low',
      what,
      why: 'it was restored while no job ran on it, and is empty until then',
      next: 'start its job when you need it',
      command: `serai backup list -namespace=${row.Namespace} ${shellQuote(row.ID.slice(0, 8))}`,
      sinceMs,
    };
  const failure = volumeState(row).deferral?.Failure;
  if (failure)
    return {
      why: `its dump could not be fetched, so their services get no traffic: ${failure.Error}`,
      next: 'fix the cause. The servers keep trying',
      command: `serai backup list -namespace=${row.Namespace} ${shellQuote(row.ID.slice(0, 8))}`,
      sinceMs,
    };
  return {
    what,
    why: `the task of job ${job.ID} that loads it does not run`,
    next: 'find out why it does not start',
    command: `serai job status -namespace=${row.Namespace} ${shellQuote(job.ID)}`,
    sinceMs,
    fromMs: sinceMs + slowLoadMs,
  };
}

/** Adjusts the issue of an unloaded dump while its restore runs: it is reported only if that is slow. */
function whileRestoring(state: StateReader, { row }: Source): Partial<Issue> {
  const restore = openOperations(state, volumeLock(row.ID)).find(({ Kind }) => Kind === 'volume-restore');
  if (!restore || volumeState(row).deferral?.Failure) return {};
  const sinceMs = Math.max(Date.parse(restore.Created), row.RestoredMs ?? 0);
  return {
    why: 'its restore is still loading the dump. Until then, their services get no traffic',
    next: 'check that the restore makes progress',
    command: `serai operation follow ${restore.ID.slice(0, 8)}`,
    sinceMs,
    fromMs: sinceMs + slowLoadMs,
  };
}

/** Adjusts the issue of a late backup to name the operation that locks its volume, if any. */
function whileBusy(state: StateReader, { row, mode }: Source): Partial<Issue> {
  const [busy] = openOperations(state, volumeLock(row.ID));
  if (!busy || row.Error !== '') return {};
  const id = busy.ID.slice(0, 8);
  const migration = migrationOn(state, row);
  const cause = migration
    ? `it waits for the migration "${migration.TaskGroup}"`
    : 'its dump_command may be waiting for a lock in the database';
  const hint = busy.Kind === 'backup' && mode === 'dump' ? `: ${cause}` : '';
  return {
    why: `the ${busy.Description} (operation ${id}) has not finished${hint}`,
    next: `if it makes no progress, fix the cause, or end it with "serai operation cancel -namespace=${busy.Namespace || 'default'} ${id}"`,
    command: `serai operation follow ${id}`,
  };
}

/** Returns one issue for each name of a static volume that jobs write to without saying whether to back it up. */
function withoutBlock(state: StateReader, all: readonly Source[]): Issue[] {
  const jobsOf = ({ users }: Source): string[] =>
    users
      .filter((alloc) => state.job(alloc.Namespace, alloc.JobID)?.Stop === false)
      .map(({ JobID }) => JobID);
  const found = all.filter((source) => source.lacksBlock && jobsOf(source).length > 0);
  return [...Map.groupBy(found, ({ row }) => `${row.Namespace}/${row.Name}`)].flatMap(([id, same]) =>
    same.slice(0, 1).map(
      (first): Issue => ({
        ...ofKind('backup-undecided'),
        object: 'backup',
        namespace: first.row.Namespace,
        id,
        name: first.row.Name,
        what: `Static host ${labelOf(first.row)} is not backed up`,
        why: `job ${jobsOf(first)[0]} writes to it, and has no backup block for it`,
        next: 'add backup {} to the task, or backup { mode = "off" } if the data needs no backup',
        sinceMs: Math.min(...same.map(createdMs)),
        count: same.length,
      }),
    ),
  );
}

/** Reports that the cluster has no backup target. A new one is often an experiment, so severity grows with age. */
function withoutTarget(state: StateReader, volumes: readonly Source[]): Issue[] {
  const common = {
    kind: 'backup-missing',
    ...targetSubject,
    why: 'the cluster has no backup target',
    next: 'add one outside the cluster: S3, SFTP or a mounted directory',
    command: 'serai backup setup -help',
  } as const;
  if (volumes.length === 0) {
    const sinceMs = (clusterMetadata(state)?.CreateTime ?? Infinity) / 1e6;
    const what = 'Variables and jobs would be lost with the servers';
    const hasData = state.count('variables') > 0 && Number.isFinite(sinceMs);
    return hasData ? [{ ...common, severity: 'low', what, sinceMs, fromMs: sinceMs + 7 * dayMs }] : [];
  }

  const oldestMs = Math.min(...volumes.map(createdMs));
  const sinceMs = Number.isFinite(oldestMs) ? oldestMs : 0;
  const what = `${counted(volumes.length, 'volume')} would be lost with ${volumes.length === 1 ? 'its machine' : 'their machines'}`;
  const issue = { ...common, what, sinceMs, count: volumes.length };
  return [
    { ...issue, severity: 'low', goneMs: sinceMs + dayMs },
    { ...issue, severity: 'medium', fromMs: sinceMs + dayMs },
  ];
}

/** Reports a source's damaged repository, and a backup that fails, is overdue or pauses its tasks for too long. */
function issuesOf(state: StateReader, source: Source, settings: BackupSettingsRow): Issue[] {
  const { row } = source;
  const label = labelOf(withBackupName(row));
  const isState = row.Kind === 'state';
  const argument = isState ? '' : ` ${shellQuote(row.ID.slice(0, 8))}`;
  const common = {
    object: 'backup',
    id: row.ID,
    name: row.Name,
    ...(isState ? {} : { namespace: row.Namespace }),
  } as const;

  const unverified: Issue = {
    ...common,
    ...ofKind('backup-unverified'),
    what: `The backups of ${label} could not be verified or cleaned up`,
    why: row.RepositoryError,
    next: row.IsDamaged
      ? `repair ${row.Repository} in the target with "restic repair", as docs/guides/backups.md shows, then verify them`
      : 'fix the cause, then verify them',
    command: `serai backup verify${argument}`,
    sinceMs: Math.max(row.VerifiedMs, row.CleanedMs),
  };
  const damaged = row.RepositoryError === '' ? [] : [unverified];
  if (skipReason(state, source)) return damaged;

  const last = row.Backups[0];
  const intervalMs = intervalMsOf(source, settings);
  const { sinceMs, overdueMs } = lateness(source, settings);
  const lateMs = overdueMs - 60_000 + hourMs;
  const issue = {
    ...common,
    kind: 'backup-late' as const,
    what: last
      ? `The backup of ${label} ${row.Error === '' ? 'is overdue' : 'has failed since its last success'}`
      : `There is no backup of ${label} yet`,
    why:
      row.Error ||
      (intervalMs === 0 ? 'scheduled backups are off' : 'the scheduled backups have not finished'),
    next: 'fix the cause, then back it up',
    command: `serai backup run${argument}`,
    sinceMs,
    ...whileBusy(state, source),
  };

  const backoff = backoffOf(source);
  if (backoff) {
    const what = `The backup of ${label} pauses its tasks for too long, so it is not tried again before ${new Date(backoff.UntilMs).toISOString().replace(/\.\d+/, '')}`;
    const next = 'change its backup policy, then back it up';
    return [...damaged, { ...issue, ...ofKind('backup-pause-too-long'), what, next }];
  }

  const isReportedAtOnce = row.Error !== '' || (!last && intervalMs === 0);
  return [
    ...damaged,
    { ...issue, severity: 'medium', fromMs: isReportedAtOnce ? 0 : overdueMs, goneMs: lateMs },
    { ...issue, severity: 'high', fromMs: lateMs },
  ];
}
