// SPDX-License-Identifier: MPL-2.0
// Implements `job restart`.

import {
  type Allocation,
  type AllocListStub,
  ApiError,
  allocRestartStatus,
  type Job,
  type JobListStub,
  routes,
} from '@serai/api';
import { isAllocRestarting, isServerTerminal } from '#model';
import type { CommandContext } from '../../../command.ts';
import type { Api } from '../../../connection/api.ts';
import { jobTarget } from '../../../connection/find.ts';
import { describeFailure, isCanceled } from '../../../failure.ts';
import { parseDurationMs } from '../../../flags.ts';
import { Timeline } from '../../../monitor/timeline.ts';
import { formatDuration, shortId } from '../../../output/format.ts';
import { type RestartOptions, splitIntoBatches } from './options.ts';
import { isReplaced } from './outage.ts';
import { selectedTaskNames } from './selection.ts';

interface Target {
  readonly stub: JobListStub;
  readonly job: Job;
  readonly options: RestartOptions;
}

/** The restart was aborted: by the user, by `-on-error=fail`, or because the job changed. */
class RestartAborted extends Error {}

/** The servers canceled an allocation's restart, for example because the allocation has stopped. */
class RestartCanceled extends Error {}

/** Number of polls after which the command says why a restart is still queued. */
const queuedNoticePolls = 30;

/** Restarts a job's allocations batch by batch and prints the progress. */
export class JobRestarter {
  readonly #api: Api;
  readonly #context: CommandContext;
  readonly #target: Target;
  readonly #timeline: Timeline;
  /** One error message for each allocation that failed to restart. */
  readonly #failed: string[] = [];
  #done = 0;
  #total = 0;
  #hasWarned = false;

  constructor(api: Api, context: CommandContext, target: Target) {
    this.#api = api;
    this.#context = context;
    this.#target = target;
    this.#timeline = new Timeline(context);
  }

