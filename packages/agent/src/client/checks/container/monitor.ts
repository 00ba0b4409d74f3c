// SPDX-License-Identifier: MPL-2.0
// Probes one container with one health check, by Docker's rules.

import { formatDuration, type ServiceCheckState, type TaskState } from '@serai/api';
import { AppError, type Clock, type Semaphore } from '#base';
import {
  type DockerHealthRules,
  type DockerHealthStatus,
  initialDockerHealth,
  longestStartMs,
  nextDockerHealth,
  nextProbeMs,
} from '#checks';
import type { ExecSession, HealthcheckVerdict, ImageHealthcheck } from '#drivers';
import { scriptResult } from '../script-session.ts';
import { CheckRepeater, type CheckRun, repeaterLifetimeMs } from './repeater.ts';
import { type HealthcheckSettings, healthcheckRules } from './settings.ts';

/** Interval in milliseconds at which a monitor looks whether its container can be probed again. */
const unavailablePollMs = 500;

/** A task, as the health check of its container needs it. */
export interface CheckedContainer {
  readonly state: TaskState;
  readonly isRunning: boolean;
  exec(options: {
    readonly command: readonly string[];
    readonly interpolates: boolean;
  }): Promise<ExecSession>;
  imageHealthcheck(): Promise<ImageHealthcheck | undefined>;
  checkRepeater(): Promise<string | undefined>;
  daemonVerdict(): Promise<HealthcheckVerdict | undefined>;
  setHealthcheck(state: ServiceCheckState | undefined): void;
  redact(text: string): string;
}

/** What a monitor probes, and the status with which it begins. */
interface MonitorOptions {
  readonly settings: HealthcheckSettings;
  /** When the start period began, in Unix milliseconds. */
  readonly startedMs: number;
  readonly stored: ServiceCheckState | undefined;
  /** Whether the container has been monitored since it started. */
  readonly seesStart?: boolean;
}

/** A check's command, and the repeater that may run it instead of the engine. */
interface ProbeCommand {
  readonly command: readonly string[];
  readonly repeater: CheckRepeater | undefined;
}

/** The clock, concurrency limit and callbacks with which the containers of an allocation are probed. */
export interface MonitorDependencies {
  readonly clock: Clock;
  readonly slots: () => Pick<Semaphore, 'run'>;
  /** Whether a backup has frozen the allocation. Its containers then keep their status. */
  readonly isFrozen: () => boolean;
  /** Called after each result, unless the container was and stays healthy. */
  readonly onChange: () => void;
}

/** Tracks the health of one container. */
export class ContainerMonitor {
  readonly settings: HealthcheckSettings;
  /** `none` once it is known that neither the job nor the image has a check. */
  status: DockerHealthStatus | 'none';
  output: string;
  /** When it got its status and its latest result, in Unix milliseconds. */
  sinceMs: number;
  resultMs: number;
  /** How long the container may be starting, in milliseconds. */
  longestStartMs = 0;
  /** The same if its probes fail at once. */
  allowedMs = Infinity;
  /** Whether it was healthy before it was ever unhealthy. Undefined until it passes, or if its start was not seen. */
  isInTime: boolean | undefined;
  readonly #seesStart: boolean;
  readonly #container: CheckedContainer;
  readonly #startedMs: number;
  readonly #deps: MonitorDependencies;
  readonly #end = new AbortController();

  constructor(
    container: CheckedContainer,
    { settings, startedMs, stored, seesStart = false }: MonitorOptions,
    deps: MonitorDependencies,
  ) {
    this.#container = container;
    this.#startedMs = startedMs;
    this.#deps = deps;
    this.#seesStart = seesStart;
    this.isInTime = stored?.InTime ?? undefined;
    this.settings = settings;
    this.status =
      !stored || stored.Pending ? 'starting' : stored.Status === 'passing' ? 'healthy' : 'unhealthy';
    this.output = stored?.Output ?? '';
    this.sinceMs = stored?.Since ? Date.parse(stored.Since) : startedMs;
    this.resultMs = this.sinceMs;
  }

  stop(): void {
    this.#end.abort();
  }

