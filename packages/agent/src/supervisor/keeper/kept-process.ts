// SPDX-License-Identifier: MPL-2.0
// The agent's side of a network-facing process that outlives it: starts the socket keeper, sends the configuration to
// its workers, and replaces a worker of an older version without closing a listener or a connection.

import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync, rmSync } from 'node:fs';
import { createServer, type Server, type Socket } from 'node:net';
import { join } from 'node:path';
import {
  AppError,
  type Clock,
  type Logger,
  makeDirectory,
  Notifier,
  type Random,
  TaskSet,
  Ticker,
} from '#base';
import { KeeperDirectory } from './keeper-directory.ts';
import { keeperFiles, onKeeperMessages, type SocketGrant, type WorkerMessage } from './protocol.ts';
import { encryptConfig, readConfigText } from './stored-config.ts';

/** Timeout in milliseconds for a proxy process to start and confirm a configuration. */
const applyTimeoutMs = 60_000;
/** Interval in milliseconds at which the agent checks on a socket keeper without a worker, and retries failed listeners. */
const checkMs = 1_000;
/** Maximum number of connected workers up to which another is added. With more than 8, the keeper kills the oldest. */
const maxWorkersBeforeAdding = 5;

/**
 * The name, directory, entry script and user of a network worker process, such as the mesh proxy, that keeps serving
 * while the agent is down.
 */
export interface KeptProcessOptions {
  /** Shown in the process list and in errors, such as `mesh`. */
  readonly name: string;
  /** A private directory for this process alone. */
  readonly directory: string;
  /** The path of the script that calls `runKeptWorker`. */
  readonly entry: string;
  /** The user and group ID that the worker changes to if the agent is root. No account should have it. */
  readonly uid: number;
  readonly nodeFlags?: readonly string[];
}

/**
 * The clock, logger and report callback with which the agent manages a network worker process, such as the mesh proxy,
 * that keeps serving while the agent is down.
 */
export interface KeptProcessDependencies<Report> {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  /** Receives the reports of all workers, including draining ones. Their content is untrusted. */
  readonly onReport: (report: Report, pid: number) => void;
  /** Called when `problem` may have changed. */
  readonly onChange?: () => void;
}

/**
 * The configuration (which must be JSON-serializable) and permitted sockets that the agent gives a network worker
 * process that outlives it, such as the mesh proxy.
 */
export interface WorkerSetup<Config> {
  readonly config: Config;
  readonly sockets: readonly SocketGrant[];
}

interface Worker {
  readonly socket: Socket;
  sentRevision?: number;
  hello?: WorkerMessage<never>['hello'];
  applied?: WorkerMessage<never>['applied'];
}

/**
 * The agent's handle on an unprivileged network worker process, such as the mesh proxy, that keeps serving while the
 * agent is down. No process runs until `set` configures it.
 */
export class KeptProcess<Config, Report> {
  readonly #options: KeptProcessOptions;
  readonly #deps: KeptProcessDependencies<Report>;
  readonly #directory: KeeperDirectory;
  readonly #work: TaskSet;
  readonly #workers = new Set<Worker>();
  readonly #progress = new Notifier();
  #wanted: WorkerSetup<Config> | null = null;
  #revision = 0;
  /** The last revision that was handled, and the message that sends its configuration. */
  #sent = { revision: 0, line: '' };
  #isSyncing = false;
  #isUnencrypted = false;
  #failure = '';
  #build = '';
  #listener: { readonly server: Server; readonly directoryFd: number; readonly checks: Ticker } | undefined;

  constructor(options: KeptProcessOptions, dependencies: KeptProcessDependencies<Report>) {
    this.#options = options;
    this.#deps = dependencies;
    this.#directory = new KeeperDirectory(options.directory, dependencies.clock);
    this.#work = new TaskSet(dependencies.log);
  }

  /** The ID of the worker process that accepts connections, if it is connected. */
  get pid(): number | undefined {
    return this.#current?.hello?.pid;
  }

