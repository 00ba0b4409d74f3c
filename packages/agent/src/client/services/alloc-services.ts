// SPDX-License-Identifier: MPL-2.0
// The services of one allocation: registered and health-checked while their tasks are ready, and deregistered before
// the tasks stop. They are re-evaluated on every change to the allocation or its tasks.

import type { Allocation, CheckQueryResult, Node, ServiceCheckState } from '@serai/api';
import type { Semaphore } from '#base';
import { AppError, type Clock, type Logger, TaskSet } from '#base';
import type { CheckOutcome } from '#checks';
import type { DriverNetwork } from '#drivers';
import { findTaskGroup } from '#model';
import { type CheckHealth, CheckRunner, type CheckRunnerDependencies } from '../checks/check-runner.ts';
import type { PlannedCheck } from '../checks/planned-check.ts';
import type { ScriptRunner } from '../checks/probe.ts';
import type { VisiblePaths } from '../task/env-builder.ts';
import type { TaskView } from '../task/task-view.ts';
import { DriverNetworks } from './driver-networks.ts';
import type { RegistrationSync } from './registration-sync.ts';
import { type PlannedService, planServices } from './service-plan.ts';
import { isReady } from './service-readiness.ts';

/**
 * Timeout in milliseconds for the servers to confirm that a stopping task's services are deregistered. After it, the
 * task stops anyway.
 */
export const maxWithdrawMs = 1_000;

/** The service registration dependencies that all allocations on a node share. */
export interface ServiceBook {
  readonly sync: Pick<RegistrationSync, 'set' | 'untilRemoved'>;
  readonly slots: Semaphore;
  /** the region has a catalog: it is told of all services, and how their checks are */
  readonly catalog?: boolean | undefined;
  /** takes services of provider consul; left out: they are in the region's catalog, if it has one */
  readonly consul?: ConsulBook | undefined;
}

/** Registers this node's services and checks with an external Consul agent. */
export interface ConsulBook {
  /** All that the allocation offers from now on. */
  set(allocId: string, services: readonly PlannedService[]): void;
  /** Resolves when Consul has heard that the services of this allocation are gone. */
  untilRemoved(allocId: string, signal: AbortSignal): Promise<void>;
  /** What Consul found when it tried the check last. */
  outcome(check: PlannedCheck): Promise<CheckOutcome>;
  /** Of a check that runs inside a task. */
  report(check: PlannedCheck, outcome: CheckOutcome): Promise<void>;
}

/** The view of an allocation that its services need. */
export interface ServedAlloc {
  readonly region: string;
  readonly node: () => Node;
  readonly alloc: () => Allocation;
  readonly tasks: () => readonly TaskView[];
  readonly paths: (task: string) => VisiblePaths;
  /** when the task ('': the youngest of all that last) started; undefined: not all run */
  readonly startedMs: (task: string) => number | undefined;
  /** for a failure: it counts by the restart policy. '': all that run */
  readonly restart: (task: string, reason: string) => void;
  readonly runScript: ScriptRunner;
  /** as `DriverNetworksParts.never` and `ask` */
  readonly neverHasNetwork: (task: string) => string | undefined;
  readonly networkOf: (task: string) => Promise<DriverNetwork | string>;
  /** among the events of a task; undefined: of all */
  readonly tell: (task: string | undefined, message: string) => void;
  /** the result of a check is another one */
  readonly onCheck: () => void;
}

export interface AllocServicesDependencies {
  readonly book: ServiceBook;
  readonly clock: Clock;
  readonly log: Logger;
}

export class AllocServices {
  readonly #served: ServedAlloc;
  readonly #deps: AllocServicesDependencies;
  readonly #work: TaskSet;
  readonly #networks: DriverNetworks;
  readonly #checks = new Map<string, CheckRunner>();
  readonly #stopping = new Set<string>();
  /** what the catalog was told last, by check id */
  readonly #told = new Map<string, ServiceCheckState>();
  #planned: readonly PlannedService[] = [];
  /** it is being stopped: nothing is offered any more */
  #withdrawn = false;
  #ended = false;
  #hasNewResults = false;
  /** the servers may know services of it */
  #offered = false;

