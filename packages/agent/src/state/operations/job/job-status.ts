// SPDX-License-Identifier: MPL-2.0
// Derives a job's status from its allocations and evaluations. Every operation that changes those updates the status
// here.

import type { Job } from '@serai/api';
import { deriveJobStatus } from '#model';
import { jobKey } from '../../tables/keys.ts';
import type { Tx } from '../../tx.ts';
import { moveChild } from './job-summary.ts';

/** Computes a job's current status from its allocations and evaluations. */
export function computeJobStatus(tx: Tx, job: Job, options: { collected?: boolean } = {}): Job['Status'] {
  const key = jobKey(job.Namespace, job.ID);
  const allocs = tx.allocOutlinesIncludingPurged(job.Namespace, job.ID);
  const evalsDeleted = options.collected ?? false;
  const status = deriveJobStatus(job, allocs, tx.eachByIndex('evals', 'job', key), { evalsDeleted });
  if (status !== 'dead' || !job.Release || job.Stop) return status;
  // Nothing runs while the first deployment pulls its images.
  return tx.latestDeployment(job.Namespace, job.ID)?.Status === 'running' ? 'pending' : status;
}

/**
 * Collects the jobs whose allocations or evaluations changed in one state write, so that their status (pending, running
 * or dead) can be recomputed.
 */
export class TouchedJobs {
  readonly #tx: Tx;
  readonly #keys = new Map<string, { namespace: string; id: string }>();

  constructor(tx: Tx) {
    this.#tx = tx;
  }

  add(object: { readonly Namespace: string; readonly JobID: string }): void {
    this.#keys.set(jobKey(object.Namespace, object.JobID), { namespace: object.Namespace, id: object.JobID });
  }

  jobs(): Iterable<{ readonly namespace: string; readonly id: string }> {
    return this.#keys.values();
  }

  /** Writes the changed statuses. With `collected`, a job without evaluations is dead rather than pending. */
  apply(options: { collected?: boolean } = {}): void {
    for (const { namespace, id } of this.#keys.values()) {
      const job = this.#tx.job(namespace, id);
      if (job) refreshStatus(this.#tx, job, options);
    }
    this.#keys.clear();
  }
}

function refreshStatus(tx: Tx, job: Job, options: { collected?: boolean }): void {
  const status = computeJobStatus(tx, job, options);
  if (status === job.Status) return;
  tx.put('jobs', { ...job, Status: status, ModifyIndex: tx.index });
  countChild(tx, job, { from: job.Status, to: status });
}

/** Updates the parent's child counts when a periodic or dispatched job changes status. */
export function countChild(
  tx: Tx,
  job: Job,
  move: { from: string | undefined; to: string | undefined },
): void {
  if (job.ParentID !== '') moveChild(tx, { namespace: job.Namespace, id: job.ParentID }, move);
}
