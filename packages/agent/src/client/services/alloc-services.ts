// SPDX-License-Identifier: MPL-2.0
// The services of one allocation: registered and health-checked while their tasks are ready, and deregistered before
// the tasks stop. They are re-evaluated on every change to the allocation or its tasks.

import type { Allocation, CheckQueryResult, Node, Service, ServiceRegistration } from '@serai/api';
import type { KeyedSemaphore } from '#base';
import { AppError, type Clock, endOfTurn, type Logger, TaskSet } from '#base';
import type { CheckOutcome } from '#checks';
import type { DriverNetwork } from '#drivers';
import { findTaskGroup, isAllocRestarting, portWaitEventType } from '#model';
import type { AllocEgress } from '#network';
import { checkEgress } from '../checks/allowed-target.ts';
import { type CheckHealth, CheckRunner, type CheckRunnerDependencies } from '../checks/check-runner.ts';
import { ContainerChecks } from '../checks/container/container-checks.ts';
import { imageCheckOf, MirroredCheck } from '../checks/container/mirrored-check.ts';
import type { CheckedContainer } from '../checks/container/monitor.ts';
import { PortGates } from '../checks/container/port-gates.ts';
import type { PlannedCheck } from '../checks/planned-check.ts';
import type { ScriptRunner } from '../checks/probe.ts';
import { withMeshRegistrations } from '../mesh/registrations.ts';
import type { TaskEnv, VisiblePaths } from '../task/env-builder.ts';
import type { Stage, TaskView } from '../task/task-view.ts';
import { type HandedOverService, publicationOf, withAllChecks, withCheckHandover } from './check-handover.ts';
import { type CheckReport, nextCheckReport } from './check-report.ts';
import { DriverNetworks } from './driver-networks.ts';
import type { RegistrationSync } from './registration-sync.ts';
import {
  hasLateEnv,
  interpolateGroupServices,
  type PlannedService,
  planServices,
  type ServicePlanInput,
  servingTask,
} from './service-plan.ts';
import { isServiceReady, isServiceRegistered, type ReadinessInput } from './service-readiness.ts';
import { type DrainCallers, untilWithdrawn } from './withdrawal.ts';

/**
 * What all allocations on a node share for service discovery: the sync to the servers, the limit on concurrent health
 * checks, and any external Consul.
 */
export interface ServiceRegistry {
  readonly sync: Pick<RegistrationSync, 'set' | 'untilRemoved'>;
  readonly slots: KeyedSemaphore;
  readonly drain?: DrainCallers;
  /** Returns the outbound rules that an allocation has to obey, if any. */
  readonly egressOf?: (allocId: string) => AllocEgress | undefined;
  /** Whether the region has the built-in catalog, for services with the provider `consul`. */
  readonly catalog?: boolean | undefined;
  /** An external Consul for services with the provider `consul`. Without it, they go to the built-in catalog. */
  readonly consul?: ConsulRegistry | undefined;
}

/** Registers this node's services and checks with an external Consul agent. */
export interface ConsulRegistry {
  /** Replaces an allocation's desired services. `onRejected` gets a task event for each one that Consul rejects. */
  set(
    allocId: string,
    services: readonly PlannedService[],
    onRejected?: (task: string | undefined, message: string) => void,
  ): void;
  /** Resolves when an allocation's removed services are deregistered from Consul. */
  untilRemoved(allocId: string, signal: AbortSignal): Promise<void>;
  /** Returns Consul's latest result for a check. */
  outcome(check: PlannedCheck): Promise<CheckOutcome>;
  /** Sends the result of a script check to Consul. */
  report(check: PlannedCheck, outcome: CheckOutcome): Promise<void>;
}

