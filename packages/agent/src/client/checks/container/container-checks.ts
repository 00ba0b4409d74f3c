// SPDX-License-Identifier: MPL-2.0
// The health checks of an allocation's containers: one for each, however many services show it. Its verdict is a part of
// the task's state, so it survives an agent restart and reaches the servers together with the task's start.

import type { Allocation, ServiceCheckState } from '@serai/api';
import type { TaskSet } from '#base';
import type { CheckStatus } from '#checks';
import { equalObjects, findTaskGroup, hasDockerHealth, isPlacedForVersion, mayFailImageCheck } from '#model';
import type { CheckHealth } from '../check-runner.ts';
import { checkId, type PlannedCheck } from '../planned-check.ts';
import { type CheckedContainer, ContainerMonitor, type MonitorDependencies } from './monitor.ts';
import { type HealthcheckSettings, healthcheckSettings } from './settings.ts';

/** Number of characters from the end of a check's output that its task's state keeps. */
const storedOutputLength = 300;

interface Monitored {
  readonly startedAt: string;
  /** Whether a release that stored no verdict started the container or its project, and its check has not passed since. */
  isAdopted: boolean;
  /** The digest of the settings that gave the current verdict. */
  definition: string;
  current: ContainerMonitor;
  /** The check of an in-place update. It decides the deployment, but not about traffic until it has passed. */
  trial?: ContainerMonitor | undefined;
}

interface ContainerChecksDependencies extends MonitorDependencies {
  readonly work: TaskSet;
  readonly alloc: () => Allocation;
  readonly container: (task: string) => CheckedContainer | undefined;
}

/** Monitors the running containers of one allocation that follow Docker's rules. */
export class ContainerChecks {
  readonly #deps: ContainerChecksDependencies;
  readonly #createdMs: number;
  readonly #monitored = new Map<string, Monitored>();
  /** The last monitor of each task that waits for its restart. */
  readonly #restarting = new Map<string, ContainerMonitor>();
  readonly #settings = new Map<string, HealthcheckSettings | undefined>();
  /** The tasks whose image's check only warns until it has passed. */
  readonly #excused = new Set<string>();

  constructor(deps: ContainerChecksDependencies) {
    this.#deps = deps;
    this.#createdMs = deps.clock.nowMs();
  }

