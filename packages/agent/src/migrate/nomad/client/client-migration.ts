// SPDX-License-Identifier: MPL-2.0
// Migrates a Nomad client's running tasks by converting its state to Serai's in the same data directory.

import { existsSync } from 'node:fs';
import { rename } from 'node:fs/promises';
import { join } from 'node:path';
import { make, TaskState } from '@serai/api';
import { AppError, nullLogger, systemRandom } from '#base';
import { AllocStore, emptySetup, type TaskRecord } from '#client';
import type { DriverRegistry } from '#drivers';
import { adoptedContainer, emptyTaskSetup, type TaskSetup } from '#drivers';
import {
  type AdoptedTask,
  findExecutorChild,
  findNomadHelper,
  killNomadProcess,
  lookUpIdentity,
} from '#supervisor';
import { executorDrivers, migrationBlocker, taskDefinition } from './blockers.ts';
import { type NomadAlloc, type NomadTask, readNomadState } from './nomad-state.ts';

/** The directories of the Nomad client that is being migrated to Serai. */
export interface ClientDirectories {
  /** The agent's data directory. */
  readonly dataDir: string;
  readonly stateDir: string;
}

/** A task found in a Nomad client's state, with the reason why it can't be migrated, if any. */
export interface MigratingTask {
  readonly allocId: string;
  readonly job: string;
  readonly task: string;
  readonly driver: string;
  readonly pid: number;
  /** Why it cannot keep running under Serai; undefined if it can. */
  readonly problem: string | undefined;
  readonly found: NomadTask;
  readonly alloc: NomadAlloc;
}

/** File name of a Nomad client's database in its state directory. `.nomad` is appended after the migration. */
export const nomadDatabaseName = 'state.db';

/** The migration of a stopped Nomad client's running tasks to Serai, without restarting them. */
export class NomadClientMigration {
  readonly running: readonly MigratingTask[];
  readonly #directories: ClientDirectories;
  readonly #allocs: readonly NomadAlloc[];

  private constructor(
    directories: ClientDirectories,
    allocs: readonly NomadAlloc[],
    running: readonly MigratingTask[],
  ) {
    this.#directories = directories;
    this.#allocs = allocs;
    this.running = running;
  }

  /** Reads Nomad's state and changes nothing. @throws AppError if there is none, or Nomad is still running */
  static async inspect(
    directories: ClientDirectories,
    drivers: DriverRegistry,
  ): Promise<NomadClientMigration> {
    const path = join(directories.stateDir, nomadDatabaseName);
    if (!existsSync(path))
      throw new AppError('not-found', `no Nomad client has run here: there is no ${path}`);
    const allocs = await readNomadState(path);
    const problems = new Map<string, string | undefined>();
    const driverProblem = async (driver: string): Promise<string | undefined> => {
      if (!drivers.names.includes(driver)) return `there is no driver "${driver}"`;
      const { health, description } = await drivers.get(driver).fingerprint(AbortSignal.timeout(10_000));
      return health === 'healthy' ? undefined : `driver "${driver}" is not usable here: ${description}`;
    };
    const running: MigratingTask[] = [];
    for (const alloc of allocs)
      for (const found of alloc.tasks) {
        if (!found.driver) continue;
        const driver = taskDefinition(alloc, found.name).task?.Driver ?? '';
        if (!problems.has(driver)) problems.set(driver, await driverProblem(driver));
        running.push({
          allocId: alloc.alloc.ID,
          job: alloc.alloc.JobID,
          task: found.name,
          driver,
          pid: found.driver.Pid,
          problem: problems.get(driver) ?? migrationBlocker(alloc, found, hasExecutor(found)),
          found,
          alloc,
        });
      }
    return new NomadClientMigration(directories, allocs, running);
  }