  async run(signal: AbortSignal): Promise<void> {
    const either = AbortSignal.any([signal, this.#end.signal]);
    try {
      const image = await this.#readImage(either);
      const rules = healthcheckRules(this.settings, image?.timing ?? {});
      const isOwn = this.settings.command.length > 0;
      const command = isOwn ? this.settings.command : (image?.command ?? []);
      if (command.length === 0) return this.#take('none', '');
      this.longestStartMs = longestStartMs(rules);
      this.allowedMs = rules.startPeriodMs + rules.retries * rules.intervalMs;
      const isTuned = Object.values(this.settings.timing).some(Boolean) || this.settings.allowanceMs > 0;
      if (!isOwn && !isTuned) await this.#followDaemon(rules, either);
      const repeater = new CheckRepeater(() => this.#startRepeater(command), this.#deps.clock);
      await this.#probeForever({ command, repeater }, rules, either).finally(() => repeater.close());
    } catch (error) {
      if (!either.aborted) throw error;
    }
  }

  /** Waits until the driver has attached to the container and its daemon responds. */
  async #readImage(signal: AbortSignal): Promise<ImageHealthcheck | undefined> {
    for (;;) {
      try {
        return await this.#container.imageHealthcheck();
      } catch (error) {
        if (this.status === 'starting') this.output = AppError.from(error).message;
      }
      await this.#deps.clock.sleep(unavailablePollMs, signal);
    }
  }

  /** Follows the image's check where the agent that started the container has left it to the daemon, so that no container is probed twice. */
  async #followDaemon({ intervalMs }: DockerHealthRules, signal: AbortSignal): Promise<void> {
    for (;;) {
      const verdict = await this.#container.daemonVerdict().catch(() => 'unknown' as const);
      if (!verdict) return;
      if (verdict !== 'unknown' && !this.#deps.isFrozen()) this.#take(verdict.status, verdict.output);
      await this.#deps.clock.sleep(intervalMs, signal);
    }
  }

  async #probeForever(
    { command, repeater }: ProbeCommand,
    rules: DockerHealthRules,
    signal: AbortSignal,
  ): Promise<void> {
    const { clock, slots, isFrozen } = this.#deps;
    const originMs = clock.monotonicMs() - Math.max(0, clock.nowMs() - this.#startedMs);
    const ageMs = (): number => clock.monotonicMs() - originMs;
    const isAway = (): boolean => isFrozen() || !this.#container.isRunning;
    let health = initialDockerHealth(rules, this.status === 'none' ? 'starting' : this.status, ageMs());
    for (let plannedMs = 0; !signal.aborted; ) {
      while (isAway()) await clock.sleep(unavailablePollMs, signal);
      const beganMs = Math.max(plannedMs, ageMs());
      // An early probe that hangs must not delay the regular one.
      const leftMs = beganMs < health.dueMs ? Math.ceil(health.dueMs - beganMs) : Infinity;
      const timeoutMs = Math.min(rules.timeoutMs, leftMs);
      const isSteady = health.passed === 'regular' && health.failures === 0;
      // A stalled daemon makes the repeater time out, so its one failure must never decide.
      const repeats = isSteady && rules.retries > 1 && rules.intervalMs < repeaterLifetimeMs;
      const probe = { command, repeater: repeats ? repeater : undefined };
      const result = await slots().run(signal, () => this.#probe(probe, timeoutMs, signal));
      if (!result) await clock.sleep(unavailablePollMs, signal);
      if (!result || signal.aborted || isAway()) continue;
      const { passes, output } = result;
      health = nextDockerHealth(health, { passes, beganMs, endedMs: ageMs() }, rules);
      const late = `Health check exceeded timeout (${formatDuration(rules.timeoutMs * 1e6)})`;
      this.#take(health.status, output ?? (timeoutMs < rules.timeoutMs ? this.output : late));
      plannedMs = nextProbeMs(health, ageMs());
      await clock.sleep(Math.max(0, plannedMs - ageMs()), signal);
    }
  }

  /**
   * Runs the command once. There is no output after a timeout, which excludes the time that the daemon takes to start it.
   * There is no result while the daemon is down, since the container may serve without it, nor if the repeater fails.
   */
  async #probe(
    { command, repeater }: ProbeCommand,
    timeoutMs: number,
    signal: AbortSignal,
  ): Promise<{ readonly passes: boolean; readonly output: string | undefined } | undefined> {
    const late = new AbortController();
    try {
      const run = (await repeater?.next()) ?? (await this.#startOnce(command));
      const timer = this.#deps.clock.after(timeoutMs, () => late.abort());
      const result = await run(AbortSignal.any([signal, late.signal])).finally(() => timer.cancel());
      if (!result) return undefined;
      const { exitCode, output } = result;
      return { passes: exitCode === 0, output: output || `Health check exited with code ${exitCode}` };
    } catch (error) {
      const isDaemonUp = await this.#container.daemonVerdict().then(
        () => true,
        () => false,
      );
      if (!isDaemonUp) return undefined;
      return { passes: false, output: late.signal.aborted ? undefined : AppError.from(error).message };
    }
  }

  async #startOnce(command: readonly string[]): Promise<CheckRun> {
    const session = await this.#exec(command);
    return (signal) => scriptResult(session, signal);
  }

  async #startRepeater(command: readonly string[]): Promise<ExecSession | undefined> {
    const path = await this.#container.checkRepeater();
    return path === undefined ? undefined : await this.#exec([path, ...command]);
  }

  async #exec(command: readonly string[]): Promise<ExecSession> {
    return await this.#container.exec({ command, interpolates: this.settings.command.length > 0 });
  }

  #take(status: ContainerMonitor['status'], rawOutput: string): void {
    const output = this.#container.redact(rawOutput);
    const isNews = status !== this.status || status !== 'healthy';
    this.resultMs = this.#deps.clock.nowMs();
    if (status !== this.status) this.sinceMs = this.resultMs;
    if (status === 'healthy' && this.#seesStart) this.isInTime ??= this.status === 'starting';
    this.status = status;
    this.output = output;
    if (isNews) this.#deps.onChange();
  }
}
