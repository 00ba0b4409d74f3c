// SPDX-License-Identifier: MPL-2.0
// Manages one task's container from start to removal.

import type { TaskResourceUsage } from '@serai/api';
import { AppError, type Clock, type Logger, unlessAborted } from '#base';
import type { ExitResult, TaskStart } from '../../contract.ts';
import type { EngineClient } from '../engine/engine-client.ts';
import { hasErrorCode } from '../engine/engine-error.ts';
import { ContainerInspect, ContainerStats } from '../engine/objects.ts';
import type { UsedImage } from '../image/image-store.ts';
import { LogCollector } from '../logs/log-collector.ts';
import { clearTornLog } from '../logs/torn-log.ts';
import type { ContainerWatcher } from './container-watch.ts';
import type { Containers } from './containers.ts';
import type { ContainerAddressing } from './driver-network.ts';
import { type CpuSample, containerUsageOf, noSample } from './usage.ts';

const defaultStopSignal = 'SIGTERM';
const signalRetryMs = 1000;

const isUnreachable = (error: unknown): boolean =>
  AppError.from(error).context?.['daemonUnreachable'] === true;

/** Identifies the Docker container of a started or recovered task, with its image, addressing and log settings. */
export interface DockerTaskOptions {
  readonly containerId: string;
  readonly tty: boolean;
  readonly image: UsedImage;
  readonly reach?: ContainerAddressing | undefined;
  readonly task: Pick<TaskStart, 'id' | 'taskName' | 'paths' | 'logs'>;
  readonly collectsLogs: boolean;
  /** Whether the container stays when the task has ended, and may have run before. */
  readonly isKept?: boolean;
  /** As in `LogSource`. */
  readonly outputSince?: string | undefined;
}

/** The Docker API client, exit watcher and other services with which the docker driver manages one task's container. */
export interface DockerTaskDependencies {
  readonly engine: EngineClient;
  readonly clock: Clock;
  readonly log: Logger;
  readonly watch: ContainerWatcher;
  readonly containers: Containers;
  readonly coreMhz: number;
}

/** A task's Docker container, with its exit status and log collection. */
export class DockerTask {
  readonly #options: DockerTaskOptions;
  readonly #deps: DockerTaskDependencies;
  readonly #logs: LogCollector | undefined;
  readonly #gone = Promise.withResolvers<ExitResult>();
  /** Undefined until the first sample of a recovered container. */
  #lastCpu: CpuSample | undefined;
  #hasEnded = false;

  constructor(options: DockerTaskOptions, deps: DockerTaskDependencies) {
    this.#options = options;
    this.#deps = deps;
    this.#logs = options.collectsLogs ? new LogCollector(options, deps) : undefined;
  }

