// SPDX-License-Identifier: MPL-2.0
// Rolls back a client migration, so that Nomad's client finds its state and its processes as it left them.

import { existsSync } from 'node:fs';
import { rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { AppError, type Clock, nullLogger, systemRandom } from '#base';
import {
  AllocDir,
  type AllocRecord,
  AllocStore,
  clientDefaults,
  type DriverTaskRecord,
  stopParameters,
} from '#client';
import { DirectoryLock, nodeDisk } from '#engine';
import { processOf } from '#supervisor';
import type { AgentOptions } from '../options.ts';
import { endLeftTasks, taskParts } from '../task-drivers.ts';
import { databaseName, type TakeoverPlace } from './nomad-client.ts';
import { type NomadAlloc, readNomadState } from './nomad-state.ts';
import { definitionOf } from './obstacle.ts';

/** A task that runs under a Serai agent, as seen by a migration rollback. */
export interface HeldTask {
  readonly allocId: string;
  readonly job: string;
  readonly task: string;
  readonly driver: string;
  readonly pid: number;
  /** false: it was started since, and Nomad knows nothing of it */
  readonly isNomads: boolean;
  readonly record: DriverTaskRecord;
  /** how it wants to end */
  readonly stop: { readonly signal: string; readonly timeoutMs: number };
}

interface Held {
  readonly lock: DirectoryLock;
  readonly clock: Clock;
}

/** The rollback of a client migration. It locks the data directory against Serai agents until it is disposed. */
export class NomadReturn implements Disposable {
  readonly running: readonly HeldTask[];
  readonly #place: TakeoverPlace;
  readonly #lock: DirectoryLock;
  readonly #clock: Clock;

  private constructor(place: TakeoverPlace, running: readonly HeldTask[], of: Held) {
    this.running = running;
    this.#place = place;
    this.#lock = of.lock;
    this.#clock = of.clock;
  }

  /** Changes nothing. @throws AppError when nothing was taken over, or an agent runs */
  static async look(place: TakeoverPlace, clock: Clock): Promise<NomadReturn> {
    const { dataDir, stateDir } = place;
    const notes = join(stateDir, databaseName);
    // both are there when a takeover or a return was interrupted
    const path = existsSync(notes) && existsSync(join(stateDir, 'allocs')) ? notes : `${notes}.nomad`;
    if (!existsSync(path))
      throw new AppError('not-found', `nothing was taken over from Nomad here: there is no ${path}`);
    const allocs = await readNomadState(path);
    const lock = await DirectoryLock.acquire(nodeDisk, dataDir);
    const { records } = await new AllocStore({ stateDir }, { log: nullLogger }).load();
    return new NomadReturn(place, heldTasks(records, allocs), { lock, clock });
  }

  [Symbol.dispose](): void {
    this.#lock.release();
  }

  /** Ends what Nomad does not know. Nobody may hold its tasks any more; may be done again after an interruption. */
  async commit(options: Pick<AgentOptions, 'drivers' | 'artifacts' | 'client'>): Promise<void> {
    const { dataDir, stateDir } = this.#place;
    const notes = join(stateDir, databaseName);
    if (!existsSync(notes)) await rename(`${notes}.nomad`, notes);
    for (const task of this.running)
      if (task.isNomads)
        await rm(join(stateDir, 'tasks', task.allocId, task.task), { recursive: true, force: true });
      else await this.#end(task, options);
    await endLeftTasks({ dataDir, clock: this.#clock, log: nullLogger });
    await rm(join(stateDir, 'allocs'), { recursive: true, force: true });
  }

  async #end(
    { allocId, task, record, stop }: HeldTask,
    options: Parameters<typeof taskParts>[0],
  ): Promise<void> {
    const { dataDir, stateDir } = this.#place;
    const place = { dataDir, clock: this.#clock, log: nullLogger, random: systemRandom };
    const driver = taskParts(options, place).drivers.get(record.driver);
    const allocRoot = options.client?.allocDir ?? join(dataDir, 'alloc');
    const paths = new AllocDir({ allocRoot, stateRoot: join(stateDir, 'tasks'), allocId }).taskPaths(task);
    try {
      if (await driver.recover({ id: record.id, paths }, record.handle)) await driver.stop(record.id, stop);
    } catch (error) {
      if (AppError.from(error).code !== 'not-found') throw error;
    }
    await driver.destroy(record.id);
  }
}

/** What runs, as an agent of ours has noted it, and whether Nomad has noted the same process. */
function heldTasks(records: readonly AllocRecord[], allocs: readonly NomadAlloc[]): readonly HeldTask[] {
  const known = new Map(
    allocs.flatMap(({ alloc, tasks }) => tasks.map((task) => [`${alloc.ID}/${task.name}`, task.driver])),
  );
  return records.flatMap(({ alloc, tasks }) =>
    Object.entries(tasks).flatMap(([task, { driverTask: record }]) => {
      if (record === null) return [];
      const { pid, containerId } = placeOf(record);
      if (containerId === '' && !processOf(pid)) return [];
      const nomads = known.get(`${alloc.ID}/${task}`);
      const isNomads = containerId === '' ? nomads?.Pid === pid : nomads?.ContainerID === containerId;
      const stop = stopParameters(definitionOf({ alloc }, task).task, clientDefaults.maxKillTimeoutMs);
      const { ID: allocId, JobID: job } = alloc;
      return [{ allocId, job, task, driver: record.driver, pid, isNomads, record, stop }];
    }),
  );
}

function placeOf({ handle }: DriverTaskRecord): { readonly pid: number; readonly containerId: string } {
  const { pid = 0, containerId = '' } = (handle ?? {}) as { pid?: number; containerId?: string };
  return { pid, containerId };
}
