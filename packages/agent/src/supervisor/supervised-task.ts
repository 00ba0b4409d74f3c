// SPDX-License-Identifier: MPL-2.0
// The agent's handle on a supervised task: wait for it, signal it, kill it and measure it.

import { closeSync, constants, openSync, readSync } from 'node:fs';
import { open, readFile } from 'node:fs/promises';
import { Socket } from 'node:net';
import { join } from 'node:path';
import { AppError, type Clock, isResourceExhaustion, unlessAborted } from '#base';
import { decodeStatus, type ExitRecord, type ProcessRecord, parseExitRecord } from './state-files.ts';
import type { Cgroups } from './system/cgroup.ts';
import type { CgroupUsage } from './system/cgroup-usage.ts';
import { isRunning, processesOfSession, readBootId, readStat } from './system/proc.ts';
import { type TreeUsage, treeUsage } from './system/usage.ts';

/** Interval in milliseconds of a fallback check of /proc. Normally the kernel reports a supervisor's exit. */
const livenessPollMs = 30_000;
/** Tells the supervisor to kill everything (commandKillAll in native/base.h). */
const killAllCommand = 255;

/** Number of polls, and the delay between them, for an exiting supervisor, whose files close before it is gone. */
const endingLooks = 50;
const endingPauseMs = 20;

/** The error of a task whose supervisor died before it recorded an exit status. */
const supervisorKilledMessage = 'supervisor was killed; exit status unknown';

/** How a supervised task exited. */
export interface TaskExit {
  /** 128 + signal if a signal killed it. */
  readonly exitCode: number;
  /** The signal that killed it, or 0. */
  readonly signal: number;
  /** Peak memory usage of the main process. */
  readonly maxRssBytes: number;
  /** Number of processes killed for exceeding the memory limit. */
  readonly oomKills: number;
  /** Output that could not be written to disk. */
  readonly droppedLogBytes: number;
  /** Why the exit status is unknown. */
  readonly error?: string;
}

/** The state directory and process record that identify a supervised task. */
export interface SupervisedTaskRef {
  readonly stateDir: string;
  readonly record: ProcessRecord;
}

/**
 * The clock, cgroups and settings with which the agent measures and kills a task that runs under a supervisor process.
 */
export interface TaskDependencies {
  readonly clock: Clock;
  readonly cgroups: Cgroups;
  readonly pageBytes: number;
  /** How long a killed task may take to exit before its supervisor is killed too. */
  readonly killGraceMs: number;
}

/** The agent's handle on a task that runs under a supervisor. */
export class SupervisedTask {
  readonly identity: SupervisedTaskRef;
  readonly #deps: TaskDependencies;
  readonly #gone = Promise.withResolvers<void>();
  #socket: Socket | undefined;
  #isGone = false;
  #waiters = 0;
  #end: Promise<TaskExit> | undefined;

  constructor(identity: SupervisedTaskRef, deps: TaskDependencies) {
    this.identity = identity;
    this.#deps = deps;
  }

  get pid(): number {
    return this.identity.record.pid;
  }

