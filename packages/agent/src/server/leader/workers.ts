// SPDX-License-Identifier: MPL-2.0
// The pool of scheduler workers, which runs while this server is the leader.

import type { SchedulerWorkers, SchedulerWorkersConfig } from '@serai/api';
import { AppError, type TaskSet } from '#base';
import { PlanSerializer } from '../evals/queues/plan-serializer.ts';
import type { LeaderContext } from './context.ts';
import { SchedulerWorker } from './worker.ts';

/** Maximum number of scheduler workers. Each holds a snapshot and all share one thread, so more don't help. */
export const maxWorkerCount = 128;

const knownSchedulers: readonly string[] = ['service', 'batch', 'system', 'sysbatch', '_core'];

/** This server's pool of scheduler workers, which an operator can resize at run time. */
export class WorkerPool {
  readonly #context: LeaderContext;
  readonly #order: PlanSerializer;
  #count: number;
  #schedulers: readonly string[];
  #workers: readonly SchedulerWorker[] = [];
  /** An extra worker for small evaluations, so that they never wait for large ones. */
  #quick: SchedulerWorker | undefined;
  /** The tasks of the current leadership term. */
  #tasks: TaskSet | undefined;

  constructor(context: LeaderContext) {
    this.#context = context;
    this.#order = new PlanSerializer(context.clock);
    this.#count = context.options.numSchedulers;
    this.#schedulers = withCore(context.options.enabledSchedulers);
  }

  /** Starts the workers, which run until the task set stops. */
  start(tasks: TaskSet): void {
    this.#tasks = tasks;
    this.#workers = Array.from({ length: this.#count }, (_, number) => {
      const worker = new SchedulerWorker(this.#context, this.#schedulers, this.#order);
      worker.start(tasks, `${number}`);
      return worker;
    });
    this.#quick =
      this.#count > 0 ? new SchedulerWorker(this.#context, this.#schedulers, this.#order) : undefined;
    this.#quick?.start(tasks, 'quick', 'quick');
  }

  /** Called after the task set has stopped. */
  stopped(): void {
    this.#tasks = undefined;
    this.#workers = [];
    this.#quick = undefined;
  }

  list(): SchedulerWorkers {
    const schedulers = this.#workers.map((worker) => worker.status);
    return { server_id: this.#context.options.serverId, schedulers };
  }

  get config(): SchedulerWorkersConfig {
    return {
      server_id: this.#context.options.serverId,
      num_schedulers: this.#count,
      enabled_schedulers: [...this.#schedulers],
    };
  }

  /**
   * Replaces the workers until the agent restarts. The old ones finish their current evaluations.
   * @throws AppError `invalid`
   */
  configure(wanted: SchedulerWorkersConfig): SchedulerWorkersConfig {
    const { num_schedulers: count, enabled_schedulers: given } = wanted;
    const schedulers = given ?? [];
    if (count > maxWorkerCount)
      throw new AppError('invalid', `Invalid request: num_schedulers must be from 0 to ${maxWorkerCount}`);
    if (!Number.isInteger(count) || count < 0) throw this.#refused('num_schedulers is negative');
    const unknown = schedulers.find((name) => !knownSchedulers.includes(name));
    if (unknown !== undefined)
      throw this.#refused(`unknown scheduler ${JSON.stringify(unknown.slice(0, 100))}`);
    if (schedulers.length === 0)
      throw new AppError('invalid', 'Invalid request: enabled_schedulers must name at least one');
    this.#count = count;
    this.#schedulers = withCore(schedulers);
    for (const worker of [...this.#workers, this.#quick]) worker?.retire();
    if (this.#tasks) this.start(this.#tasks);
    this.#context.log.info('scheduler workers changed', {
      num_schedulers: count,
      enabled_schedulers: this.#schedulers.join(','),
    });
    return this.config;
  }
  /** Returns Nomad's exact message, which tools compare, and logs the reason. */
  #refused(reason: string): AppError {
    this.#context.log.warn('scheduler workers not changed', {
      reason,
      schedulers: knownSchedulers.join(','),
    });
    return new AppError('invalid', 'Invalid request');
  }
}

/** Adds the `_core` scheduler, as Nomad does, so that some worker handles evaluations that failed too often. */
function withCore(schedulers: readonly string[]): readonly string[] {
  return [...new Set([...schedulers, '_core'])];
}