  /** Why the worker is not serving everything that was set, or ''. */
  get problem(): string {
    const applied = this.#current?.applied;
    if (this.#failure !== '' || !this.#wanted) return this.#failure;
    return applied ? String(Object.values(applied.problems)[0] ?? '') : 'the process is not running';
  }

  /** Returns the configuration of a process that is already running, as JSON, or ''. */
  async runningConfig(): Promise<string> {
    return this.#directory.send('') ? readConfigText(this.#directory.path) : '';
  }

  /** Sets what the worker serves, starting it if needed. Null ends it and its connections. Calls are coalesced. */
  set(setup: WorkerSetup<Config> | null): void {
    this.#wanted = setup;
    this.#revision += 1;
    this.#startSync();
  }

  /**
   * Waits until the latest `set` is in effect in all workers, and returns the problems that the worker's `apply` reported.
   * @throws AppError `timeout` with the worker's output
   */
  async applied(signal: AbortSignal = this.#work.signal): Promise<Readonly<Record<string, string>>> {
    const revision = this.#revision;
    const late = new AbortController();
    const timer = this.#deps.clock.after(applyTimeoutMs, () => late.abort());
    const either = AbortSignal.any([signal, this.#work.signal, late.signal]);
    try {
      for (; ; await this.#progress.next(either)) {
        const applied = this.#current?.applied;
        const isBehind = this.#serving.some((worker) => (worker.applied?.revision ?? -1) < revision);
        if (applied && !isBehind) return applied.problems;
        if (this.#sent.revision >= revision && this.#sent.line === '') return {};
      }
    } catch (error) {
      if (!late.signal.aborted) throw error;
      const reason = this.#failure || (await this.#directory.output()) || 'it has written no output';
      throw new AppError('timeout', `the ${this.#options.name} process does not respond: ${reason}`);
    } finally {
      timer.cancel();
    }
  }

  /** Responds to a report of the worker with this process ID, unless that has exited. */
  send(pid: number, reply: unknown): void {
    const worker = [...this.#workers].find(({ hello }) => hello?.pid === pid);
    worker?.socket.write(`${JSON.stringify({ reply })}\n`);
  }

  /** Starts one more worker on the same listeners. Returns false if that is not possible now. */
  addWorker(): boolean {
    if (!this.#current?.applied || this.#workers.size > maxWorkersBeforeAdding) return false;
    return this.#directory.send('r');
  }

  /** Makes a worker finish its connections and exit. The keeper replaces only the one that it started last. */
  removeWorker(pid: number): void {
    const worker = this.#serving.find(({ hello }) => hello?.pid === pid);
    if (worker) this.#drain(worker);
  }

  /** Disconnects the agent. The keeper and its worker keep running. */
  async stop(): Promise<void> {
    await this.#work.stop();
    this.#closeListener();
  }

  get #serving(): Worker[] {
    return [...this.#workers].filter(({ hello }) => hello?.build === this.#build && !hello.draining);
  }

  get #current(): Worker | undefined {
    return this.#serving.at(-1);
  }

  #startSync(): void {
    if (this.#isSyncing || this.#work.signal.aborted) return;
    this.#isSyncing = true;
    this.#work.run(`${this.#options.name} process`, async (signal) => {
      for (let done = -1; done !== this.#revision; ) {
        done = this.#revision;
        try {
          await this.#sync(this.#wanted, done);
          this.#failure = '';
        } catch (error) {
          const { message } = AppError.from(error);
          if (message !== this.#failure)
            this.#deps.log.error('failed to update the process', { error: message });
          this.#failure = message;
          this.#noteChange();
          if (signal.aborted) break;
          done = -1;
          await this.#deps.clock.sleep(checkMs, signal);
        }
      }
      this.#isSyncing = false;
    });
  }

  async #sync(wanted: WorkerSetup<Config> | null, revision: number): Promise<void> {
    const directory = this.#directory;
    if (!wanted) {
      this.#closeListener();
      await directory.quit();
      directory.clear();
      this.#publish({ revision, line: '' });
      return;
    }
    const isRunning = directory.send('');
    if (!isRunning) directory.clear();
    const config = JSON.stringify(wanted.config);
    try {
      await directory.grant(wanted.sockets);
    } finally {
      // A full disk must not keep a revocation from the workers.
      this.#publish({ revision, line: `{"revision":${revision},"config":${config}}\n` });
    }
    if (!this.#listener) await this.#listen();
    await this.#writeConfig(config);
    await this.#writeCommand();
    if (!isRunning) await directory.start(this.#options.name);
  }

  async #writeConfig(json: string): Promise<void> {
    const encrypted = encryptConfig(this.#directory.path, json, this.#deps.random);
    if (!encrypted && !this.#isUnencrypted)
      this.#deps.log.warn("the process's configuration is stored unencrypted: /dev/shm is missing or full");
    this.#isUnencrypted = !encrypted;

    await this.#directory.write(keeperFiles.config, encrypted ?? json);
  }

  /** Points the keeper to this installation. If its worker is from another one, it starts a second worker. */
  async #writeCommand(): Promise<void> {
    const { entry, uid, nodeFlags = [] } = this.#options;
    const command = [process.execPath, ...nodeFlags, entry, this.#build, uid]
      .map((part) => `${part}\0`)
      .join('');
    const before = await this.#directory.read(keeperFiles.command);
    if (before === command) return;
    await this.#directory.write(keeperFiles.command, command);
    if (before !== '') this.#directory.send('r');
  }

  #publish(sent: { readonly revision: number; readonly line: string }): void {
    this.#sent = sent;
    for (const worker of this.#workers) this.#sendConfig(worker);
    this.#noteChange();
  }

  /** A worker that is behind gets the latest configuration when it has read the earlier one. */
  #sendConfig(worker: Worker): void {
    if (worker.socket.writableNeedDrain || this.#sent.line === '') return;
    worker.sentRevision = this.#sent.revision;
    worker.socket.write(this.#sent.line);
  }

  async #listen(): Promise<void> {
    const { directory, entry, nodeFlags } = this.#options;
    // The bundled entry contains all of the worker's code.
    const identity = [process.execPath, process.version, nodeFlags, entry, readFileSync(entry, 'utf8')];
    this.#build = createHash('sha256').update(JSON.stringify(identity)).digest('hex').slice(0, 16);
    makeDirectory(directory, 0o700);
    rmSync(join(directory, keeperFiles.agentSocket), { force: true });
    // Through a descriptor, because the path of a Unix socket is limited to 107 bytes.
    const directoryFd = openSync(directory, 'r');
    const server = createServer((socket) => this.#accept(socket));
    const checks = new Ticker(this.#deps.clock, checkMs, () => this.#check());
    checks.wake();
    this.#listener = { server, directoryFd, checks };
    try {
      await once(server.listen(`/proc/self/fd/${directoryFd}/${keeperFiles.agentSocket}`), 'listening');
    } catch (error) {
      this.#closeListener();
      throw error;
    }
  }

  #closeListener(): void {
    if (!this.#listener) return;
    this.#listener.checks.cancel();
    this.#listener.server.close();
    closeSync(this.#listener.directoryFd);
    this.#listener = undefined;
    for (const { socket } of this.#workers) socket.destroy();
    this.#workers.clear();
  }

  #noteChange(): void {
    this.#listener?.checks.wake();
    this.#progress.notify();
    this.#deps.onChange?.();
  }

  /** Returns whether to check again. A worker exits with its keeper, so one that serves needs no checks. */
  #check(): boolean {
    if (this.#isSyncing) return true;
    const current = this.#current;
    if (!this.#directory.send('')) {
      this.#deps.log.warn('the socket keeper has exited; restarting it');
      this.set(this.#wanted);
    } else if (current && Object.keys(current.applied?.problems ?? {}).length > 0) this.#sendConfig(current);
    return this.problem !== '';
  }

  #accept(socket: Socket): void {
    const worker: Worker = { socket };
    this.#workers.add(worker);
    socket.on('close', () => {
      if (this.#workers.delete(worker) && worker.hello?.draining === false)
        this.#deps.log.warn('the process has exited; its keeper restarts it', { pid: worker.hello.pid });
      this.#noteChange();
    });
    socket.on('drain', () => {
      if (worker.sentRevision !== this.#sent.revision) this.#sendConfig(worker);
    });
    onKeeperMessages<WorkerMessage<Report>>(socket, ({ hello, applied, report }) => {
      if (hello) worker.hello = hello;
      if (report !== undefined) this.#deps.onReport(report, worker.hello?.pid ?? 0);
      if (!applied) return;
      worker.applied = { revision: applied.revision, problems: { ...applied.problems } };
      this.#drainReplaced();
      this.#noteChange();
    });
    this.#sendConfig(worker);
  }

  #drainReplaced(): void {
    if (!this.#current?.applied) return;
    for (const worker of this.#workers) {
      const { hello } = worker;
      if (!hello || hello.draining || hello.build === this.#build) continue;
      this.#deps.log.info('replaced the process of an earlier version, which finishes its connections', {
        pid: hello.pid,
      });
      this.#drain(worker);
    }
  }

  #drain(worker: Worker): void {
    worker.hello &&= { ...worker.hello, draining: true };
    worker.socket.write('{"drain":true}\n');
  }
}
