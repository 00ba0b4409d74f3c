// SPDX-License-Identifier: MPL-2.0
// Removes this node's dangling containers, left when the agent was killed between starting one and recording it, or
// when the allocation ended while the agent was down.

import { AppError, type Clock, type Logger } from '#base';
import type { IsRecorded } from '../../contract.ts';
import type { DockerPluginConfig } from '../config/plugin-config.ts';
import type { EngineClient } from '../engine/engine-client.ts';
import { ContainerSummary } from '../engine/objects.ts';
import type { Containers } from './containers.ts';
import { isKept } from './kept-containers.ts';
import { allocIdLabel, nodeIdLabel, taskIdLabel } from './labels.ts';

/**
 * The Docker API client, node ID and task lookup with which the docker driver finds and removes containers that belong
 * to no task.
 */
export interface SweeperDependencies {
  readonly engine: EngineClient;
  readonly containers: Containers;
  readonly clock: Clock;
  readonly log: Logger;
  readonly nodeId: () => Promise<string>;
  /** Whether the driver has started, is starting or has recovered a task. */
  readonly isOurs: (taskId: string) => boolean;
}

/** What the client knows, including tasks that the driver has not recovered yet. */
interface ClientView {
  readonly isKnown: (allocId: string) => boolean;
  readonly isRecorded: IsRecorded;
}

/**
 * The client's tasks, the time and the settings that decide whether a Docker container belongs to no task and should be
 * removed.
 */
export interface SweepContext extends ClientView {
  readonly isOurs: (taskId: string) => boolean;
  readonly nowMs: number;
  /** Grace period in milliseconds for a container of a known allocation, which may still be starting. */
  readonly graceMs: number;
  /** Whether exited containers are kept for debugging. */
  readonly keepsEnded: boolean;
}

/** Whether a container belongs to this node but to no current task, and so should be removed. Pure. */
export function isDangling({ Labels, State, Created }: ContainerSummary, context: SweepContext): boolean {
  const allocId = Labels?.[allocIdLabel] ?? '';
  const taskId = Labels?.[taskIdLabel];
  if (context.keepsEnded && State === 'exited') return false;
  if (!context.isKnown(allocId)) return true;
  // A pause container has no task ID, and lives as long as its allocation.
  if (taskId === undefined || context.isOurs(taskId) || context.isRecorded(allocId, taskId)) return false;
  return context.nowMs - Created * 1000 > context.graceMs;
}

/** Periodically removes this node's dangling Docker containers. */
export class ContainerSweeper {
  readonly #gc: DockerPluginConfig['gc'];
  readonly #deps: SweeperDependencies;
  #timer: { cancel(): void } | undefined;

  constructor({ gc }: DockerPluginConfig, deps: SweeperDependencies) {
    this.#gc = gc;
    this.#deps = deps;
  }

  /** Sweeps now and then at the configured period. Returns the number of tasks that the first sweep removed. */
  async start(client: ClientView): Promise<number> {
    const { enabled, period } = this.#gc.dangling_containers;
    if (!enabled) return 0;
    this.#timer?.cancel();
    const again = (): void => void this.#sweep(client);
    if (period > 0) this.#timer = this.#deps.clock.every(period, again, { unref: true });
    return await this.#sweep(client);
  }

  async #sweep(client: ClientView): Promise<number> {
    const { engine, containers, clock, log, nodeId, isOurs } = this.#deps;
    const { dry_run: isDry, creation_grace: graceMs } = this.#gc.dangling_containers;
    let tasks = 0;
    try {
      const filters = JSON.stringify({ label: [`${nodeIdLabel}=${await nodeId()}`] });
      const all = await engine.list(ContainerSummary, '/containers/json', {
        what: 'listing the containers of this node',
        query: { all: true, filters },
      });
      const context = { ...client, isOurs, nowMs: clock.nowMs(), graceMs, keepsEnded: !this.#gc.container };
      for (const container of all.filter((each) => !isKept(each.Labels) && isDangling(each, context))) {
        const of = { container: container.Names?.[0] ?? container.Id, dry_run: isDry };
        log.warn('removing a dangling container', of);
        if (isDry) continue;
        await containers.remove(container.Id);
        if (container.Labels?.[taskIdLabel] !== undefined) tasks += 1;
      }
    } catch (error) {
      // The daemon is probably down. The next sweep retries.
      log.debug('failed to list the containers of this node', { reason: AppError.from(error).message });
    }
    return tasks;
  }
}
