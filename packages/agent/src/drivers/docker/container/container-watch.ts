// SPDX-License-Identifier: MPL-2.0
// Reports when containers exit, using one event stream for all of them. Each container is also inspected whenever the
// stream reconnects, and at long intervals, so no exit is missed.

import { decode } from '@serai/api';
import { AppError, backoffMs, type Clock, type Logger } from '#base';
import type { EngineClient } from '../engine/engine-client.ts';
import { hasErrorCode } from '../engine/engine-error.ts';
import { jsonLines } from '../engine/frames.ts';
import { ContainerEvent, ContainerInspect } from '../engine/objects.ts';

/** Interval in milliseconds at which containers are polled while there is no event stream. */
const pollIntervalMs = 500;
/** Interval in milliseconds at which containers are inspected despite the stream, since an overloaded daemon can lose an exit. */
const recheckIntervalMs = 60_000;
/** Interval in milliseconds of a timer whose only purpose is to keep the process alive. */
const holdMs = 3_600_000;
/** Delay in milliseconds before a killed container is inspected again, since OOM kills are often reported late. */
const lateReasonMs = 500;
/** 128 + SIGKILL */
const killedExitCode = 137;
/** Between two attempts to reach a daemon that went away, in milliseconds. */
const reconnectMs = 500;
/** Longest delay in milliseconds before a failed inspection is repeated. */
const longestRetryMs = 30_000;

/** How a container exited. */
export interface ContainerExit {
  readonly exitCode: number;
  readonly oomKilled: boolean;
  /** Why the exit status is unknown. */
  readonly error?: string;
}

interface Watched {
  readonly ended: PromiseWithResolvers<ContainerExit>;
  /** Whether an OOM event was received. */
  outOfMemory: boolean;
  /** Whether the driver killed it, or has already waited for a late OOM event. */
  reasonKnown: boolean;
  /** Set while a failed inspection is waiting to be repeated. */
  retry?: { cancel(): void } | undefined;
  /** Number of consecutive inspections that the daemon has failed with an internal error. */
  failures: number;
}

/** Reports when Docker containers exit. */
export class ContainerWatcher {
  readonly #engine: EngineClient;
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #watched = new Map<string, Watched>();
  /** Aborts the event stream. */
  #stream = new AbortController();
  #running: Promise<void> | undefined;
  #connected = Promise.withResolvers<void>();
  #waiters = 0;
  #alive: { cancel(): void } | undefined;

  constructor(deps: { readonly engine: EngineClient; readonly clock: Clock; readonly log: Logger }) {
    this.#engine = deps.engine;
    this.#clock = deps.clock;
    this.#log = deps.log;
  }

  /** Resolves once the event stream is connected, so that the exit of a container started afterwards is not missed. */
  async ready(): Promise<void> {
    this.#running ??= this.#run();
    await this.#connected.promise;
  }

  /** Watches a container, and resolves when it exits. Never rejects. */
  add(containerId: string): Promise<ContainerExit> {
    const known = this.#watched.get(containerId);
    if (known) return known.ended.promise;
    const watched = {
      ended: Promise.withResolvers<ContainerExit>(),
      outOfMemory: false,
      reasonKnown: false,
      failures: 0,
    };
    this.#watched.set(containerId, watched);
    this.#running ??= this.#run();
    return watched.ended.promise;
  }

