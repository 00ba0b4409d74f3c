// SPDX-License-Identifier: MPL-2.0
// Looks up the addresses that drivers assign to an allocation's tasks. A container can get a new one on each
// start.

import type { Clock, Logger, TaskSet } from '#base';
import type { DriverNetwork } from '#drivers';

/** Delay in milliseconds before a failed lookup is retried. */
const retryDelayMs = 2_000;

/**
 * The callbacks and services used to look up the network addresses that task drivers assign to an allocation's tasks.
 */
export interface DriverNetworksDependencies {
  /** Returns a running task's network, or a string that says why it has none. */
  readonly ask: (task: string) => Promise<DriverNetwork | string>;
  /** Returns why a task can never have a driver network, if so. */
  readonly never: (task: string) => string | undefined;
  readonly clock: Clock;
  readonly log: Logger;
  readonly work: TaskSet;
  /** Called when a lookup has finished. */
  readonly onFound: () => void;
}

interface Found {
  readonly startedMs: number;
  network: DriverNetwork | string | undefined;
}

/**
 * Looks up and caches the network address that the task driver assigned to each of an allocation's tasks, such as a
 * container's IP.
 */
export class DriverNetworks {
  readonly #deps: DriverNetworksDependencies;
  readonly #found = new Map<string, Found>();

  constructor(deps: DriverNetworksDependencies) {
    this.#deps = deps;
  }

  /** Returns a task's network or the reason that it has none. Undefined until the lookup has finished. */
  of(task: string): DriverNetwork | string | undefined {
    return this.#deps.never(task) ?? this.#found.get(task)?.network;
  }

  /** Starts a lookup, once for each start of the task. */
  look(task: string, startedMs: number | undefined): void {
    if (startedMs === undefined || this.#found.get(task)?.startedMs === startedMs) return;
    if (this.#deps.never(task) !== undefined) return;
    const found: Found = { startedMs, network: undefined };
    this.#found.set(task, found);
    this.#deps.work.run(`network of ${task}`, (signal) => this.#ask(task, found, signal));
  }

  async #ask(task: string, found: Found, signal: AbortSignal): Promise<void> {
    const { ask, clock, log, onFound } = this.#deps;
    while (this.#found.get(task) === found) {
      try {
        found.network = await ask(task);
        onFound();
        return;
      } catch (error) {
        log.debug('failed to look up the address of a task', { task, error });
      }
      await clock.sleep(retryDelayMs, signal);
    }
  }
}
