// SPDX-License-Identifier: MPL-2.0
// An incremental per-job cache, so that an overview costs only what changed, even with ten thousand jobs.

import type { Job } from '@serai/api';
import { type Clock, runCooperatively, type SlicedWork } from '#base';
import { jobKey, type RowChange, type StateSnapshot, type StateStore, type TableName } from '#state';

/** Idle time after which a per-job overview cache stops following commits, in milliseconds. */
const idleMs = 10 * 60_000;

/** Allocations that are read in one turn of the event loop, which takes about 20 ms if they are packed. */
const allocsPerSlice = 2_000;

const watched: ReadonlySet<TableName> = new Set([
  'jobs',
  'allocs',
  'evals',
  'deployments',
  'services',
  // A child launch changes its parent's summary.
  'jobSummaries',
]);

interface OfJob {
  readonly Namespace: string;
  readonly JobID?: string;
  readonly ID: string;
}

/** Computes the value to cache for a job, or undefined if there is nothing to cache. */
type ComputeJobValue<T> = (state: StateSnapshot, job: Job) => T | undefined;

/** Caches one computed value per job and recomputes it only after a commit touches that job. */
export class PerJobCache<T> {
  readonly #store: StateStore;
  readonly #clock: Clock;
  readonly #compute: ComputeJobValue<T>;
  readonly #values = new Map<string, T>();
  readonly #dirty = new Set<string>();
  #unsubscribe: (() => void) | undefined;
  #lastReadMs = 0;

  constructor(lookAt: ComputeJobValue<T>, of: { readonly store: StateStore; readonly clock: Clock }) {
    this.#compute = lookAt;
    this.#store = of.store;
    this.#clock = of.clock;
  }

  /** Returns the values of all jobs as of the newest snapshot. */
  all(): Iterable<T> {
    const state = this.#store.snapshot();
    this.#follow();
    for (const key of this.#dirty) this.#refresh(state, key);
    this.#dirty.clear();
    return this.#values.values();
  }

  /** Recomputes outdated values while letting the event loop run, so that `all` does not block on a large cluster. */
  catchUp(): Promise<void> {
    this.#follow();
    return runCooperatively(this.#refreshInSlices());
  }

  stop(): void {
    this.#unsubscribe?.();
    this.#unsubscribe = undefined;
    this.#values.clear();
    this.#dirty.clear();
  }

  *#refreshInSlices(): SlicedWork<void> {
    let allocs = 0;
    for (const key of [...this.#dirty]) {
      if (!this.#dirty.delete(key)) continue;
      const state = this.#store.snapshot();
      this.#refresh(state, key);
      allocs += state.countByIndex('allocs', 'job', key);
      if (allocs < allocsPerSlice) continue;
      allocs = 0;
      yield;
    }
  }

  #follow(): void {
    this.#lastReadMs = this.#clock.monotonicMs();
    if (this.#unsubscribe) return;
    for (const { Namespace, ID } of this.#store.snapshot().jobs()) this.#dirty.add(jobKey(Namespace, ID));
    this.#unsubscribe = this.#store.onCommit(({ changes, reset }) => {
      if (reset || this.#clock.monotonicMs() - this.#lastReadMs > idleMs) this.stop();
      else for (const change of changes) this.#mark(change);
    });
  }

  #mark({ table, key, before, after }: RowChange): void {
    const service = table === 'serviceChecks' ? this.#store.snapshot().serviceRegistration(key) : undefined;
    if (service) this.#dirty.add(jobKey(service.Namespace, service.JobID));
    const row = watched.has(table) ? ((after ?? before) as OfJob | undefined) : undefined;
    if (row) this.#dirty.add(jobKey(row.Namespace, table === 'jobs' ? row.ID : (row.JobID ?? '')));
  }

  #refresh(state: StateSnapshot, key: string): void {
    const job = state.get('jobs', key);
    const found = job && this.#compute(state, job);
    if (found !== undefined) this.#values.set(key, found);
    else this.#values.delete(key);
  }
}
