// SPDX-License-Identifier: MPL-2.0
// Restarts one allocation and waits for the result: through the leader's restart queue, or directly for batch jobs and
// Nomad's agents.

import {
  type Allocation,
  type AllocListStub,
  type ApiClient,
  ApiError,
  allocRestartStatus,
  hasApiReason,
  type Job,
  type RouteInput,
  routes,
} from '@serai/api';
import { isAllocRestarting, isServerTerminal } from '#model';
import { isReplaced, type RestartOptions, selectedTaskNames } from './plan.ts';

/** A restart of a job's allocations. */
export interface JobRestart {
  readonly client: ApiClient;
  /** Interrupts the restart. */
  readonly signal: AbortSignal;
  /** The job's ID and namespace, as the input of a request. */
  readonly target: Pick<RouteInput<typeof routes.jobs.get>, 'params' | 'options'>;
  readonly job: Job;
  readonly options: RestartOptions;
  /** Receives the progress messages, and sets the pace of polling. */
  readonly progress: {
    headline(text: string): void;
    line(text: string): void;
    error(text: string): void;
    pause(): Promise<void>;
  };
  /** Formats an allocation's ID for a message. */
  readonly label: (id: string) => string;
}

/** The servers canceled an allocation's restart, for example because the allocation has stopped. */
class RestartCanceled extends Error {}

/** Number of polls after which the command says why a restart is still queued. */
const queuedNoticePolls = 30;

/** Restarts the allocations of one job, one per call. */
export class AllocRestarter {
  readonly #restart: JobRestart;
  #hasWarned = false;

  constructor(restart: JobRestart) {
    this.#restart = restart;
  }