  get containerId(): string {
    return this.#options.containerId;
  }
  get tty(): boolean {
    return this.#options.tty;
  }
  get image(): UsedImage {
    return this.#options.image;
  }
  get reach(): ContainerAddressing | undefined {
    return this.#options.reach;
  }
  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  /** Starts the container, and removes it if that fails, unless it is kept. */
  async start(): Promise<void> {
    const { containerId, isKept } = this.#options;
    const { engine, containers, watch, clock } = this.#deps;
    this.#lastCpu = { ...noSample, atMs: clock.monotonicMs() };
    try {
      if (isKept && this.#logs) await clearTornLog(await containers.inspect(containerId));
      // Until a kept container has started, the daemon reports its previous exit.
      if (!isKept) this.#follow();
      // The daemon buffers output until the log files are open.
      await Promise.all([
        engine.call('POST', `/containers/${containerId}/start`, { what: 'starting the container' }),
        this.#logs?.prepare(),
      ]);
      this.#logs?.start();
      if (!isKept) return;
      this.#follow();
      void watch.inspect(containerId);
    } catch (error) {
      watch.remove(containerId);
      await this.#logs?.abandon();
      await (isKept ? this.#signalIfRunning('SIGKILL') : containers.remove(containerId));
      throw error;
    }
  }

  /** Reattaches to a container from before an agent restart. */
  async attach(): Promise<void> {
    await this.#logs?.resume();
    this.#follow();
    await this.#deps.watch.inspect(this.containerId);
  }

  /** Resolves when it has ended and its output is in the log files, or known to be lost. Rejects only when aborted. */
  async wait(signal?: AbortSignal): Promise<ExitResult> {
    signal?.throwIfAborted();
    return await this.#deps.watch.hold(unlessAborted(this.#gone.promise, signal));
  }

  /** Sends the stop signal, then SIGKILL after the timeout. While the daemon is unreachable, it keeps trying. */
  async stop({ signal, timeoutMs }: { readonly signal: string; readonly timeoutMs: number }): Promise<void> {
    await this.#deliver(signal);
    if (await this.#endsWithin(timeoutMs)) return;
    await this.#deliver('SIGKILL');
    await this.wait();
  }

  /** Signals the container. @throws AppError `not-found` if it has exited */
  async signal(signal: string): Promise<void> {
    const gone = 'the task is not running';
    if (this.#hasEnded) throw new AppError('not-found', gone);
    if (signal === 'SIGKILL') this.#deps.watch.noteKill(this.containerId);
    try {
      await this.#deps.engine.call('POST', `/containers/${this.containerId}/kill`, {
        what: `sending ${signal} to the container`,
        query: { signal },
      });
    } catch (error) {
      if (hasErrorCode(error, 'not-found', 'conflict'))
        throw new AppError('not-found', gone, { cause: error });
      throw error;
    }
  }

  async stats(): Promise<TaskResourceUsage> {
    const { engine, clock, coreMhz } = this.#deps;
    const stats = this.#hasEnded
      ? {}
      : await engine.read(ContainerStats, 'GET', `/containers/${this.containerId}/stats`, {
          what: 'measuring the container',
          query: { stream: false, 'one-shot': true },
        });
    const now = { atMs: clock.monotonicMs(), nowNs: clock.nowNs() };
    const { usage, sample } = containerUsageOf(stats, { ...now, last: this.#lastCpu, coreMhz });
    this.#lastCpu = sample;
    return usage;
  }

  async destroy(options: { readonly keepContainer: boolean }): Promise<void> {
    const keepContainer = options.keepContainer || this.#options.isKept;
    if (keepContainer && !this.#hasEnded) {
      await this.#signalIfRunning('SIGKILL');
      await this.wait();
    }
    if (!keepContainer) await this.#deps.containers.remove(this.containerId);
    await this.release();
  }

  /** Stops watching the container and copying its output. Resolves when nothing more is written to its log files. */
  async release(): Promise<void> {
    this.#deps.watch.remove(this.containerId);
    await this.#logs?.abandon();
  }

  /** Sends a signal, or the image's stop signal if it is empty, as soon as the daemon is reachable. */
  async #deliver(signal: string): Promise<void> {
    while (!this.#hasEnded) {
      try {
        return await this.#signalIfRunning(signal === '' ? await this.#stopSignal() : signal);
      } catch (error) {
        if (!isUnreachable(error)) throw error;
        await this.#endsWithin(signalRetryMs);
      }
    }
  }

  async #signalIfRunning(signal: string): Promise<void> {
    await this.signal(signal).catch((error: unknown) => {
      if (!hasErrorCode(error, 'not-found')) throw error;
    });
  }

  async #endsWithin(timeoutMs: number): Promise<boolean> {
    const late = new AbortController();
    // The wait keeps the process alive, until the driver is closed.
    const timer = this.#deps.clock.after(timeoutMs, () => late.abort(), { unref: true });
    try {
      await this.wait(late.signal);
      return true;
    } catch {
      return false;
    } finally {
      timer.cancel();
    }
  }

  #follow(): void {
    void this.#deps.watch.add(this.containerId).then(async ({ exitCode, oomKilled, error }) => {
      this.#hasEnded = true;
      const logError = await this.#logs?.finish();
      // The daemon does not distinguish a signal from an exit with the same code.
      this.#gone.resolve({
        exitCode,
        signal: 0,
        oomKilled,
        ...(error === undefined ? {} : { error }),
        ...(logError === undefined ? {} : { logError }),
      });
    });
  }

  async #stopSignal(): Promise<string> {
    const path = `/containers/${this.containerId}/json`;
    const found = await this.#deps.engine
      .read(ContainerInspect, 'GET', path, { what: 'inspecting the container' })
      .catch((error: unknown) => {
        if (isUnreachable(error)) throw error;
        return undefined;
      });
    return found?.Config.StopSignal || defaultStopSignal;
  }
}