/** The state and task operations of an allocation that a client needs to register and health-check its services. */
export interface ServedAlloc {
  readonly region: string;
  readonly node: () => Node;
  readonly alloc: () => Allocation;
  readonly stage: () => Stage;
  readonly tasks: () => readonly TaskView[];
  readonly paths: (task: string) => VisiblePaths;
  /** Returns when a task started, or for '' the latest start of the long-running tasks. Undefined unless they all run. */
  readonly startedMs: (task: string) => number | undefined;
  /** Returns the environment that a task's process was started with, or undefined if it has no process. */
  readonly envOf: (task: string) => TaskEnv['env'] | undefined;
  /** Restarts a task, or for '' all running ones, counting it as a failure under the restart policy. */
  readonly restart: (task: string, reason: string) => void;
  readonly runScript: ScriptRunner;
  readonly container: (task: string) => CheckedContainer | undefined;
  /** Whether a task outlived the previous agent, and its driver has not attached to it yet. */
  readonly isRecovering: (task: string) => boolean;
  /** Whether a backup has frozen one of its tasks. */
  readonly isFrozen?: () => boolean;
  /** Returns why a task can never have a driver network, if so. */
  readonly neverHasNetwork: (task: string) => string | undefined;
  readonly networkOf: (task: string) => Promise<DriverNetwork | string>;
  /** Adds an event to a task, or to all tasks if it is undefined. */
  readonly emitEvent: (task: string | undefined, message: string, type?: string) => void;
  /** Called when a check has a new result. */
  readonly onCheck: () => void;
}

/**
 * The node's service registry, clock and logger with which one allocation's services are registered and health-checked.
 */
export interface AllocServicesDependencies {
  readonly registry: ServiceRegistry;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Registers and health-checks one allocation's services as its tasks start and stop. */
export class AllocServices {
  readonly #served: ServedAlloc;
  readonly #deps: AllocServicesDependencies;
  readonly #work: TaskSet;
  readonly #networks: DriverNetworks;
  readonly #containers: ContainerChecks;
  readonly #gates: PortGates;
  readonly #checks = new Map<string, CheckRunner | MirroredCheck>();
  /** The state that was last sent to the servers, by check ID. */
  readonly #reported = new Map<string, CheckReport>();
  /** The environment of the latest start of each task that has services, and an `env` template or a `secret` block. */
  readonly #startedEnvs = new Map<string, TaskEnv['env']>();
  readonly #createdMs: number;
  /** The checks that the allocation had when this agent started to run it, by ID. */
  #firstChecks: ReadonlySet<string> = new Set();
  #planned: readonly PlannedService[] = [];
  #registered: readonly HandedOverService[] = [];
  /** The IDs of the registered services that the ingress must not send requests to. */
  #draining: ReadonlySet<string> = new Set();
  #hasNewResults = false;
  /** Whether any service was ever registered. */
  #offered = false;

