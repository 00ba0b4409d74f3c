// SPDX-License-Identifier: MPL-2.0
// The leader's periodic job dispatcher. It recomputes a job's next launch whenever the job or its last launch changes.

import type { Job } from '@serai/api';
import { AppError, PriorityQueue, type TaskSet, type Timer } from '#base';
import { isProjectJob } from '#model';
import { jobKey, type RowChange, type StateReader, type StateSnapshot, type Tx } from '#state';
import type { CoreContext } from '../../core/context.ts';
import { type Stamp, stampFor } from '../../core/stamp.ts';
import { type LaunchOptions, launchDue } from './periodic-launch.ts';
import { handledUntilMs, nextLaunchMs } from './periodic-schedule.ts';

/** Longest sleep of the periodic dispatcher, so that it notices clock changes, in milliseconds. */
const maxSleepMs = 60_000;
/** Delay before a failed periodic launch is retried, in milliseconds. */
const retryMs = 1_000;
/** Maximum number of concurrent periodic launches, so that they never fill the write queue. */
const maxLaunching = 256;
/** Maximum number of outdated entries in the periodic launch queue before it is compacted. */
const maxOutdated = 1_024;

/** Services that the periodic dispatcher needs. */
type PeriodicContext = Pick<CoreContext, 'store' | 'writes' | 'clock' | 'random' | 'log'> & {
  readonly options: Pick<CoreContext['options'], 'jobTrackedVersions'>;
};

/** The schedules of a Compose project's services. */
export interface ServiceSchedules {
  /** Returns when `advance` has something to do, in Unix milliseconds. */
  dueMs(state: StateReader, job: Job, nowMs: number): number | undefined;
  /** Starts the runs that are due, and stops those of stopped services. */
  advance(tx: Tx, job: Job, writing: LaunchOptions & { readonly stamp: Stamp }): void;
}

interface Tracked {
  readonly key: string;
  readonly namespace: string;
  readonly id: string;
  readonly dueMs: number;
}

/** Launches periodic jobs and scheduled Compose services when they are due. Runs on the leader. */
export class PeriodicDispatcher {
  readonly #context: PeriodicContext;
  readonly #tasks: TaskSet;
  readonly #services: ServiceSchedules;
  /** job key → its next launch */
  readonly #tracked = new Map<string, Tracked>();
  /** Launches ordered by time. An entry that differs from its job's entry in `#tracked` is stale. */
  readonly #queue = new PriorityQueue<Tracked>((a, b) => a.dueMs < b.dueMs);
  #timer: Timer | undefined;
  #launching = 0;

  constructor(context: PeriodicContext, tasks: TaskSet, services: ServiceSchedules) {
    this.#context = context;
    this.#tasks = tasks;
    this.#services = services;
  }

  /** The number of periodic jobs with an upcoming launch. */
  get active(): number {
    return this.#tracked.size;
  }

  /** When the job launches next, in Unix milliseconds. */
  nextOf(key: string): number | undefined {
    return this.#tracked.get(key)?.dueMs;
  }

  restore(snapshot: StateSnapshot): void {
    this.stop();
    // A project that has no schedule any longer may still have a run to stop.
    for (const job of snapshot.jobs()) if (job.Periodic || isProjectJob(job)) this.#track(job, snapshot);
    this.#arm();
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#tracked.clear();
    this.#queue.remove(() => true);
  }

  onCommit(changes: readonly RowChange[], snapshot: StateSnapshot): void {
    const keys = new Set<string>();
    for (const change of changes) if (concernsLaunches(change)) keys.add(change.key);
    if (keys.size === 0) return;
    for (const key of keys) this.#refresh(key, snapshot);
    this.#arm();
  }

