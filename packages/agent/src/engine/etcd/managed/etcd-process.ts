// SPDX-License-Identifier: MPL-2.0
// The process of a managed etcd. It outlives a killed agent and so keeps its vote. The next agent finds it by PID and
// start time, and adopts or stops it.

import { spawn } from 'node:child_process';
import { open, readFile, rm, writeFile } from 'node:fs/promises';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import { decode, int, list, str, struct } from '@serai/api';
import { AppError, type Clock, type Logger } from '#base';
import { managedFiles } from './etcd-arguments.ts';
import { etcdInstallAdvice } from './etcd-programs.ts';
import { startTicksOf } from './process-start.ts';

/** The directory and lifetime of a managed etcd process. */
interface EtcdProcessOptions {
  /** The absolute path of its working directory. */
  readonly directory: string;
  /** If false, it exits whenever the agent does. */
  readonly outlivesAgent: boolean;
}

interface Running {
  readonly pid: number;
  /** The start time in clock ticks since boot, which detects PID reuse. */
  readonly startTicks: string;
  readonly args: readonly string[];
  /** The proxy through which it dials its peers, which stops with the agent. Empty for none. */
  readonly proxyUrl: string;
}

const ProcessFile = struct('EtcdProcess', { pid: int, startTicks: str, args: list(str), proxyUrl: str });

/** Interval between liveness checks of an adopted etcd, in milliseconds. */
const pollMs = 200;
/** Interval between liveness checks of a child process, whose exit is also an event, in milliseconds. */
const childPollMs = 30_000;
/** Timeout in milliseconds for a managed etcd to shut down gracefully. After it, the process is killed. */
const stopTimeoutMs = 10_000;

/**
 * Growth of etcd's heap, in percent, at which Go collects garbage; its default is 100. Most of that heap is recent Raft
 * entries, which have no pointers and cost the collector little.
 */
const heapGrowthPercent = 50;

/** A wrapper script that stops etcd when the agent's end of a pipe closes, which happens however the agent exits. */
const leash = [
  'trap : TERM',
  '"$0" "$@" 3<&- </dev/null & etcd=$!',
  '{ cat >/dev/null; kill $etcd 2>/dev/null; } <&3 &',
  'while kill -0 $etcd 2>/dev/null; do wait $etcd; done',
].join('\n');

/** Starts, adopts and stops the process of a managed etcd. */
export class EtcdProcess {
  readonly #options: EtcdProcessOptions;
  readonly #clock: Clock;
  readonly #log: Logger;
  #running: Running | undefined;
  /** Aborts when the last etcd that this agent started has exited. */
  #exited: AbortSignal = AbortSignal.abort();

  constructor(options: EtcdProcessOptions, dependencies: { readonly clock: Clock; readonly log: Logger }) {
    this.#options = options;
    this.#clock = dependencies.clock;
    this.#log = dependencies.log;
  }

  get pid(): number | undefined {
    return this.#running?.pid;
  }

  get alive(): boolean {
    return this.#running !== undefined && startTicksOf(this.#running.pid) === this.#running.startTicks;
  }

  /** Starts etcd, or adopts one that an earlier agent left running with the same arguments and without a proxy. */
  async start(binary: string, args: readonly string[], proxyUrl?: string): Promise<void> {
    const left = await this.#readRunning();
    if (left && startTicksOf(left.pid) === left.startTicks) {
      this.#running = left;
      if (this.#options.outlivesAgent && left.proxyUrl === '' && left.args.join('\n') === args.join('\n')) {
        this.#log.info('adopted the etcd that an earlier agent started', { pid: left.pid });
        return;
      }
      this.#log.info('stopping the etcd that an earlier agent started', { pid: left.pid });
      await this.stop();
    }
    this.#running = await this.#spawn(binary, args, proxyUrl);
    try {
      await writeFile(this.#path(managedFiles.process), `${JSON.stringify(this.#running)}\n`, {
        mode: 0o600,
      });
    } catch (error) {
      // The next agent could neither find it nor start another.
      await this.stop();
      throw error;
    }
    this.#log.info('started etcd', { pid: this.#running.pid });
  }

  /** Stops etcd gracefully, so that it transfers its leadership, and kills it after a timeout. */
  async stop(): Promise<void> {
    const endMs = this.#clock.monotonicMs() + stopTimeoutMs;
    this.#signal('SIGTERM');
    while (this.alive) {
      if (this.#clock.monotonicMs() > endMs) {
        this.#log.warn('etcd did not stop in time: killing it', { pid: this.#running?.pid });
        this.#signal('SIGKILL');
      }
      await this.#clock.sleep(20);
    }
    this.#running = undefined;
    await rm(this.#path(managedFiles.process), { force: true });
  }

  /** Resolves when etcd has exited or the signal aborts. */
  async ended(signal: AbortSignal): Promise<void> {
    while (this.alive && !signal.aborted) {
      const waited = this.#exited.aborted
        ? this.#clock.sleep(pollMs, signal)
        : this.#clock.sleep(childPollMs, AbortSignal.any([signal, this.#exited]));
      await waited.catch(() => {});
    }
  }

  #path(name: string): string {
    return join(this.#options.directory, name);
  }

  #signal(name: NodeJS.Signals): void {
    const { pid } = this.#running ?? {};
    if (pid === undefined || !this.alive) return;
    try {
      // Signal the whole process group.
      process.kill(-pid, name);
    } catch {
      // It has just exited.
    }
  }

  async #spawn(binary: string, args: readonly string[], proxyUrl = ''): Promise<Running> {
    const { directory, outlivesAgent } = this.#options;
    // A killed etcd leaves its socket files, which would block a new one.
    await rm(this.#path(managedFiles.clientSocket), { force: true });
    await rm(this.#path(managedFiles.peerSocket), { force: true });
    const log = await open(this.#path(managedFiles.log), 'a', 0o600);
    try {
      const command = outlivesAgent ? [binary, ...args] : ['/bin/sh', '-c', leash, binary, ...args];
      const child = spawn(command[0] ?? binary, command.slice(1), {
        cwd: directory,
        // In its own process group, so that Ctrl-C reaches only the agent, which stops etcd last.
        detached: true,
        stdio: ['ignore', log.fd, log.fd, outlivesAgent ? 'ignore' : 'pipe'],
        env: {
          PATH: process.env['PATH'],
          HOME: directory,
          GOMAXPROCS: process.env['GOMAXPROCS'],
          GOGC: String(heapGrowthPercent),
          ...(proxyUrl !== '' && { HTTPS_PROXY: proxyUrl }),
        },
      });
      await new Promise<void>((resolve, reject) => {
        child.once('spawn', resolve);
        child.once('error', (error) => reject(notStarted(binary, error)));
      });
      const exited = new AbortController();
      child.once('exit', () => exited.abort());
      this.#exited = exited.signal;
      child.on('error', () => {});
      child.unref();
      (child.stdio[3] as Socket | null)?.unref();
      const pid = child.pid ?? 0;
      return { pid, startTicks: startTicksOf(pid) ?? '', args, proxyUrl };
    } finally {
      await log.close();
    }
  }

  async #readRunning(): Promise<Running | undefined> {
    try {
      const stored = decode(
        ProcessFile,
        JSON.parse(await readFile(this.#path(managedFiles.process), 'utf8')),
      );
      return { ...stored, args: stored.args ?? [] };
    } catch {
      return undefined;
    }
  }
}

function notStarted(binary: string, error: Error): AppError {
  return new AppError('invalid', `can't start etcd ("${binary}"): ${error.message}. ${etcdInstallAdvice}`, {
    cause: error,
  });
}