  constructor(served: ServedAlloc, dependencies: AllocServicesDependencies) {
    this.#served = served;
    this.#deps = dependencies;
    this.#createdMs = dependencies.clock.nowMs();
    this.#work = new TaskSet(dependencies.log);
    this.#containers = new ContainerChecks({
      clock: dependencies.clock,
      work: this.#work,
      alloc: served.alloc,
      container: served.container,
      slots: () => dependencies.registry.slots.for(served.alloc().Namespace),
      isFrozen: () => served.isFrozen?.() === true,
      onChange: () => this.#onCheckResult(),
    });
    this.#gates = new PortGates({
      clock: dependencies.clock,
      work: this.#work,
      alloc: served.alloc,
      uncheckedSinceMs: (task) => this.#containers.uncheckedSinceMs(task),
      onWait: (task, message) => served.emitEvent(task, message, portWaitEventType),
      onOpen: () => this.#onCheckResult(),
    });
    this.#networks = new DriverNetworks({
      ...dependencies,
      work: this.#work,
      ask: served.networkOf,
      never: served.neverHasNetwork,
      onFound: () => this.update(),
    });
  }

  /** Resolves the services before the tasks start. @throws AppError if one is invalid */
  prepare(): void {
    this.#refreshEnvs();
    this.#planned = this.#plan();
    this.#firstChecks = new Set(this.#planned.flatMap(({ checks }) => checks.map(({ id }) => id)));
    // A task that outlived the previous agent keeps running, even if its variables make a service invalid.
    const refused = this.#planned.find(
      ({ obstacle, task }) => obstacle && !this.#startedEnvs.has(task ?? ''),
    );
    if (refused)
      throw new AppError('invalid', `service "${refused.registration.ServiceName}": ${refused.obstacle}`);
    this.evaluate();
  }

  /** Resolves the services again after an in-place update, a promotion or a new address. On failure, the old ones stay. */
  update(): void {
    try {
      const before = new Set(this.#planned.map(({ obstacle }) => obstacle));
      this.#planned = this.#plan();
      for (const { task, obstacle, registration } of this.#planned)
        if (obstacle && !before.has(obstacle))
          this.#served.emitEvent(
            task,
            `Service "${registration.ServiceName}" is not registered: ${obstacle}`,
          );
    } catch (error) {
      this.#deps.log.error('failed to update services', { error: AppError.from(error).message });
    }
    this.evaluate();
  }

  /** Updates registrations and checks. Call it after each change of a task. */
  evaluate(): void {
    if (this.#work.signal.aborted) return;
    if (this.#refreshEnvs()) {
      this.update();
      return;
    }
    this.#containers.evaluate();
    this.#gates.evaluate(this.#planned.flatMap(({ checks }) => checks));
    if (this.#planned.length === 0 && !this.#offered) return;
    for (const { task } of this.#planned)
      if (task !== undefined) this.#networks.look(task, this.#served.startedMs(task));
    const stage = this.#served.stage();
    const tasks = this.#served.tasks();
    const isRestarting = isAllocRestarting(this.#served.alloc());
    const input = (each: PlannedService): ReadinessInput => ({
      tasks,
      isRestarting,
      task: each.task,
      name: each.registration.ServiceName,
      isPublished: publicationOf(each) !== undefined,
    });
    const wanted =
      stage === 'draining' || stage === 'stopped'
        ? []
        : this.#planned.filter(({ task }) => !this.#gates.withholds(task));
    this.#handOver(wanted.filter((each) => each.obstacle === undefined && isServiceRegistered(input(each))));
    const isDraining = (each: PlannedService): boolean =>
      publicationOf(each) !== undefined &&
      (!isServiceReady(input(each)) ||
        (this.#draining.has(each.registration.ID) && each.checks.some((check) => this.#isStale(check))));
    this.#draining = new Set(this.#registered.filter(isDraining).map(({ registration }) => registration.ID));
    this.#runChecks(this.#registered.map(withAllChecks));
    this.#offer(this.#registered);
  }

  /**
   * Takes the services of a task that has begun to drain out of traffic, or without a task those of the allocation. It
   * waits briefly for the servers to confirm, and then for the requests in flight.
   */
  async withdraw(task: string | undefined, signal: AbortSignal): Promise<void> {
    // Requests to another task's published service may pass through this task.
    const isConcerned = (each: PlannedService): boolean =>
      each.task === task || each.task === undefined || publicationOf(each) !== undefined;
    // Without a service, it may have callers through an alias.
    const hasCallers = this.#planned.length === 0 || this.#planned.some(isConcerned);
    if (task !== undefined && (this.#served.stage() !== 'serving' || !hasCallers)) return;
    const before = this.#registered;
    this.evaluate();
    const leaving = (): ServiceRegistration[] => this.#leaving(before);
    await untilWithdrawn(
      { alloc: this.#served.alloc(), wasRegistered: this.#offered, leaving },
      this.#deps,
      signal,
    );
  }

  /** Stops the checks but keeps the registrations, since the tasks may outlive this client. */
  async stop(): Promise<void> {
    await this.#work.stop();
  }

  /** Returns the group's `service` blocks with their variables replaced, as their checks see them. */
  interpolatedGroupServices(): readonly Service[] {
    const input = this.#planInput();
    return input ? interpolateGroupServices(input) : [];
  }

  /** The names of the allocation's services, registered or not. */
  get names(): readonly string[] {
    return this.#planned.map(({ registration }) => registration.ServiceName);
  }

  /** By check id. */
  get results(): Record<string, CheckQueryResult> {
    const ofImages = this.#containers.checkedByImage.map((task) =>
      this.#mirror(imageCheckOf(this.#served.alloc(), task, '')),
    );
    return Object.fromEntries(
      [...this.#checks.values(), ...ofImages].map(({ result }) => [result.ID, result]),
    );
  }

  /** The health of the checks that the allocation's health depends on, including those that are not running yet. */
  get health(): readonly CheckHealth[] {
    const waiting: CheckHealth = { healthySinceMs: undefined };
    const isRestarting = isAllocRestarting(this.#served.alloc());
    return this.#planned
      .flatMap(({ checks }) => checks)
      .filter(({ check }) => check.OnUpdate !== 'ignore')
      .map((check) =>
        isRestarting && this.#isStale(check) ? waiting : (this.#checks.get(check.id)?.health ?? waiting),
      )
      .concat(this.#containers.health, this.#gates.health);
  }

  /** Whether a check has no result for the current process, as after a restart during which its service stayed registered. */
  #isStale({ id, target }: PlannedCheck): boolean {
    return (this.#checks.get(id)?.resultMs ?? 0) < (this.#served.startedMs(target) ?? 0);
  }

  /** Whether all checks of a task's own services pass. */
  passesChecks(task: string): boolean {
    if (!this.#containers.passes(task)) return false;
    return this.#planned
      .flatMap(({ checks }) => checks)
      .every((check) => check.task !== task || this.#checks.get(check.id)?.status === 'passing');
  }

  #handOver(services: readonly PlannedService[]): void {
    const before = this.#registered;
    this.#registered = withCheckHandover(
      services,
      before,
      (id) => this.#checks.get(id)?.status === 'passing',
    );
    for (const { successor, task, registration } of this.#registered)
      if (successor && !before.some((each) => each.successor && each.registration.ID === registration.ID))
        this.#served.emitEvent(
          task,
          `Service "${registration.ServiceName}" keeps its previous checks until the new ones pass`,
        );
  }

  /** Whether a check is new, and its service still relies on its previous checks. */
  #isUnprovenCheck(id: string): boolean {
    const isIn = (service: PlannedService | undefined) => service?.checks.some((check) => check.id === id);
    return this.#registered.some((each) => isIn(each.successor) && !isIn(each));
  }

  #offer(services: readonly HandedOverService[]): void {
    if (!this.#offered && services.length === 0) return;
    this.#offered = true;
    const { ID } = this.#served.alloc();
    const { sync, consul } = this.#deps.registry;
    // The servers also learn of the services in an external Consul, for `serai service` and the job's health.
    const registrations = services.flatMap((each) => {
      const draining = this.#draining.has(each.registration.ID) && { Draining: true };
      return withMeshRegistrations(
        { ...this.#withChecks(each), ...draining },
        each.service,
        this.#served.alloc(),
      );
    });
    sync.set(ID, registrations);
    consul?.set(
      ID,
      services.filter((service) => this.#isConsuls(service)).map(withAllChecks),
      (task, message) => this.#served.emitEvent(task, message),
    );
  }

  #isConsuls({ service }: PlannedService): boolean {
    return service.Provider === 'consul' && this.#deps.registry.consul !== undefined;
  }

  /** Adds check states to a registration. A change of only the output is sent rarely. */
  #withChecks(service: PlannedService): PlannedService['registration'] {
    const nowMs = this.#deps.clock.nowMs();
    const Checks = [...service.checks, ...this.#imageChecks(service)].map((check) => {
      const running = this.#checks.get(check.id) ?? (check.isOfContainer && this.#mirror(check));
      const report = nextCheckReport(check, running, { last: this.#reported.get(check.id), nowMs });
      this.#reported.set(check.id, report);
      const { Role } = service.service;
      return Role && report.state.Readiness ? { ...report.state, Role } : report.state;
    });
    return Checks.length === 0 ? service.registration : { ...service.registration, Checks };
  }

  #imageChecks(service: PlannedService): PlannedCheck[] {
    const names = (): string[] => this.#served.tasks().map(({ name }) => name);
    return this.#containers.checkedByImage
      .filter((task) => task === servingTask(service, names()))
      .map((task) => imageCheckOf(this.#served.alloc(), task, service.registration.ServiceName));
  }

  #mirror(check: PlannedCheck, consul: Partial<CheckRunnerDependencies> = {}): MirroredCheck {
    return new MirroredCheck(check, this.#containers, { ...consul, clock: this.#deps.clock });
  }

  /** Records the environments of tasks that have started since the last call, and returns whether there were any. */
  #refreshEnvs(): boolean {
    const { Job, TaskGroup } = this.#served.alloc();
    let hasChanged = false;
    for (const task of findTaskGroup(Job, TaskGroup)?.Tasks ?? []) {
      const env = task.Services?.length && hasLateEnv(task) ? this.#served.envOf(task.Name) : undefined;
      if (!env || env === this.#startedEnvs.get(task.Name)) continue;
      this.#startedEnvs.set(task.Name, env);
      hasChanged = true;
    }
    return hasChanged;
  }

  #plan(): PlannedService[] {
    const input = this.#planInput();
    const planned = input ? planServices(input) : [];
    this.#containers.plan(planned.flatMap(({ checks }) => checks));
    return planned;
  }

  #planInput(): ServicePlanInput | undefined {
    const { region, node, paths } = this.#served;
    const { registry } = this.#deps;
    const consul = registry.catalog === true || registry.consul !== undefined;
    const alloc = this.#served.alloc();
    const job = alloc.Job;
    const group = findTaskGroup(job, alloc.TaskGroup);
    const driverNetwork = (task: string): DriverNetwork | string | undefined => this.#networks.of(task);
    return job && group
      ? {
          region,
          node: node(),
          alloc,
          job,
          group,
          paths,
          driverNetwork,
          consul,
          startedEnvs: this.#startedEnvs,
        }
      : undefined;
  }

  /** Starts and stops check runners. Unchanged checks keep running, so an unrelated update does not reset them. */
  #runChecks(services: readonly PlannedService[]): void {
    const wanted = new Map(
      services.flatMap((service) => service.checks.map((check) => [check.id, { check, service }])),
    );
    for (const [id, runner] of this.#checks) {
      const check = wanted.get(id)?.check;
      if (check && Boolean(check.isOfContainer) === runner instanceof MirroredCheck) continue;
      runner.stop();
      this.#checks.delete(id);
      this.#reported.delete(id);
      this.#onCheckResult();
    }
    for (const [id, { check, service }] of wanted) {
      if (this.#checks.has(id)) continue;
      const { startedMs, restart, runScript, isRecovering, isFrozen } = this.#served;
      const runner = check.isOfContainer
        ? this.#mirror(check, this.#askConsul(check, service))
        : new CheckRunner(this.#isResumed(check) ? withoutInitialStatus(check) : check, {
            clock: this.#deps.clock,
            slots: this.#deps.registry.slots.for(this.#served.alloc().Namespace),
            runScript,
            egress: () =>
              checkEgress(this.#served, {
                egress: this.#deps.registry.egressOf?.(this.#served.alloc().ID),
                driverNetwork: (task) => this.#networks.of(task),
              }),
            isRecovering,
            isFrozen,
            taskStartedMs: startedMs,
            restart: (task, reason) => void (this.#isUnprovenCheck(id) || restart(task, reason)),
            onResult: () => this.#onCheckResult(),
            ...this.#askConsul(check, service),
          });
      this.#checks.set(id, runner);
      this.#work.run(`check ${check.check.Name}`, (signal) => runner.run(signal));
      // Its container may have a result already, and reports only changes.
      if (check.isOfContainer) this.#onCheckResult();
    }
  }

  /** Whether a check already ran before the agent restarted. The servers keep its last result while it is pending. */
  #isResumed({ id, target }: PlannedCheck): boolean {
    const startedMs = this.#served.startedMs(target);
    return this.#firstChecks.has(id) && startedMs !== undefined && startedMs < this.#createdMs;
  }

  /** Batches the check results of one tick, because each evaluation visits all checks of the allocation. */
  #onCheckResult(): void {
    if (this.#hasNewResults) return;
    this.#hasNewResults = true;
    this.#work.run('check results', async () => {
      await endOfTurn();
      this.#hasNewResults = false;
      if (this.#work.signal.aborted) return;
      // A container that turns out to have no check must get its gate before its health is judged.
      this.evaluate();
      this.#served.onCheck();
    });
  }

  /** With an external Consul, network checks run there and are polled, while script checks run here and are reported. */
  #askConsul(check: PlannedCheck, service: PlannedService): Partial<CheckRunnerDependencies> {
    const { consul } = this.#deps.registry;
    if (!consul || !this.#isConsuls(service)) return {};
    if (check.check.Type !== 'script') return { ask: () => consul.outcome(check) };
    return { onOutcome: (outcome) => consul.report(check, outcome) };
  }

  /** Returns the services that are out of traffic, with the sidecars at whose ports mesh services are reached. */
  #leaving(before: readonly HandedOverService[]): ServiceRegistration[] {
    const isInTraffic = ({ registration: { ID } }: PlannedService): boolean =>
      !this.#draining.has(ID) && this.#registered.some(({ registration }) => registration.ID === ID);
    return [...this.#planned, ...before.filter(({ successor }) => successor)]
      .filter((each) => !isInTraffic(each))
      .flatMap(({ registration, service }) =>
        withMeshRegistrations(registration, service, this.#served.alloc()),
      );
  }
}

function withoutInitialStatus(planned: PlannedCheck): PlannedCheck {
  return { ...planned, check: { ...planned.check, InitialStatus: '' } };
}