  /** Reads the settings from the allocation's job and the checks of its services. */
  plan(checks: readonly PlannedCheck[]): void {
    const { Job: job, TaskGroup } = this.#deps.alloc();
    const group = findTaskGroup(job, TaskGroup);
    if (!job || !group) return;
    for (const task of (group.Tasks ?? []).filter(({ Driver }) => Driver === 'docker')) {
      // A task's services come after the group's, and have its variables.
      const own = checks.findLast(({ isOfContainer, target }) => isOfContainer && target === task.Name);
      if (!own && mayFailImageCheck(job, task)) this.#excused.add(task.Name);
      else this.#excused.delete(task.Name);
      const isChecked = hasDockerHealth(job, task);
      this.#settings.set(
        task.Name,
        isChecked ? healthcheckSettings({ job, group, task }, own?.check) : undefined,
      );
    }
  }

  /** Starts and stops monitors, and stores their verdicts. Call it after each change of a task or a monitor. */
  evaluate(): void {
    for (const [task, settings] of this.#settings) {
      const container = this.#deps.container(task);
      if (!container) continue;
      this.#monitor(task, container, container.state.State === 'running' ? settings : undefined);
      const stored = container.state.Healthcheck;
      const state = this.#stateOf(task);
      if ((['Status', 'Pending', 'SettingsDigest'] as const).some((key) => stored?.[key] !== state?.[key]))
        container.setHealthcheck(state);
    }
  }

  /** Returns the monitor that decides about a task's traffic, if it has a status to report. */
  of(task: string): ContainerMonitor | undefined {
    const { current, isAdopted } = this.#monitored.get(task) ?? {};
    return current?.status === 'none' || (isAdopted && current?.status === 'starting') ? undefined : current;
  }

  /**
   * Returns a task's status as a service's check. Earlier releases ignored an image's check, which may never have passed.
   * That only warns in their containers, so that an upgrade takes no site down.
   */
  statusOf(task: string): CheckStatus {
    const monitor = this.of(task);
    if (monitor?.status === 'healthy') return 'passing';
    return monitor?.settings.command.length === 0 && this.#monitored.get(task)?.isAdopted
      ? 'warning'
      : 'critical';
  }

  /** Whether a task is healthy, or is known to have no check. That is unknown until its monitor has read the image. */
  passes(task: string): boolean {
    if (!this.#monitored.has(task)) return this.#settings.get(task) === undefined;
    return (this.of(task)?.status ?? 'healthy') === 'healthy';
  }

  /** Returns when a task's running container started, if it has no check and has not disabled one. */
  uncheckedSinceMs(task: string): number | undefined {
    const known = this.#monitored.get(task);
    return known?.current.status === 'none' ? Date.parse(known.startedAt) : undefined;
  }

  /** The tasks whose image's check decides about their traffic. */
  get checkedByImage(): string[] {
    return [...this.#monitored.keys()].filter((task) => this.of(task)?.settings.command.length === 0);
  }

  /** The health of the containers that the allocation's health depends on. */
  get health(): CheckHealth[] {
    const restarting = Array.from(this.#restarting)
      .filter(([, { status }]) => status !== 'none')
      .map(
        ([task, { settings, output, longestStartMs, allowedMs }]): CheckHealth => ({
          healthySinceMs: undefined,
          container: {
            task,
            isOfImage: settings.command.length === 0,
            output: endOf(output),
            failedSinceMs: undefined,
            longestStartMs,
            allowedMs,
          },
        }),
      );
    return [...this.#runningHealth, ...restarting];
  }

  get #runningHealth(): CheckHealth[] {
    return [...this.#monitored].flatMap(([task, { current, trial }]) => {
      const { status, sinceMs, output, settings, longestStartMs, allowedMs } = trial ?? current;
      const isOfImage = settings.command.length === 0;
      const isNew =
        isPlacedForVersion(this.#deps.alloc()) || (trial !== undefined && current.status !== 'unhealthy');
      // A release is not held up by the image of a service that it leaves alone and that nothing waits for.
      const isOptional = isOfImage && (!isNew || this.#excused.has(task));
      if (status === 'none' || (isOptional && !this.#isAwaited())) return [];
      // An unchanged service may be unhealthy because of the very service that the release replaces.
      const failedSinceMs = status === 'unhealthy' && isNew ? sinceMs : undefined;
      return {
        healthySinceMs: status === 'healthy' ? sinceMs : undefined,
        container: { task, isOfImage, output: endOf(output), failedSinceMs, longestStartMs, allowedMs },
      };
    });
  }

  #stateOf(task: string): ServiceCheckState | undefined {
    const monitor = this.of(task);
    return (
      monitor && {
        ID: task,
        Name: 'healthcheck',
        Type: 'script',
        Status: this.statusOf(task),
        Output: endOf(monitor.output),
        Since: new Date(monitor.sinceMs).toISOString(),
        SettingsDigest: this.#monitored.get(task)?.definition ?? '',
        ...(monitor.status === 'starting' && { Pending: true }),
        ...(monitor.isInTime !== undefined && { InTime: monitor.isInTime }),
      }
    );
  }

  #isAwaited(): boolean {
    const { Job, TaskGroup } = this.#deps.alloc();
    return (Job?.TaskGroups ?? [])
      .flatMap(({ DependsOn }) => DependsOn ?? [])
      .some(({ Name, Condition }) => Name === TaskGroup && Condition !== 'started');
  }

  #monitor(task: string, container: CheckedContainer, settings: HealthcheckSettings | undefined): void {
    const { StartedAt: startedAt, Healthcheck: stored } = container.state;
    const known = this.#monitored.get(task);
    if (settings && known?.startedAt === startedAt) {
      this.#update(known, container, settings);
      return;
    }
    known?.current.stop();
    known?.trial?.stop();
    this.#monitored.delete(task);
    if (container.state.State !== 'pending') this.#restarting.delete(task);
    else if (known) this.#restarting.set(task, known.current);
    if (!settings) return;
    const startedMs = Date.parse(startedAt);
    const seesStart = stored ? stored.Pending === true : startedMs >= this.#createdMs;
    const current = new ContainerMonitor(container, { settings, startedMs, stored, seesStart }, this.#deps);
    const isOlder = startedMs < this.#createdMs || this.#excused.has(task);
    const isAdopted = stored ? stored.Status === 'warning' : isOlder;
    const definition = stored?.SettingsDigest ?? checkId(settings);
    const monitored = { startedAt, isAdopted, definition, current };
    this.#monitored.set(task, monitored);
    // If the agent restarted during a trial, the previous command is unknown, so its verdict stays until the trial ends.
    if (definition === checkId(settings)) this.#run(current);
    else this.#startTrial(monitored, container, settings);
  }

  #startTrial(known: Monitored, container: CheckedContainer, settings: HealthcheckSettings): void {
    const options = { settings, startedMs: this.#deps.clock.nowMs(), stored: undefined };
    known.trial = this.#run(new ContainerMonitor(container, options, this.#deps));
  }

  #update(known: Monitored, container: CheckedContainer, settings: HealthcheckSettings): void {
    if (!equalObjects((known.trial ?? known.current).settings, settings)) {
      known.trial?.stop();
      known.trial = undefined;
      const isBack = known.definition === checkId(settings) && equalObjects(known.current.settings, settings);
      if (!isBack) this.#startTrial(known, container, settings);
    }
    if (known.current.status === 'healthy') known.isAdopted = false;
    if (known.trial?.status !== 'healthy' && known.trial?.status !== 'none') return;
    known.current.stop();
    known.current = known.trial;
    known.definition = checkId(settings);
    known.trial = undefined;
  }

  #run(monitor: ContainerMonitor): ContainerMonitor {
    this.#deps.work.run('container health check', (signal) => monitor.run(signal));
    return monitor;
  }
}

const endOf = (output: string): string => output.trim().slice(-storedOutputLength).toWellFormed();