  /** Resolves with the exit code. */
  async run(allocs: readonly AllocListStub[]): Promise<number> {
    this.#total = allocs.length;
    const all = splitIntoBatches(allocs, this.#target.options.batch);
    this.#timeline.headline(`Restarting ${count(allocs.length)}`);
    try {
      for (const [i, batch] of all.entries()) {
        if (i > 0) await this.#between(i + 1, all.length);
        if (all.length > 1 && batch.length > 1)
          this.#timeline.headline(`Restarting batch ${i + 1} of ${all.length}: ${count(batch.length)}`);
        await this.#batch(batch, i === all.length - 1);
      }
    } catch (error) {
      if (error instanceof RestartAborted) return this.#finish(error.message);
      if (!isCanceled(error) || !this.#context.signal.aborted) throw error;
      return this.#finish('Interrupted');
    }
    return this.#finish('');
  }

  #finish(why: string): number {
    const { ui } = this.#context;
    if (why === '' && this.#failed.length === 0) {
      this.#timeline.headline('Finished job restart');
      ui.output('\nAll allocations restarted successfully!');
      return 0;
    }
    const left = this.#total - this.#done - this.#failed.length;
    this.#timeline.headline(why === '' ? 'Finished job restart with errors' : `Job restart ended: ${why}`);
    const counts = [`${this.#done} restarted`, `${this.#failed.length} failed`, `${left} not restarted`];
    ui.error(`\n${counts.join(', ')}`);
    if (this.#failed.length > 0) ui.error(this.#failed.map((line) => `  * ${line}`).join('\n'));
    return 1;
  }

  /** Restarts a batch concurrently. One failure does not stop the rest of the batch. */
  async #batch(allocs: readonly AllocListStub[], isLast: boolean): Promise<void> {
    const results = await Promise.allSettled(allocs.map((alloc) => this.#one(alloc, allocs.length)));
    const failures: string[] = [];
    for (const [i, result] of results.entries()) {
      if (result.status === 'fulfilled') {
        this.#done += 1;
        continue;
      }
      if (isCanceled(result.reason) && this.#context.signal.aborted) throw result.reason;
      const alloc = allocs[i];
      if (alloc) failures.push(`Allocation ${this.#id(alloc.ID)}: ${describeFailure(result.reason).message}`);
    }
    this.#failed.push(...failures);
    for (const line of failures) this.#timeline.error(line);
    if (failures.length > 0 && !isLast) await this.#afterError();
  }

  async #afterError(): Promise<void> {
    const { onError } = this.#target.options;
    if (onError === 'continue') return;
    if (onError === 'fail') throw new RestartAborted('an allocation could not be restarted');
    const yes = await this.#asks('Proceed with the next batch? [y/N]');
    if (!['y', 'yes'].includes(yes.toLowerCase())) throw new RestartAborted('by the user');
  }

  async #asks(question: string): Promise<string> {
    const { ask } = this.#context;
    return ask ? ask(question) : '';
  }

  /** Waits between batches, then aborts if the job has changed. */
  async #between(next: number, of: number): Promise<void> {
    const { waitMs } = this.#target.options;
    if (waitMs === 'ask') await this.#confirmNextBatch(next, of);
    else if (waitMs > 0) await this.#wait(waitMs);
    const job = await this.#api.client.value(routes.jobs.get, this.#of());
    if (job.Version !== this.#target.job.Version || job.Stop)
      throw new RestartAborted(
        `the job has changed: it is now ${job.Stop ? 'stopped' : `at version ${job.Version}`}`,
      );
  }

  async #wait(ms: number): Promise<void> {
    this.#timeline.headline(`Waiting ${formatDuration(ms)} before restarting the next batch`);
    await this.#context.clock.sleep(ms, this.#context.signal);
  }

  async #confirmNextBatch(next: number, of: number): Promise<void> {
    for (;;) {
      const reply = await this.#asks(`Proceed with batch ${next} of ${of}? [Y/n/<wait duration>]`);
      if (['', 'y', 'yes'].includes(reply.toLowerCase())) return;
      if (['n', 'no'].includes(reply.toLowerCase())) throw new RestartAborted('by the user');
      const ms = parseDurationMs(reply);
      if (ms !== undefined && ms >= 0) return this.#wait(ms);
      this.#context.ui.error(
        `${JSON.stringify(reply)} is not valid: enter yes, no or a duration such as 30s`,
      );
    }
  }

  async #one(alloc: AllocListStub, batchSize: number): Promise<void> {
    const { job, options } = this.#target;
    const names = selectedTaskNames(job, alloc, options.tasks);
    this.#announce(alloc, names);
    for (;;) {
      try {
        const id = await this.#queue(alloc, { names, batchSize });
        if (id !== undefined) return await this.#untilHealthy(alloc, id);
        break;
      } catch (error) {
        const isBusy = error instanceof ApiError && error.status === 409;
        const isGone =
          error instanceof RestartCanceled || (error instanceof ApiError && error.status === 400);
        if (!isBusy && !isGone) throw error;
        if (await this.#isReplacedMeanwhile(alloc.ID)) return;
        if (isGone) throw error;
        await this.#timeline.pause();
      }
    }
    if (options.reschedule) await this.#reschedule(alloc);
    else await this.#inPlace(alloc, names);
  }

  /** Waits for another restart of an allocation to end. Returns whether that, an update or a drain has replaced it. */
  async #isReplacedMeanwhile(id: string): Promise<boolean> {
    let alloc = await this.#read(id);
    if (isAllocRestarting(alloc))
      this.#timeline.line(`Allocation ${this.#id(id)} is already restarting, waiting for that`);
    for (; isAllocRestarting(alloc); alloc = await this.#read(id)) await this.#timeline.pause();
    if (!isServerTerminal(alloc) || alloc.DesiredTransition.Restart?.Status === allocRestartStatus.failed)
      return false;
    const all = (await this.#api.client.value(routes.jobs.allocations, this.#of())) ?? [];
    const successor = all.find(
      ({ Name, NodeID, CreateIndex, DesiredStatus, ClientStatus }) =>
        Name === alloc.Name &&
        (this.#target.job.Type !== 'system' || NodeID === alloc.NodeID) &&
        CreateIndex > alloc.CreateIndex &&
        DesiredStatus === 'run' &&
        ['pending', 'running'].includes(ClientStatus),
    );
    if (successor)
      this.#timeline.line(`Allocation ${this.#id(id)} was already replaced by ${this.#id(successor.ID)}`);
    return successor !== undefined;
  }

  #read(id: string): Promise<Allocation> {
    return this.#api.client.value(routes.allocations.get, { params: { id }, signal: this.#context.signal });
  }

  /** Queues a rolling restart on the servers and returns its ID. Undefined for batch jobs and older agents. */
  async #queue(
    alloc: AllocListStub,
    of: { names: readonly string[]; batchSize: number },
  ): Promise<string | undefined> {
    const { job, options } = this.#target;
    if (job.Type !== 'service' && job.Type !== 'system') return undefined;
    const body = {
      AllocIDs: [alloc.ID],
      Mode: isReplaced(job, alloc.TaskGroup, options) ? 'replace' : 'in-place',
      Tasks: of.names,
      AllTasks: options.allTasks,
      NoShutdownDelay: options.noShutdownDelay,
      BatchSize: of.batchSize,
      Cancel: false,
    };
    try {
      return (await this.#api.client.value(routes.jobs.restart, { ...this.#of(), body })).RestartID;
    } catch (error) {
      if (!isUnsupported(error)) throw error;
      if (!this.#hasWarned)
        this.#timeline.line('Not waiting for health: an agent is too old for rolling restarts');
      this.#hasWarned = true;
      return undefined;
    }
  }

  async #untilHealthy({ ID: id, TaskGroup }: AllocListStub, restartId: string): Promise<void> {
    for (let polls = 1; ; polls++) {
      const restart = (await this.#read(id)).DesiredTransition.Restart;
      if (restart?.ID !== restartId) throw new Error('another restart of it has taken over');
      if (restart.Status === allocRestartStatus.complete) break;
      if (restart.Status === allocRestartStatus.failed) throw new Error(restart.Description);
      if (restart.Status === allocRestartStatus.canceled) throw new RestartCanceled(restart.Description);
      if (restart.Status === allocRestartStatus.queued && polls === queuedNoticePolls)
        this.#timeline.line(
          `Allocation ${this.#id(id)} waits for other allocations of its group to be healthy`,
        );
      await this.#timeline.pause();
    }
    const { job, options } = this.#target;
    const state = isReplaced(job, TaskGroup, options) ? 'was replaced by a healthy allocation' : 'is healthy';
    this.#timeline.line(`Allocation ${this.#id(id)} ${state}`);
  }

  #announce(alloc: AllocListStub, names: readonly string[]): void {
    const { job, options } = this.#target;
    const which =
      names.length > 0
        ? `tasks ${names.map((name) => JSON.stringify(name)).join(', ')}`
        : options.allTasks
          ? 'all tasks'
          : 'running tasks';
    const action = isReplaced(job, alloc.TaskGroup, options) ? 'Rescheduling' : `Restarting ${which} in`;
    this.#timeline.line(
      `${action} allocation ${this.#id(alloc.ID)} for group ${JSON.stringify(alloc.TaskGroup)}`,
    );
  }

  async #inPlace(alloc: AllocListStub, names: readonly string[]): Promise<void> {
    const { options } = this.#target;
    for (const TaskName of names.length > 0 ? names : ['']) {
      await this.#api.client.value(routes.client.allocRestart, {
        params: { id: alloc.ID },
        body: { TaskName, AllTasks: options.allTasks },
        signal: this.#context.signal,
      });
    }
  }

  /** Stops an allocation and waits until its replacement is running. */
  async #reschedule(alloc: AllocListStub): Promise<void> {
    const { signal } = this.#context;
    const { EvalID } = await this.#api.client.value(routes.allocations.stop, {
      params: { id: alloc.ID },
      query: { no_shutdown_delay: this.#target.options.noShutdownDelay },
      signal,
    });
    let announced = false;
    for (;;) {
      const evaluation = await this.#api.client.value(routes.evaluations.get, {
        params: { id: EvalID },
        signal,
      });
      if (Object.keys(evaluation.FailedTGAllocs ?? {}).length > 0)
        throw new Error('its replacement could not be placed: see "serai job status"');
      const old = await this.#api.client.value(routes.allocations.get, { params: { id: alloc.ID }, signal });
      if (old.NextAllocation !== '') {
        if (!announced)
          this.#timeline.line(
            `Allocation ${this.#id(alloc.ID)} replaced by ${this.#id(old.NextAllocation)}, waiting for it to run`,
          );
        announced = true;
        if (await this.#runs(old.NextAllocation)) return;
      } else if (evaluation.Status === 'failed' || evaluation.Status === 'canceled') {
        throw new Error(`its evaluation ended with status ${JSON.stringify(evaluation.Status)}`);
      }
      await this.#timeline.pause();
    }
  }

  async #runs(id: string): Promise<boolean> {
    const { signal } = this.#context;
    const next = await this.#api.client.value(routes.allocations.get, { params: { id }, signal });
    if (next.ClientStatus === 'running') {
      this.#timeline.line(`Allocation ${this.#id(id)} is running`);
      return true;
    }
    if (next.ClientStatus === 'pending') return false;
    throw new Error(`its replacement ${this.#id(id)} is ${next.ClientStatus}`);
  }

  #of(): ReturnType<typeof jobTarget> & { readonly signal: AbortSignal } {
    return { ...jobTarget(this.#api, this.#target.stub), signal: this.#context.signal };
  }

  #id(id: string): string {
    return JSON.stringify(shortId(id, this.#target.options.verbose));
  }
}

/** An older agent lacks the route and takes the request for a job registration without a job. An older server lacks the RPC. */
function isUnsupported(error: unknown): boolean {
  if (!(error instanceof ApiError)) return false;
  return (
    [404, 405, 501].includes(error.status) ||
    /Job must be specified|can't find (method|service)/.test(error.text)
  );
}

function count(allocs: number): string {
  return allocs === 1 ? '1 allocation' : `${allocs} allocations`;
}