  /** Inspects a watched container now, and reports its exit if it has stopped. */
  async inspect(containerId: string): Promise<void> {
    const watched = this.#watched.get(containerId);
    if (!watched) return;
    try {
      const path = `/containers/${containerId}/json`;
      const { State } = await this.#engine.read(ContainerInspect, 'GET', path, {
        what: 'inspecting the container',
      });
      watched.failures = 0;
      if (State.Running || State.Status === 'created') return;
      const oomKilled = State.OOMKilled || (watched.outOfMemory && State.ExitCode !== 0);
      if (State.ExitCode === killedExitCode && !oomKilled && !watched.reasonKnown) {
        watched.reasonKnown = true;
        await this.#clock.sleep(lateReasonMs);
        return await this.inspect(containerId);
      }
      this.#end(containerId, { exitCode: State.ExitCode, oomKilled });
    } catch (error) {
      // Podman responds with 500 while it removes the container, and no further event follows.
      if (error instanceof AppError && error.context?.['status'] === 500)
        return this.#inspectLater(containerId, watched);
      // It is inspected again when the daemon is back.
      if (!hasErrorCode(error, 'not-found')) return;
      this.#end(containerId, {
        exitCode: -1,
        oomKilled: false,
        error: 'its container was removed by another process',
      });
    }
  }

  /** Records that the driver sends SIGKILL, so that the exit is not mistaken for an OOM kill. */
  noteKill(containerId: string): void {
    const watched = this.#watched.get(containerId);
    if (watched) watched.reasonKnown = true;
  }

  remove(containerId: string): void {
    this.#watched.delete(containerId);
    if (this.#watched.size === 0) this.#stream.abort();
  }

  /** Keeps the event loop alive until `work` settles. */
  async hold<T>(work: Promise<T>): Promise<T> {
    if (this.#waiters++ === 0) this.#alive = this.#clock.every(holdMs, () => {});
    try {
      return await work;
    } finally {
      if (--this.#waiters === 0) this.#alive?.cancel();
    }
  }

  /** Repeats a failed inspection with backoff. It never gives up, since the task would then look running forever. */
  #inspectLater(containerId: string, watched: Watched): void {
    if (watched.retry) return;
    const delayMs = backoffMs({ minMs: reconnectMs, maxMs: longestRetryMs }, watched.failures++);
    const again = (): void => {
      watched.retry = undefined;
      void this.inspect(containerId);
    };
    watched.retry = this.#clock.after(delayMs, again, { unref: true });
  }

  #end(containerId: string, end: ContainerExit): void {
    this.#watched.get(containerId)?.ended.resolve(end);
    this.#watched.delete(containerId);
  }

  /** Reconnects the event stream while any container is watched. */
  async #run(): Promise<void> {
    do {
      try {
        await this.#follow();
      } catch (error) {
        this.#log.debug('Docker event stream closed', { reason: AppError.from(error).message });
        // Only a start waits for the connection, and a recovery does not.
        this.#connected.promise.catch(() => {});
        this.#connected.reject(error);
      }
      this.#connected = Promise.withResolvers<void>();
      if (this.#watched.size > 0) await this.#pause();
    } while (this.#watched.size > 0);
    this.#running = undefined;
  }

  async #follow(): Promise<void> {
    this.#stream = new AbortController();
    const { isPodman } = await this.#engine.info();
    // Podman sends no response until the first event, and its filter calls the event `died` instead of `die`.
    let looks = isPodman
      ? this.#clock.every(pollIntervalMs, () => this.#inspectAll(), { unref: true })
      : undefined;
    if (isPodman) this.#connected.resolve();
    try {
      const stream = await this.#engine.open('GET', '/events', {
        what: 'subscribing to Docker events',
        query: { filters: JSON.stringify({ type: ['container'], event: ['die', 'died', 'oom'] }) },
        signal: this.#stream.signal,
        isBackground: true,
      });
      looks?.cancel();
      looks = this.#clock.every(recheckIntervalMs, () => this.#inspectAll(), { unref: true });
      this.#connected.resolve();
      this.#inspectAll();
      for await (const event of jsonLines(stream)) this.#take(decode(ContainerEvent, event));
    } finally {
      looks?.cancel();
    }
  }

  #take({ Action, Actor }: ContainerEvent): void {
    const id = Actor?.ID ?? '';
    const watched = this.#watched.get(id);
    if (!watched) return;
    if (Action === 'oom') watched.outOfMemory = true;
    else void this.inspect(id);
  }

  #inspectAll(): void {
    for (const id of [...this.#watched.keys()]) void this.inspect(id);
  }

  async #pause(): Promise<void> {
    const paused = Promise.withResolvers<void>();
    this.#clock.after(reconnectMs, paused.resolve, { unref: true });
    await paused.promise;
  }
}
