// SPDX-License-Identifier: MPL-2.0
// The workers of this server: as many as the configuration says, or as an operator said since. They work while this
// server leads.

import type { SchedulerWorkers, SchedulerWorkersConfig } from '@serai/api';
import { AppError, type TaskSet } from '#base';
import { PlanningOrder } from '../evals/lanes/planning-order.ts';
import type { LeaderContext } from './context.ts';
import { Worker } from './worker.ts';

/** Each holds a snapshot while it works; they share one thread, so that many bring nothing. */
export const maxWorkerCount = 128;

const knownSchedulers: readonly string[] = ['service', 'batch', 'system', 'sysbatch', '_core'];

export class Workers {
  readonly #context: LeaderContext;
  readonly #order: PlanningOrder;
  #count: number;
  #schedulers: readonly string[];
  #workers: readonly Worker[] = [];
  /** Beside them, so that something quick never waits until a long one is done. */
  #quick: Worker | undefined;
  /** of the term in which this server leads */
  #tasks: TaskSet | undefined;

  constructor(context: LeaderContext) {
    this.#context = context;
    this.#order = new PlanningOrder(context.clock);
    this.#count = context.options.numSchedulers;
    this.#schedulers = withCore(context.options.enabledSchedulers);
  }

  /** They work until the set stops. */
  start(tasks: TaskSet): void {
    this.#tasks = tasks;
    this.#workers = Array.from({ length: this.#count }, (_, number) => {
      const worker = new Worker(this.#context, this.#schedulers, this.#order);
      worker.start(tasks, `${number}`);
      return worker;
    });
    this.#quick = this.#count > 0 ? new Worker(this.#context, this.#schedulers, this.#order) : undefined;
    this.#quick?.start(tasks, 'quick', 'quick');
  }

  /** The set has been stopped. */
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
   * Until the agent starts again. What the workers of before have begun, they end; new ones begin at once.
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
      throw this.#refused(`no scheduler is called ${JSON.stringify(unknown.slice(0, 100))}`);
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
  /** Nomad's whole text, which programs compare; the log says more. */
  #refused(reason: string): AppError {
    this.#context.log.warn('scheduler workers not changed', {
      reason,
      schedulers: knownSchedulers.join(','),
    });
    return new AppError('invalid', 'Invalid request');
  }
}

/** Some worker has to take what failed too often; Nomad adds it, too. */
function withCore(schedulers: readonly string[]): readonly string[] {
  return [...new Set([...schedulers, '_core'])];
}