  /** The processes that the adopter must supervise before `commit`. */
  get processes(): readonly AdoptedTask[] {
    return this.running.flatMap((task) => this.#adopted(task) ?? []);
  }

  /** The files that the adopter writes once it supervises each process. */
  get notes(): readonly string[] {
    return this.processes.map(({ stateDir }) => join(stateDir, 'pid'));
  }

  /**
   * Kills the tasks that cannot be migrated, and saves the others in Serai's client state. Nomad's mounts stay, because
   * they contain the tasks' secrets; they are removed with the allocation directory.
   */
  async commit(nowMs: number): Promise<void> {
    const { stateDir } = this.#directories;
    const store = new AllocStore({ stateDir }, { log: nullLogger });
    await store.load();
    for (const task of this.running) if (task.problem !== undefined) endProcess(task.found);
    for (const found of this.#allocs) {
      const { alloc, deploymentStatus } = found;
      const tasks: Record<string, TaskRecord> = {};
      for (const task of found.tasks) tasks[task.name] = await this.#recordOf(found, task, nowMs);
      await store.save({ alloc, tasks, deploymentStatus, setup: emptySetup });
    }
    await store.settled();
    const database = join(stateDir, nomadDatabaseName);
    await rename(database, `${database}.nomad`);
  }

  async #recordOf(of: NomadAlloc, task: NomadTask, nowMs: number): Promise<TaskRecord> {
    const restarts = { count: 0, startedMs: undefined };
    const running = this.running.find(({ found }) => found === task);
    if (!running) return { state: task.state, driverTask: null, restarts };
    if (running.problem !== undefined)
      return { state: make(TaskState, { ...task.state, State: 'pending' }), driverTask: null, restarts };
    const { driver, allocId } = running;
    const process = this.#adopted(running);
    const handle = process
      ? { version: 1, stateDir: process.stateDir, pid: process.pid, startTicks: process.startTicks }
      : containerOf(of, task, nowMs);
    // The agent collects container logs itself.
    if (!process) {
      killNomadProcess(findNomadHelper(task.loggerPid));
      killNomadProcess(findNomadHelper(task.driver?.ReattachConfig?.Pid ?? 0));
    }
    const id = `${allocId}/${task.name}/${systemRandom.uuid().slice(0, 8)}`;
    return { state: task.state, driverTask: { id, driver, handle, setup: await setupOf(task) }, restarts };
  }

  #adopted({ found, problem, driver, allocId }: MigratingTask): AdoptedTask | undefined {
    const executor = findNomadHelper(found.driver?.ReattachConfig?.Pid ?? 0);
    if (problem !== undefined || !found.driver || !executor || !executorDrivers.has(driver)) return undefined;
    return {
      stateDir: join(this.#directories.stateDir, 'tasks', allocId, found.name),
      pid: found.driver.Pid,
      // 0 if it has exited; its executor still has the exit status.
      startTicks: findExecutorChild(executor, found.driver.Pid)?.startTicks ?? 0,
      executor: { ...executor, socket: found.driver.ReattachConfig?.Addr ?? '' },
      logger: findNomadHelper(found.loggerPid),
    };
  }
}

const hasExecutor = ({ driver }: NomadTask): boolean =>
  findNomadHelper(driver?.ReattachConfig?.Pid ?? 0) !== undefined;

function containerOf(of: NomadAlloc, { driver, name }: NomadTask, atMs: number): unknown {
  const logs = taskDefinition(of, name).task?.LogConfig;
  if (!logs) throw new AppError('invalid', `task "${name}" has no log configuration`);
  return adoptedContainer(driver?.ContainerID ?? '', { taskName: name, logs, atMs });
}

async function setupOf({ env, user }: NomadTask): Promise<TaskSetup> {
  const identity = user === '' ? null : await lookUpIdentity(user).catch(() => null);
  return { ...emptyTaskSetup, env, user: identity };
}

/** Kills the executor first, so that it cannot report the task's exit. */
function endProcess({ driver }: NomadTask): void {
  const executor = findNomadHelper(driver?.ReattachConfig?.Pid ?? 0);
  const process = executor && findExecutorChild(executor, driver?.Pid ?? 0);
  killNomadProcess(executor);
  killNomadProcess(process);
}
