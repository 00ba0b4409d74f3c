// SPDX-License-Identifier: MPL-2.0
// Tracks how far each periodic job's launches have been handled, so that a launch missed during a restart is caught up.

import type { Job } from '@serai/api';
import { cronSpecs, isPeriodicActive } from '#model';
import { jobKey } from '../../tables/keys.ts';
import type { Tx } from '../../tx.ts';
import { nsToIso } from '../timestamp.ts';
import { nextRuns, recordNextRuns } from './scheduled-runs.ts';

/** Records that all launches of a periodic job due up to `launch` (RFC 3339) were made or deliberately skipped. */
export function recordPeriodicLaunch(tx: Tx, job: Pick<Job, 'Namespace' | 'ID'>, launch: string): void {
  const existing = tx.periodicLaunch(job.Namespace, job.ID);
  tx.put('periodicLaunches', {
    Namespace: job.Namespace,
    ID: job.ID,
    Launch: launch,
    CreateIndex: existing?.CreateIndex ?? tx.index,
    ModifyIndex: tx.index,
  });
}

/**
 * Updates the periodic launch record after a job is registered. A new, changed or restarted schedule starts at its
 * submit time, so earlier launches are not caught up.
 */
export function syncPeriodicLaunch(tx: Tx, existing: Job | undefined, job: Job): void {
  if (!isPeriodicActive(job)) {
    const runs = nextRuns(tx, job);
    if (runs.length > 0) recordNextRuns(tx, job, runs);
    else forgetPeriodicLaunch(tx, job);
    return;
  }
  const known = tx.periodicLaunch(job.Namespace, job.ID) !== undefined;
  if (!known || scheduleOf(existing) !== scheduleOf(job)) {
    recordPeriodicLaunch(tx, job, nsToIso(job.SubmitTime));
  }
}

/** Deletes a periodic job's launch record. */
export function forgetPeriodicLaunch(tx: Tx, job: Pick<Job, 'Namespace' | 'ID'>): void {
  tx.delete('periodicLaunches', jobKey(job.Namespace, job.ID));
}

function scheduleOf(job: Job | undefined): string {
  if (!job?.Periodic || !isPeriodicActive(job)) return '';
  return JSON.stringify([job.Periodic.TimeZone, ...cronSpecs(job.Periodic)]);
}