  #refresh(key: string, snapshot: StateSnapshot): void {
    this.#tracked.delete(key);
    const job = snapshot.get('jobs', key);
    if (job) this.#track(job, snapshot);
  }

  #track(job: Job, snapshot: StateSnapshot): void {
    const { Namespace: namespace, ID: id } = job;
    const dueMs = this.#dueMs(job, snapshot);
    if (dueMs !== undefined) this.#put({ key: jobKey(namespace, id), namespace, id, dueMs });
  }

  /** Returns a job's next launch time. Runs inside a commit, so it must not throw, even for an unknown time zone. */
  #dueMs(job: Job, snapshot: StateSnapshot): number | undefined {
    try {
      if (isProjectJob(job) && !job.Periodic)
        return this.#services.dueMs(snapshot, job, this.#context.clock.nowMs());
      return nextLaunchMs(job, handledUntilMs(snapshot, job));
    } catch (error) {
      const fields = { namespace: job.Namespace, job_id: job.ID, error: AppError.from(error) };
      this.#context.log.error('periodic job can not be scheduled', fields);
      return undefined;
    }
  }

  #put(entry: Tracked): void {
    this.#tracked.set(entry.key, entry);
    this.#queue.push(entry);
    if (this.#queue.size > this.#tracked.size + maxOutdated) this.#queue.remove((e) => !this.#isCurrent(e));
  }

  #isCurrent(entry: Tracked): boolean {
    return this.#tracked.get(entry.key) === entry;
  }

  #arm(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    if (this.#launching >= maxLaunching) return;
    for (let next = this.#queue.peek(); next && !this.#isCurrent(next); next = this.#queue.peek()) {
      this.#queue.pop();
    }
    const next = this.#queue.peek();
    const delayMs = next && Math.min(Math.max(0, next.dueMs - this.#context.clock.nowMs()), maxSleepMs);
    this.#timer =
      delayMs === undefined ? undefined : this.#context.clock.after(delayMs, this.#onTime, { unref: true });
  }

  readonly #onTime = (): void => {
    const nowMs = this.#context.clock.nowMs();
    while (this.#launching < maxLaunching) {
      const due = this.#queue.peek();
      if (!due || due.dueMs > nowMs) break;
      this.#queue.pop();
      if (!this.#isCurrent(due)) continue;
      this.#launching += 1;
      this.#tasks.run('periodic launch', () => this.#launch(due));
    }
    this.#arm();
  };

  async #launch(due: Tracked): Promise<void> {
    try {
      await this.#write(due);
    } finally {
      this.#launching -= 1;
    }
    // A successful launch was rescheduled by onCommit. Reschedule the job in every other case.
    if (this.#isCurrent(due)) this.#refresh(due.key, this.#context.store.snapshot());
    this.#arm();
  }

  /** Writes a launch. If that fails, it is retried after a delay. */
  async #write(due: Tracked): Promise<void> {
    const { writes, options, log, clock } = this.#context;
    const { namespace, id } = due;
    const stamp = stampFor(this.#context);
    try {
      const { result } = await writes.write('launch periodic job', (tx) => {
        const writing = { stamp: stamp(), trackedVersions: options.jobTrackedVersions };
        const job = tx.job(namespace, id);
        if (job && !job.Periodic) this.#services.advance(tx, job, writing);
        return launchDue(tx, { namespace, id, ...writing });
      });
      if (result.kind === 'launch') log.debug('periodic job launched', { namespace, job_id: id });
      if (result.kind === 'denied') {
        const fields = { namespace, job_id: id, error: result.errors.join('; ') };
        log.warn('periodic launch skipped: the namespace does not allow the job', fields);
      }
      if (result.kind === 'skip') {
        log.info('periodic launch skipped: a previous launch is still running', { namespace, job_id: id });
      }
    } catch (error) {
      if (!this.#isCurrent(due)) return;
      log.warn('periodic job could not be launched', { namespace, job_id: id, error: AppError.from(error) });
      this.#put({ ...due, dueMs: clock.nowMs() + retryMs });
    }
  }
}

function concernsLaunches({ table, before, after }: RowChange): boolean {
  if (table === 'periodicLaunches') return true;
  if (table !== 'jobs') return false;
  return [before, after].some(
    (job) => job !== undefined && ((job as Job).Periodic !== null || isProjectJob(job as Job)),
  );
}