  constructor(served: ServedAlloc, dependencies: AllocServicesDependencies) {
    this.#served = served;
    this.#deps = dependencies;
    this.#work = new TaskSet(dependencies.log);
    this.#networks = new DriverNetworks({
      ...dependencies,
      work: this.#work,
      ask: served.networkOf,
      never: served.neverHasNetwork,
      onFound: () => this.update(),
    });
  }

  /** Before the tasks start. @throws AppError when the allocation can't offer what its job says. */
  prepare(): void {
    this.#planned = this.#plan();
    const [refused] = this.#planned.filter(({ obstacle }) => obstacle);
    if (refused)
      throw new AppError('invalid', `service "${refused.registration.ServiceName}": ${refused.obstacle}`);
    this.evaluate();
  }

  /** The job was changed in place, the canary promoted, an address found. What can't be offered leaves everything as it was. */
  update(): void {
    try {
      const before = new Set(this.#planned.map(({ obstacle }) => obstacle));
      this.#planned = this.#plan();
      for (const { task, obstacle, registration } of this.#planned)
        if (obstacle && !before.has(obstacle))
          this.#served.tell(task, `Service "${registration.ServiceName}" is not offered: ${obstacle}`);
    } catch (error) {
      this.#deps.log.error('changed services can not be offered', { error: AppError.from(error).message });
    }
    this.evaluate();
  }

  /** After each change of a task. */
  evaluate(): void {
    if (this.#ended || (this.#planned.length === 0 && !this.#offered)) return;
    const tasks = this.#served.tasks();
    for (const task of tasks) if (task.state !== 'running') this.#stopping.delete(task.name);
    for (const { task } of this.#planned)
      if (task !== undefined) this.#networks.look(task, this.#served.startedMs(task));
    const ready = this.#withdrawn
      ? []
      : this.#planned.filter(
          ({ task, obstacle }) =>
            obstacle === undefined && isReady({ tasks, task, stopping: this.#stopping }),
        );
    this.#runChecks(ready);
    this.#offer(ready);
  }

  /** The allocation ends: resolves when the servers know that it offers nothing, or after a moment. */
  async withdraw(signal: AbortSignal): Promise<void> {
    this.#withdrawn = true;
    this.evaluate();
    await this.#untilRemoved(signal);
  }

  /** A task is about to be ended, or started again: the same for its own services. */
  async withdrawTask(name: string, signal: AbortSignal): Promise<void> {
    const concerned = this.#planned.some(({ task }) => task === name || task === undefined);
    if (this.#withdrawn || !concerned) return;
    this.#stopping.add(name);
    this.evaluate();
    await this.#untilRemoved(signal);
  }

  /** Ends the checks. The services stay as they are: the tasks may go on without this client. */
  async stop(): Promise<void> {
    this.#ended = true;
    await this.#work.stop();
  }

  /** Nothing is left of the allocation. */
  async destroy(): Promise<void> {
    this.#withdrawn = true;
    this.evaluate();
    await this.stop();
  }

  /** By check id. */
  get results(): Record<string, CheckQueryResult> {
    return Object.fromEntries([...this.#checks].map(([id, check]) => [id, check.result]));
  }

  /** Of the checks that the health of the allocation depends on; also those whose service is not offered yet. */
  get health(): readonly CheckHealth[] {
    const waiting: CheckHealth = { healthySinceMs: undefined };
    return this.#planned
      .flatMap(({ checks }) => checks)
      .filter(({ check }) => check.OnUpdate !== 'ignore')
      .map(({ id }) => this.#checks.get(id)?.health ?? waiting);
  }

  #offer(ready: readonly PlannedService[]): void {
    if (!this.#offered && ready.length === 0) return;
    this.#offered = true;
    const { ID } = this.#served.alloc();
    const { sync, consul } = this.#deps.book;
    const ours = ready.filter((service) => !this.#isConsuls(service));
    sync.set(
      ID,
      ours.map((service) => this.#withChecks(service)),
    );
    consul?.set(
      ID,
      ready.filter((service) => this.#isConsuls(service)),
    );
  }

  #isConsuls({ service }: PlannedService): boolean {
    return service.Provider === 'consul' && this.#deps.book.consul !== undefined;
  }

  /** The words of a check change often: they are told with its state. */
  #withChecks({ registration, checks }: PlannedService): PlannedService['registration'] {
    if (!this.#deps.book.catalog || checks.length === 0) return registration;
    const Checks = checks.map(({ id, check }) => {
      const runner = this.#checks.get(id);
      const status = runner?.status ?? 'critical';
      const known = this.#told.get(id);
      if (known?.Status === status) return known;
      const ID = `_nomad-check-${id}`;
      const state = {
        ID,
        Name: check.Name,
        Type: check.Type,
        Status: status,
        Output: runner?.result.Output ?? '',
      };
      this.#told.set(id, state);
      return state;
    });
    return { ...registration, Checks };
  }

  #plan(): PlannedService[] {
    const { region, node, paths } = this.#served;
    const { book } = this.#deps;
    const consul = book.catalog === true || book.consul !== undefined;
    const alloc = this.#served.alloc();
    const job = alloc.Job;
    const group = findTaskGroup(job, alloc.TaskGroup);
    const driverNetwork = (task: string): DriverNetwork | string | undefined => this.#networks.of(task);
    return job && group
      ? planServices({ region, node: node(), alloc, job, group, paths, driverNetwork, consul })
      : [];
  }

  /** Those that go on are left alone, so that an update of something else does not begin them anew. */
  #runChecks(services: readonly PlannedService[]): void {
    const wanted = new Map(
      services.flatMap((service) => service.checks.map((check) => [check.id, { check, service }])),
    );
    for (const [id, runner] of this.#checks) {
      if (wanted.has(id)) continue;
      runner.stop();
      this.#checks.delete(id);
      this.#told.delete(id);
    }
    for (const [id, { check, service }] of wanted) {
      if (this.#checks.has(id)) continue;
      const { startedMs, restart, runScript } = this.#served;
      const runner = new CheckRunner(check, {
        clock: this.#deps.clock,
        slots: this.#deps.book.slots,
        runScript,
        taskStartedMs: startedMs,
        restart,
        onResult: () => this.#onCheckResult(),
        ...this.#askConsul(check, service),
      });
      this.#checks.set(id, runner);
      this.#work.run(`check ${check.check.Name}`, (signal) => runner.run(signal));
    }
  }

  /** Handles the results of one turn together: each evaluation visits all checks of the allocation. */
  #onCheckResult(): void {
    if (this.#hasNewResults) return;
    this.#hasNewResults = true;
    this.#work.run('check results', async () => {
      await new Promise((resolve) => setImmediate(resolve));
      this.#hasNewResults = false;
      if (this.#ended) return;
      this.#served.onCheck();
      if (this.#deps.book.catalog) this.evaluate();
    });
  }

  /** Consul tries by itself what it can reach; we hear what it found. Scripts run here, and it hears from us. */
  #askConsul(check: PlannedCheck, service: PlannedService): Partial<CheckRunnerDependencies> {
    const { consul } = this.#deps.book;
    if (!consul || !this.#isConsuls(service)) return {};
    if (check.check.Type !== 'script') return { ask: () => consul.outcome(check) };
    return { onOutcome: (outcome) => consul.report(check, outcome) };
  }

  async #untilRemoved(signal: AbortSignal): Promise<void> {
    if (!this.#offered) return;
    const { book, clock } = this.#deps;
    const { ID } = this.#served.alloc();
    const end = new AbortController();
    const either = AbortSignal.any([signal, end.signal]);
    try {
      await Promise.race([
        Promise.all([book.sync.untilRemoved(ID, either), book.consul?.untilRemoved(ID, either)]),
        clock.sleep(maxWithdrawMs, either),
      ]);
    } catch (error) {
      if (!signal.aborted) throw error;
    } finally {
      end.abort();
    }
  }
}
