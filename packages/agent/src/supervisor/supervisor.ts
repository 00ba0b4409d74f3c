// SPDX-License-Identifier: MPL-2.0
// Starts supervisors and finds them again.

import { existsSync } from 'node:fs';
import { mkdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { AppError, type Clock, isResourceExhaustion, type Logger, retryOnResourceExhaustion } from '#base';
import { maxAnswerBytes, notStarted, parseAnswer } from './answer.ts';
import { locateHelper } from './helper-binary.ts';
import { Launcher } from './launcher.ts';
import { openSession, type Session } from './session.ts';
import { encodeSession, encodeSpec, type LaunchSpec, type SessionSpec } from './spec.ts';
import { type ProcessRecord, parseProcessRecord } from './state-files.ts';
import { SupervisedTask, type TaskDependencies } from './supervised-task.ts';
import { type CgroupRoots, Cgroups, detectCgroups, type RuntimeCgroup } from './system/cgroup.ts';
import { readBootId, readPageBytes } from './system/proc.ts';

/**
 * Timeout in milliseconds for starting a process, from fork to exec. After it, the start fails. A binary on a dead
 * network mount could otherwise hang forever.
 */
const startTimeoutMs = 30_000;
/** Default of `killGraceMs`; a supervisor itself gives processes 5 s to die of SIGKILL. */
const defaultKillGraceMs = 10_000;
/** How long it is tried to look at a task while the machine is short of files or memory. */
const patience = { attempts: 300, pauseMs: 200 };

export interface SupervisorOptions {
  /** the agent's own directory, for a helper that must be copied or compiled; must allow execution */
  readonly cacheDir: string;
  /** a helper to use instead of the one for this machine */
  readonly helperPath?: string;
  /** what starts the helpers, when it is not the one for this machine */
  readonly launcherPath?: string;
  /** directory of native sources and prebuilt helpers, when it is not beside this module (bundles) */
  readonly nativeDir?: string;
  /** `none`: never use cgroups; a path: make them there; undefined: where this machine has them */
  readonly cgroupRoot?: string;
  /** parent of tasks' cgroups, below the top of each hierarchy */
  readonly cgroupParent?: string;
  /** how long a killed task may take to be gone before its supervisor is killed, too */
  readonly killGraceMs?: number;
}

export interface SupervisorDependencies {
  readonly clock: Clock;
  readonly log: Logger;
}

interface Ready {
  readonly helper: string;
  readonly launcher: Launcher;
  readonly bootId: string;
  readonly task: TaskDependencies;
}

/** Holds nothing that must survive: everything about a task is in its state directory. */
export class Supervisor {
  readonly #options: SupervisorOptions;
  readonly #deps: SupervisorDependencies;
  #ready: Promise<Ready> | undefined;

  constructor(options: SupervisorOptions, deps: SupervisorDependencies) {
    this.#options = options;
    this.#deps = deps;
  }

  /** Finds the helper for this machine and starts what starts others. Optional: else the first launch does it. */
  async prepare(): Promise<void> {
    const { launcher } = await this.#prepared();
    await launcher.prepare();
  }

  /**
   * Starts a task. What an agent that was killed in between may have started from the same state directory is killed
   * first, so a task never runs twice.
   * @throws AppError that says why the program could not be started; then nothing is left of it.
   */
  async launch(spec: LaunchSpec): Promise<SupervisedTask> {
    const { bootId, task: deps } = await this.#prepared();
    await Promise.all([mkdir(spec.stateDir, { recursive: true, mode: 0o700 }), this.#killFormer(spec)]);
    const runtimeCgroup =
      spec.container && spec.cgroup !== undefined ? deps.cgroups.forRuntime(spec.cgroup) : undefined;
    const cgroupPath =
      runtimeCgroup?.path ?? (spec.cgroup === undefined ? undefined : await deps.cgroups.create(spec.cgroup));
    try {
      const answer = await this.#run(spec, encodeSpec(spec, { bootId, cgroupPath, runtimeCgroup }));
      const record: ProcessRecord = { ...parseAnswer(answer, spec), bootId };
      return await this.#watched(
        spec.stateDir,
        cgroupPath === undefined ? record : { ...record, cgroup: cgroupPath },
      );
    } catch (error) {
      if (cgroupPath !== undefined) {
        await deps.cgroups.kill(cgroupPath);
        await deps.cgroups.remove(cgroupPath);
      }
      throw error;
    }
  }

  /** The program that a container's runtime has to start, and the cgroup that it has to make for `LaunchSpec.cgroup`. */
  async forRuntime(cgroup: string): Promise<{ helper: string; cgroup: RuntimeCgroup | undefined }> {
    const { helper, task } = await this.#prepared();
    return { helper, cgroup: task.cgroups.forRuntime(cgroup) };
  }

  /** What a killed supervisor may have left of a cgroup of that name. */
  async removeCgroup(name: string): Promise<void> {
    const { task } = await this.#prepared();
    const cgroup = task.cgroups.forRuntime(name);
    if (cgroup) await task.cgroups.remove(cgroup.path);
  }

  /**
   * Starts a program that lives as long as the session: it ends with the agent, and with `kill`.
   * @throws AppError that says why the program could not be started; then nothing is left of it.
   */
  async open(spec: SessionSpec): Promise<Session> {
    const { helper, launcher } = await this.#prepared();
    return await openSession(
      { launcher, helper, spec, input: encodeSession(spec), timeoutMs: startTimeoutMs },
      this.#deps.clock,
    );
  }

  /**
   * Finds a task again that this or another agent started, running or ended.
   * @throws AppError `not-found` when the state directory does not tell of one.
   */
  async attach(stateDir: string): Promise<SupervisedTask> {
    const { clock } = this.#deps;
    // a machine that is short of files must not make a task that runs an unknown one
    const text = await retryOnResourceExhaustion({ clock, ...patience }, () =>
      readIfThere(join(stateDir, 'pid')),
    );
    const record = parseProcessRecord(text);
    if (!record) throw new AppError('not-found', 'nothing is known of the task: its state directory is gone');
    return await this.#watched(stateDir, record);
  }

  /** Removes what the task's supervisor wrote, after the task is gone; not what a later one wrote in its place. */
  async forget(task: SupervisedTask): Promise<void> {
    const { stateDir, record } = task.identity;
    task.release();
    const now = parseProcessRecord(await readFile(join(stateDir, 'pid'), 'utf8').catch(() => ''));
    if (now && (now.pid !== record.pid || now.startTicks !== record.startTicks)) return;
    for (const name of ['pid', 'pid.tmp', 'exit', 'exit.tmp', 'alive', 'ctl'])
      await rm(join(stateDir, name), { force: true });
  }

  async #prepared(): Promise<Ready> {
    this.#ready ??= this.#prepare();
    try {
      return await this.#ready;
    } catch (error) {
      // a compiler may be installed meanwhile
      this.#ready = undefined;
      throw error;
    }
  }

  async #prepare(): Promise<Ready> {
    const {
      helperPath,
      launcherPath,
      cgroupRoot,
      killGraceMs = defaultKillGraceMs,
      ...binary
    } = this.#options;
    const { clock } = this.#deps;
    const roots: CgroupRoots =
      cgroupRoot === 'none' ? { root: undefined } : await detectCgroups(this.#options.cgroupParent);
    const cgroups = new Cgroups(
      { ...roots, ...(cgroupRoot?.startsWith('/') ? { root: cgroupRoot } : {}) },
      { clock },
    );
    const path = launcherPath ?? (await locateHelper(binary));
    return {
      helper: helperPath ?? path,
      launcher: new Launcher({ path, directory: this.#options.cacheDir }, { clock }),
      bootId: readBootId(),
      task: { clock, cgroups, pageBytes: readPageBytes(), killGraceMs },
    };
  }

  async #watched(stateDir: string, record: ProcessRecord): Promise<SupervisedTask> {
    const { task: deps } = await this.#prepared();
    const task = new SupervisedTask({ stateDir, record }, deps);
    await retryOnResourceExhaustion({ clock: deps.clock, ...patience }, () => task.watch());
    return task;
  }

  async #killFormer(spec: LaunchSpec): Promise<void> {
    const former = await this.attach(spec.stateDir).catch((error: unknown) => {
      if (error instanceof AppError && error.code === 'not-found') return undefined;
      throw error;
    });
    if (!former) return;
    if (former.isRunning()) {
      this.#deps.log.warn('killing a former instance of the task', { task: spec.label, pid: former.pid });
      await former.kill();
    }
    former.release();
  }

  /** Runs a helper up to its answer. It goes on by itself after that: own session, no line to us, not waited for. */
  async #run(spec: LaunchSpec, input: Buffer): Promise<string> {
    const { helper, launcher } = await this.#prepared();
    const line = await launcher.start({ helper, spec });
    const answer = Promise.withResolvers<string>();
    let text = '';
    const timer = this.#deps.clock.after(startTimeoutMs, () =>
      answer.reject(notStarted(spec, startTimeoutMs)),
    );
    line.on('error', () => {}); // it ended before it took everything: its answer or its end says why
    line.on('data', (data: Buffer) => {
      if (text.length < maxAnswerBytes) text += data.toString('latin1');
    });
    // it closes its end after the answer, or by ending: so when a start has failed, nothing is left of it
    line.on('close', () => {
      if (text !== '') answer.resolve(text);
      else answer.reject(silentEnd(helper));
    });
    line.write(input);
    try {
      return await answer.promise;
    } finally {
      timer.cancel();
      line.destroy();
    }
  }
}

/** Its answer is lost when the line broke while it was still being told what to do. */
function silentEnd(helper: string): AppError {
  if (!existsSync(helper))
    return new AppError('internal', "can't run the task's supervisor: no such file or directory");
  return new AppError('unavailable', `the supervisor ${helper} ended without an answer`);
}

async function readIfThere(path: string): Promise<string> {
  return await readFile(path, 'utf8').catch((error: unknown) => {
    if (isResourceExhaustion(error)) throw error;
    return '';
  });
}
