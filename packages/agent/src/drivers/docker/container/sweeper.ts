// SPDX-License-Identifier: MPL-2.0
// Removes this node's dangling containers, left when the agent was killed between starting one and recording it, or
// when the allocation ended while the agent was down.

import { AppError, type Clock, type Logger } from '#base';
import type { IsRecorded } from '../../contract.ts';
import type { DockerPluginConfig } from '../config/plugin-config.ts';
import type { EngineClient } from '../engine/engine-client.ts';
import type { ContainerSummary } from '../engine/objects.ts';
import type { Containers } from './containers.ts';
import { allocIdLabel, nodeIdLabel, taskIdLabel } from './labels.ts';

export interface SweeperDependencies {
  readonly engine: EngineClient;
  readonly containers: Containers;
  readonly clock: Clock;
  readonly log: Logger;
  readonly nodeId: () => Promise<string>;
  /** of a task that runs, starts or was found again */
  readonly isOurs: (taskId: string) => boolean;
}

/** What the client knows, including tasks that the driver has not recovered yet. */
interface ClientView {
  readonly isKnown: (allocId: string) => boolean;
  readonly isRecorded: IsRecorded;
}

export interface SweepPlace extends ClientView {
  readonly isOurs: (taskId: string) => boolean;
  readonly nowMs: number;
  /** a container of a known allocation may just be in the making, in milliseconds */
  readonly graceMs: number;
  /** those that have ended are kept for people to look at */
  readonly keepsEnded: boolean;
}

/** Whether a container belongs to this node but to no current task, and so should be removed. Pure. */
export function isDangling({ Labels, State, Created }: ContainerSummary, place: SweepPlace): boolean {
  const allocId = Labels?.[allocIdLabel] ?? '';
  const taskId = Labels?.[taskIdLabel];
  if (place.keepsEnded && State === 'exited') return false;
  if (!place.isKnown(allocId)) return true;
  // what holds a network lasts as long as its allocation
  if (taskId === undefined || place.isOurs(taskId) || place.isRecorded(allocId, taskId)) return false;
  return place.nowMs - Created * 1000 > place.graceMs;
}

export class Sweeper {
  readonly #gc: DockerPluginConfig['gc'];
  readonly #deps: SweeperDependencies;
  #timer: { cancel(): void } | undefined;

  constructor({ gc }: DockerPluginConfig, deps: SweeperDependencies) {
    this.#gc = gc;
    this.#deps = deps;
  }

  /** Now, and again in the period that the operator has set. Returns how many tasks it ended now. */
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
      const all = await engine.call<readonly ContainerSummary[]>('GET', '/containers/json', {
        what: 'listing the containers of this node',
        query: { all: true, filters },
      });
      const place = { ...client, isOurs, nowMs: clock.nowMs(), graceMs, keepsEnded: !this.#gc.container };
      for (const container of all.filter((each) => isDangling(each, place))) {
        const of = { container: container.Names?.[0] ?? container.Id, dry_run: isDry };
        log.warn('removing a container that no task leads to', of);
        if (isDry) continue;
        await containers.remove(container.Id);
        if (container.Labels?.[taskIdLabel] !== undefined) tasks += 1;
      }
    } catch (error) {
      // no daemon, no containers: the next round comes
      log.debug('containers of this node could not be listed', { reason: AppError.from(error).message });
    }
    return tasks;
  }
}