  /** Resolves when the allocation has restarted. `batchSize` is the number that restart at the same time. */
  async restart(alloc: AllocListStub, batchSize: number): Promise<void> {
    const { job, options } = this.#restart;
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
        await this.#restart.progress.pause();
      }
    }
    if (options.reschedule) await this.#reschedule(alloc);
    else await this.#inPlace(alloc, names);
  }

  /** Waits for another restart of an allocation to end. Returns whether that, an update or a drain has replaced it. */
  async #isReplacedMeanwhile(id: string): Promise<boolean> {
    let alloc = await this.#read(id);
    if (isAllocRestarting(alloc))
      this.#restart.progress.line(`Allocation ${this.#id(id)} is already restarting, waiting for that`);
    for (; isAllocRestarting(alloc); alloc = await this.#read(id)) await this.#restart.progress.pause();
    if (!isServerTerminal(alloc) || alloc.DesiredTransition.Restart?.Status === allocRestartStatus.failed)
      return false;
    const all = (await this.#restart.client.value(routes.jobs.allocations, this.#of())) ?? [];
    const successor = all.find(
      ({ Name, NodeID, CreateIndex, DesiredStatus, ClientStatus }) =>
        Name === alloc.Name &&
        (this.#restart.job.Type !== 'system' || NodeID === alloc.NodeID) &&
        CreateIndex > alloc.CreateIndex &&
        DesiredStatus === 'run' &&
        ['pending', 'running'].includes(ClientStatus),
    );
    if (successor)
      this.#restart.progress.line(
        `Allocation ${this.#id(id)} was already replaced by ${this.#id(successor.ID)}`,
      );
    return successor !== undefined;
  }

  #read(id: string): Promise<Allocation> {
    return this.#restart.client.value(routes.allocations.get, {
      params: { id },
      signal: this.#restart.signal,
    });
  }

  /** Queues a rolling restart on the servers and returns its ID. Undefined for batch jobs and Nomad's agents. */
  async #queue(
    alloc: AllocListStub,
    of: { names: readonly string[]; batchSize: number },
  ): Promise<string | undefined> {
    const { job, options } = this.#restart;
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
      return (await this.#restart.client.value(routes.jobs.restart, { ...this.#of(), body })).RestartID;
    } catch (error) {
      if (!isUnsupported(error)) throw error;
      if (!this.#hasWarned)
        this.#restart.progress.line("Not waiting for health: Nomad's agents have no rolling restarts");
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
        this.#restart.progress.line(
          `Allocation ${this.#id(id)} waits for other allocations of its group to be healthy`,
        );
      await this.#restart.progress.pause();
    }
    const { job, options } = this.#restart;
    const state = isReplaced(job, TaskGroup, options) ? 'was replaced by a healthy allocation' : 'is healthy';
    this.#restart.progress.line(`Allocation ${this.#id(id)} ${state}`);
  }

  #announce(alloc: AllocListStub, names: readonly string[]): void {
    const { job, options } = this.#restart;
    const which =
      names.length > 0
        ? `tasks ${names.map((name) => JSON.stringify(name)).join(', ')}`
        : options.allTasks
          ? 'all tasks'
          : 'running tasks';
    const action = isReplaced(job, alloc.TaskGroup, options) ? 'Rescheduling' : `Restarting ${which} in`;
    this.#restart.progress.line(
      `${action} allocation ${this.#id(alloc.ID)} for group ${JSON.stringify(alloc.TaskGroup)}`,
    );
  }

  async #inPlace(alloc: AllocListStub, names: readonly string[]): Promise<void> {
    const { options } = this.#restart;
    for (const TaskName of names.length > 0 ? names : ['']) {
      await this.#restart.client.value(routes.client.allocRestart, {
        params: { id: alloc.ID },
        body: { TaskName, AllTasks: options.allTasks },
        signal: this.#restart.signal,
      });
    }
  }

  /** Stops an allocation and waits until its replacement is running. */
  async #reschedule(alloc: AllocListStub): Promise<void> {
    const { signal } = this.#restart;
    const { EvalID } = await this.#restart.client.value(routes.allocations.stop, {
      params: { id: alloc.ID },
      query: { no_shutdown_delay: this.#restart.options.noShutdownDelay },
      signal,
    });
    let announced = false;
    for (;;) {
      const evaluation = await this.#restart.client.value(routes.evaluations.get, {
        params: { id: EvalID },
        signal,
      });
      if (Object.keys(evaluation.FailedTGAllocs ?? {}).length > 0)
        throw new Error('its replacement could not be placed: see "serai job status"');
      const old = await this.#restart.client.value(routes.allocations.get, {
        params: { id: alloc.ID },
        signal,
      });
      if (old.NextAllocation !== '') {
        if (!announced)
          this.#restart.progress.line(
            `Allocation ${this.#id(alloc.ID)} replaced by ${this.#id(old.NextAllocation)}, waiting for it to run`,
          );
        announced = true;
        if (await this.#runs(old.NextAllocation)) return;
      } else if (evaluation.Status === 'failed' || evaluation.Status === 'canceled') {
        throw new Error(`its evaluation ended with status ${JSON.stringify(evaluation.Status)}`);
      }
      await this.#restart.progress.pause();
    }
  }

  async #runs(id: string): Promise<boolean> {
    const { signal } = this.#restart;
    const next = await this.#restart.client.value(routes.allocations.get, { params: { id }, signal });
    if (next.ClientStatus === 'running') {
      this.#restart.progress.line(`Allocation ${this.#id(id)} is running`);
      return true;
    }
    if (next.ClientStatus === 'pending') return false;
    throw new Error(`its replacement ${this.#id(id)} is ${next.ClientStatus}`);
  }

  #of(): JobRestart['target'] & { readonly signal: AbortSignal } {
    return { ...this.#restart.target, signal: this.#restart.signal };
  }

  #id(id: string): string {
    return this.#restart.label(id);
  }
}

/** Nomad's agent lacks the route and takes the request for a job registration without a job. Its server lacks the RPC. */
function isUnsupported(error: unknown): boolean {
  if (!(error instanceof ApiError)) return false;
  return (
    [404, 405, 501].includes(error.status) ||
    hasApiReason(error, 'job-missing') ||
    hasApiReason(error, 'unknown-method')
  );
}
