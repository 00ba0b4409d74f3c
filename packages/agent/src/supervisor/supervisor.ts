// SPDX-License-Identifier: MPL-2.0
// Starts supervisor processes and reattaches to them.

import { existsSync } from 'node:fs';
import { mkdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { AppError, type Clock, isResourceExhaustion, type Logger, retryOnResourceExhaustion } from '#base';
import { locateHelper } from './helper-binary.ts';
import { Launcher } from './launcher.ts';
import { openSession, type SupervisorSession } from './session.ts';
import {
  encodeMountChange,
  encodeSession,
  encodeSpec,
  type LaunchSpec,
  type MountChange,
  type SessionSpec,
} from './spec.ts';
import { reasonOf } from './start-failure.ts';
import { maxSupervisorReplyBytes, parseStartReply, startTimeoutError } from './start-reply.ts';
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
/** Retries for reattaching to a task while the host is out of file descriptors or memory. */
const shortageRetries = { attempts: 300, pauseMs: 200 };

/**
 * Settings for running tasks under supervisor processes: native binary paths, cgroup locations and the kill grace
 * period.
 */
export interface SupervisorOptions {
  /** A private directory for a copied or compiled helper. It must allow execution. */
  readonly cacheDir: string;
  /** Overrides the supervisor binary. */
  readonly helperPath?: string;
  /** Overrides the launcher binary. */
  readonly launcherPath?: string;
  /** Overrides the directory of native sources and prebuilt helpers. */
  readonly nativeDir?: string;
  /** The directory to create cgroups in, or `none` to disable them. Detected by default. */
  readonly cgroupRoot?: string;
  /** The parent of task cgroups, relative to the root of each hierarchy. */
  readonly cgroupParent?: string;
  /** How long a killed task may take to exit before its supervisor is killed too. */
  readonly killGraceMs?: number;
}

/** The clock and logger of `Supervisor`, which starts tasks under supervisor processes. */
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

/** Starts tasks under supervisor processes and reattaches to them. All durable state is in each task's state directory. */
export class Supervisor {
  readonly #options: SupervisorOptions;
  readonly #deps: SupervisorDependencies;
  #ready: Promise<Ready> | undefined;

  constructor(options: SupervisorOptions, deps: SupervisorDependencies) {
    this.#options = options;
    this.#deps = deps;
  }

  /** Locates the helper and starts the launcher ahead of time. Otherwise the first launch does so. */
  async prepare(): Promise<void> {
    const { launcher } = await this.#prepared();
    await launcher.prepare();
  }

  /**
   * Starts a task. A process left in the same state directory by a crashed agent is killed first, so a task never runs
   * twice.
   * @throws AppError that says why it could not be started, after cleaning up
   */
  async launch(spec: LaunchSpec): Promise<SupervisedTask> {
    const { bootId, task: deps } = await this.#prepared();
    await Promise.all([mkdir(spec.stateDir, { recursive: true, mode: 0o700 }), this.#killFormer(spec)]);
    const runtimeCgroup =
      spec.container && spec.cgroup !== undefined ? deps.cgroups.forRuntime(spec.cgroup) : undefined;
    const cgroupPath =
      runtimeCgroup?.path ??
      (spec.cgroup === undefined ? undefined : await deps.cgroups.create(spec.cgroup, spec.cpuShares));
    try {
      // A container's runtime uses the cgroup that it finds.
      await spec.beforeProcess?.(
        spec.cgroup === undefined ? undefined : await deps.cgroups.create(spec.cgroup),
      );
      const input = encodeSpec(spec, { bootId, cgroupPath, runtimeCgroup });
      const answer = await this.#run(spec.label, input, () => startTimeoutError(spec, startTimeoutMs));
      const record: ProcessRecord = { ...parseStartReply(answer, spec), bootId };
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

  /** Returns the helper that an OCI runtime must start, and the cgroup that it must create for `LaunchSpec.cgroup`. */
  async forRuntime(cgroup: string): Promise<{ helper: string; cgroup: RuntimeCgroup | undefined }> {
    const { helper, task } = await this.#prepared();
    return { helper, cgroup: task.cgroups.forRuntime(cgroup) };
  }

  /** Removes a cgroup that a killed supervisor may have left behind. */
  async removeCgroup(name: string): Promise<void> {
    const { task } = await this.#prepared();
    const cgroup = task.cgroups.forRuntime(name);
    if (cgroup) await task.cgroups.remove(cgroup.path);
  }

  /**
   * Starts a process that the agent stays attached to. It is killed when the agent exits.
   * @throws AppError that says why it could not be started, after cleaning up
   */
  async open(spec: SessionSpec): Promise<SupervisorSession> {
    const { helper, launcher } = await this.#prepared();
    return await openSession(
      { launcher, helper, spec, input: encodeSession(spec), timeoutMs: startTimeoutMs },
      this.#deps.clock,
    );
  }

  /** Mounts or unmounts without following a link in the path's last name. @throws AppError with the kernel's reason */
  async changeMount(change: MountChange): Promise<void> {
    const what = `${change.tmpfsMb === undefined ? 'unmount' : 'mount a tmpfs on'} ${change.path}`;
    const late = (): AppError => new AppError('timeout', `can't ${what} within ${startTimeoutMs / 1000} s`);
    const answer = await this.#run('mount', encodeMountChange(change), late);
    if (answer === 'ok\n') return;
    throw new AppError('unavailable', `can't ${what}: ${reasonOf(Number(answer.split(' ').at(-1)))}`);
  }

  /**
   * Reattaches to a running or exited task that this or an earlier agent started.
   * @throws AppError `not-found` if the state directory has no process record
   */
  async attach(stateDir: string): Promise<SupervisedTask> {
    const { clock } = this.#deps;
    // A shortage of file descriptors must not make a running task look lost.
    const text = await retryOnResourceExhaustion({ clock, ...shortageRetries }, () =>
      readIfThere(join(stateDir, 'pid')),
    );
    const record = parseProcessRecord(text);
    if (!record) throw new AppError('not-found', 'no record of the task exists: its state directory is gone');
    return await this.#watched(stateDir, record);
  }

  /** Removes an exited task's state files, unless a later start has replaced them. */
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
      // Retry next time, since a compiler may have been installed.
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
    await retryOnResourceExhaustion({ clock: deps.clock, ...shortageRetries }, () => task.watch());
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

  /** Starts a supervisor and returns its reply. After that it runs detached, in its own session. */
  async #run(label: string, input: Buffer, timeoutError: () => AppError): Promise<string> {
    const { helper, launcher } = await this.#prepared();
    const line = await launcher.start(helper, label);
    const answer = Promise.withResolvers<string>();
    let text = '';
    const timer = this.#deps.clock.after(startTimeoutMs, () => answer.reject(timeoutError()));
    line.on('error', () => {}); // It exited before reading everything. Its reply or its exit explains why.
    line.on('data', (data: Buffer) => {
      if (text.length < maxSupervisorReplyBytes) text += data.toString('latin1');
    });
    // The connection closes after the reply or on exit, so a failed start leaves nothing behind.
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

/** Returns the error for a supervisor that closed the connection without a reply. */
function silentEnd(helper: string): AppError {
  if (!existsSync(helper))
    return new AppError('internal', "can't run the task's supervisor: no such file or directory");
  return new AppError('unavailable', `the supervisor ${helper} exited without a reply`);
}

async function readIfThere(path: string): Promise<string> {
  return await readFile(path, 'utf8').catch((error: unknown) => {
    if (isResourceExhaustion(error)) throw error;
    return '';
  });
}
