// SPDX-License-Identifier: MPL-2.0
// Keeps a trial restore from doing production's work a second time, with production's secrets.

import type { Job, TaskGroup } from '@serai/api';
import { backupBlockOf, isProjectJob, volumeUses, withStops } from '#model';
import { dumpedVolumes, stopJob, type Tx, tagVersion, upsertJob, withScope } from '#state';
import type { Stamp } from '../core/stamp.ts';
import { inheritedSubmission } from '../jobs/project-edits.ts';

/** Pauses all Git sources, and stops all jobs and Compose services except those that must run to load a dump. */
export function stopForTrial(tx: Tx, { nowNs }: Stamp): void {
  for (const source of [...tx.list('gitSources')]) tx.put('gitSources', { ...source, Paused: true });

  for (const job of [...tx.jobs()].filter(({ Stop }) => !Stop)) {
    if (isProjectJob(job)) {
      const stopped = withStops(job, (group) => !loadsDump(tx, job, group));
      upsertJob(tx, {
        job: { ...withScope(tx, stopped, { kind: 'change' }), SubmitTime: nowNs },
        submission: inheritedSubmission(tx, job),
      });
    } else if (!job.TaskGroups?.every((group) => loadsDump(tx, job, group))) stopAndKeep(tx, job, nowNs);
  }
}

/** Whether a group has only databases that are backed up as dumps, and mesh proxies, which are the tasks with a `Kind`. */
function loadsDump(tx: Tx, job: Job, group: TaskGroup): boolean {
  if (job.Type !== 'service' || group.Count === 0) return false;
  const firstInstance = '[0]';
  const databases = volumeUses(job, group, firstInstance).flatMap((use) =>
    backupBlockOf(use)?.Mode === 'dump' ||
    dumpedVolumes(tx, job.Namespace, use).some(({ Backups }) => Backups[0]?.Mode === 'dump')
      ? use.task.Name
      : [],
  );
  return (
    databases.length > 0 && (group.Tasks ?? []).every(({ Name, Kind }) => Kind || databases.includes(Name))
  );
}

/** Stops a job, and tags a version so that it is not garbage collected. Periodic and dispatched children get no tag. */
function stopAndKeep(
  tx: Tx,
  { Namespace: namespace, ID: jobId, Version, ParentID }: Job,
  nowNs: number,
): void {
  const tag = { Name: 'before-trial', Description: 'Stopped by "serai restore -trial"', TaggedTime: nowNs };
  if (ParentID === '' && tx.jobVersionRows(namespace, jobId).every(({ Tag }) => Tag === null))
    tagVersion(tx, { namespace, jobId, version: Version, tag });
  stopJob(tx, { namespace, jobId, nowNs });
}