  /** Starts watching for the supervisor's exit. */
  watch(): void {
    const fd = openAlive(this.identity.stateDir);
    if (fd === undefined) {
      this.#setGone();
      return;
    }
    // Nothing is ever written to this pipe. End of file signals the exit, even after SIGKILL.
    const socket = new Socket({ fd, readable: true, writable: false });
    this.#socket = socket;
    socket.on('error', () => this.#setGone());
    socket.on('close', () => this.#setGone());
    socket.resume();
    socket.unref();
  }

  #setGone(): void {
    this.#isGone = true;
    this.#gone.resolve();
  }

  /** True until the supervisor is gone: then all output is in the log files, and no process is left. */
  isRunning(): boolean {
    return !this.#isGone && this.#isSupervised();
  }

  /** Resolves when the task and all it left behind are gone. Rejects only when aborted. */
  async wait(signal?: AbortSignal): Promise<TaskExit> {
    await this.#untilGone(signal);
    this.#end ??= this.#readEnd();
    return await this.#end;
  }

  /** Whether the task is gone without a recorded exit, because the host rebooted or the directory is a copy. */
  async isLost(): Promise<boolean> {
    if (!this.#isGone || parseExitRecord(await this.#readExit())) return false;
    await this.wait();
    return true;
  }

  /** Whether the supervisor runs without holding this `alive` pipe, which means that the directory is a copy. */
  async #isCopy(): Promise<boolean> {
    // For an adopted task, another process held the pipe and was killed.
    if (this.identity.record.adopted) return false;
    for (let look = 0; look < endingLooks; look++) {
      if (!this.#isSupervised()) return false;
      await this.#deps.clock.sleep(endingPauseMs);
    }
    return true;
  }

  #isSupervised(): boolean {
    const { supervisorPid, supervisorStartTicks, bootId } = this.identity.record;
    return bootId === readBootId() && isRunning(supervisorPid, supervisorStartTicks);
  }

  /** Sends a signal to the main process. @throws AppError `not-found` when the task has ended. */
  async signal(signal: number): Promise<void> {
    if (!(await this.#command(signal))) throw new AppError('not-found', 'the task is not running');
  }

  /** Signals the main process, waits, then kills everything. Resolves when it is gone. */
  async stop(options: { signal: number; timeoutMs: number }): Promise<void> {
    if (!(await this.#command(options.signal))) return await this.kill();
    if (!(await this.#goneWithin(options.timeoutMs))) await this.kill();
  }

  /** SIGKILL for all processes of the task. Resolves when they are gone. */
  async kill(): Promise<void> {
    if (!this.isRunning()) {
      await this.wait();
      return;
    }
    if ((await this.#command(killAllCommand)) && (await this.#goneWithin(this.#deps.killGraceMs))) return;
    await this.killLeftovers();
    await this.#untilGone();
  }

  /** Returns the task's current resource usage, or zeros if it is gone. */
  async usage(): Promise<TreeUsage> {
    if (!this.isRunning()) return { processes: [], rssBytes: 0, userMs: 0, systemMs: 0 };
    return await treeUsage(this.identity.record, this.#deps);
  }

  /** Returns the statistics of the task's cgroup, if it has one. */
  async cgroupUsage(): Promise<CgroupUsage | undefined> {
    const { cgroup } = this.identity.record;
    return cgroup === undefined ? undefined : await this.#deps.cgroups.usage(cgroup);
  }

  /** Returns the file that freezes the task's cgroup, if it has one. */
  async freezer(): Promise<string | undefined> {
    const { cgroup } = this.identity.record;
    return cgroup === undefined ? undefined : await this.#deps.cgroups.freezer(cgroup);
  }

  /** Stops watching the task, which keeps running. Waiters remain until they are aborted. */
  release(): void {
    this.#socket?.removeAllListeners('close');
    this.#socket?.destroy();
    this.#socket = undefined;
  }

  /**
   * Kills what a killed supervisor has left, or a stuck supervisor with all it has. A cgroup holds every process;
   * without one, those that are still in the task's session are found, since nothing else marks them.
   */
  async killLeftovers(): Promise<void> {
    const { record } = this.identity;
    if (record.bootId !== readBootId()) return;
    const { cgroups } = this.#deps;
    // PID 0 is a process in another PID namespace, so the directory is a copy of another agent's.
    if (record.cgroup !== undefined && (await cgroups.pids(record.cgroup)).includes(0)) return;
    if (isRunning(record.supervisorPid, record.supervisorStartTicks)) sendKill(record.supervisorPid);
    if (record.cgroup !== undefined) await cgroups.kill(record.cgroup);
    killSession(record.pid, record.startTicks);
    // Nomad starts a raw_exec task in the session of its executor.
    if (record.adopted) killSession(record.supervisorPid, record.supervisorStartTicks);
  }

  async #readEnd(): Promise<TaskExit> {
    const record = parseExitRecord(await this.#readExit());
    if (!record && !(await this.#isCopy())) {
      await this.killLeftovers();
      const { cgroup } = this.identity.record;
      // A supervisor that exits normally removes the cgroup itself.
      if (cgroup !== undefined) await this.#deps.cgroups.remove(cgroup);
    }
    this.release();
    return record ? endOf(record) : unknownEnd;
  }

  #readExit(): Promise<string> {
    return readFile(join(this.identity.stateDir, 'exit'), 'utf8').catch(() => '');
  }

  /** Sends a command byte. Returns false if the supervisor is gone. */
  async #command(byte: number): Promise<boolean> {
    // An exiting supervisor's files close one by one, so `ctl` may outlast `alive`.
    if (this.#isGone) return false;
    try {
      // Without a reader this fails with ENXIO, so it can neither block nor reach a process that reused the PID.
      const flags = constants.O_WRONLY | constants.O_NONBLOCK | constants.O_NOFOLLOW;
      await using control = await open(join(this.identity.stateDir, 'ctl'), flags);
      await control.write(Uint8Array.of(byte));
      return true;
    } catch {
      return false;
    }
  }

  async #goneWithin(timeoutMs: number): Promise<boolean> {
    const timeout = new AbortController();
    // The pipe keeps the process alive, until the task is released.
    const timer = this.#deps.clock.after(timeoutMs, () => timeout.abort(), { unref: true });
    try {
      await this.#untilGone(timeout.signal);
      return true;
    } catch {
      return false;
    } finally {
      timer.cancel();
    }
  }

  async #untilGone(signal?: AbortSignal): Promise<void> {
    signal?.throwIfAborted();
    const poll = this.#deps.clock.every(
      livenessPollMs,
      () => {
        if (!this.isRunning()) this.#setGone();
      },
      { unref: true },
    );
    if (this.#waiters++ === 0) this.#socket?.ref();
    try {
      await unlessAborted(this.#gone.promise, signal);
    } finally {
      if (--this.#waiters === 0) this.#socket?.unref();
      poll.cancel();
    }
  }
}

/** Kills the processes in the session that a process started. */
function killSession(pid: number, startTicks: number): void {
  // A session's ID is protected from reuse only while it has members.
  const leader = readStat(pid);
  if (leader && leader.startTicks !== startTicks) return;
  for (const stat of processesOfSession(pid)) if (stat.startTicks >= startTicks) sendKill(stat.pid);
}

const unknownEnd: TaskExit = {
  // No task can exit with this code, so it is never mistaken for success.
  exitCode: -1,
  signal: 0,
  maxRssBytes: 0,
  oomKills: 0,
  droppedLogBytes: 0,
  error: supervisorKilledMessage,
};

function endOf(record: ExitRecord): TaskExit {
  const { maxRssBytes, oomKills, droppedLogBytes } = record;
  return { ...decodeStatus(record.status), maxRssBytes, oomKills, droppedLogBytes };
}

/**
 * Opens the read end of `alive` without blocking. Returns undefined if no supervisor holds the write end.
 * @throws the system error if the host is out of file descriptors, which says nothing about the supervisor
 */
function openAlive(stateDir: string): number | undefined {
  let fd: number;
  try {
    fd = openSync(join(stateDir, 'alive'), constants.O_RDONLY | constants.O_NONBLOCK | constants.O_NOFOLLOW);
  } catch (error) {
    if (isResourceExhaustion(error)) throw error;
    return undefined;
  }
  try {
    // Polling a FIFO that was opened after its last writer left reports nothing, so read once.
    readSync(fd, Buffer.alloc(1));
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'EAGAIN') return fd;
  }
  closeSync(fd);
  return undefined;
}

function sendKill(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL');
  } catch {
    // gone already
  }
}
