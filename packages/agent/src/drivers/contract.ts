// SPDX-License-Identifier: MPL-2.0
// What a task driver is. One conformance suite (test/conformance/driver-suite.ts) runs against every driver.
//
// A driver never keeps what it can't find again: everything needed to re-attach after the agent was killed is in the
// handle that `start` returns, which the client stores before it reports the task as running.

import type { Readable, Writable } from 'node:stream';
import type {
  AllocatedPortMapping,
  AllocatedTaskResources,
  DNSConfig,
  LogConfig,
  TaskResourceUsage,
} from '@serai/api';
import type { Identity } from '#supervisor';

export interface DriverCapabilities {
  readonly sendSignals: boolean;
  readonly exec: boolean;
  /** what of the host's file system a task sees */
  readonly fsIsolation: 'none' | 'chroot' | 'image';
  /** tasks see what `TaskSetup.mounts` lists; without it a task that needs a mount fails */
  readonly mounts: boolean;
  /** tasks join `TaskSetup.network`; without it a group that has a network of its own fails */
  readonly networks: boolean;
}

export interface DriverFingerprint {
  /** undetected: not on this machine; the driver's attributes disappear from the node */
  readonly health: 'healthy' | 'unhealthy' | 'undetected';
  readonly description: string;
  /** e.g. `driver.raw_exec: "1"`, `driver.java.version: "17"` */
  readonly attributes: Readonly<Record<string, string>>;
}

/** The absolute paths of a task's directories. */
export interface TaskPaths {
  /** shared between the tasks of the allocation: `<alloc>/alloc` */
  readonly sharedDir: string;
  /** root of the task: `<alloc>/<task>` */
  readonly taskDir: string;
  /** `<alloc>/<task>/local` */
  readonly localDir: string;
  /** `<alloc>/<task>/secrets` */
  readonly secretsDir: string;
  /** `<alloc>/alloc/logs`: `<task>.stdout.0`, `<task>.stderr.0`, …; the highest number is the newest file */
  readonly logDir: string;
  /**
   * Private to driver and supervisor, never writable for the task: pipes, pid and exit files. Of this task alone; the
   * next start of the same task may use it again. What still runs out of it at a start is killed first.
   */
  readonly stateDir: string;
}

/**
 * The environment, user, mounts, devices and network of a task and of commands run in it. It is computed once per start
 * and stored with the task's handle, so it may hold only JSON values.
 */
export interface TaskSetup {
  /** complete environment, nothing is inherited from the agent */
  readonly env: Readonly<Record<string, string>>;
  /** whom it runs as; null: the agent's own user, or a user of the image's (`TaskStart.userName`) */
  readonly user: Identity | null;
  /** files and folders of the host that it sees, besides its own; only with `capabilities.mounts` */
  readonly mounts: readonly Mount[];
  /** files below /dev of what the scheduler has given it; drivers that isolate nothing leave all of them open */
  readonly devices: readonly string[];
  /** what it shares with the tasks of its group; null: it is on the network of the host */
  readonly network: NetworkNamespace | null;
}

export interface Mount {
  /** absolute, on the host; what it leads to was checked by whoever asks for it */
  readonly source: string;
  /** absolute, as the task sees it */
  readonly target: string;
  readonly readOnly: boolean;
  /** whether later mounts below it are seen on the other side */
  readonly propagation: 'private' | 'host-to-task' | 'bidirectional';
}

/** A network namespace that outlives the agent. */
export interface NetworkNamespace {
  /** a file by which it is joined */
  readonly path: string;
  /** what the driver that made it holds it with (docker: a container's id); null: the client made it */
  readonly holder: string | null;
  /** what its tasks call their machine, where they can have a name of their own; `/etc/hosts` has it as well */
  readonly hostname: string;
}

/** Where a task is reached in a network that its driver has put it into. */
export interface DriverNetwork {
  readonly address: string;
  /** others are told of it unless the job says something else */
  readonly advertised: boolean;
  /** where the task listens, by label, for ports that the driver's own configuration names */
  readonly ports: Readonly<Record<string, number>>;
}

/** Gets the tasks of a group into one network namespace, for a driver whose runtime can't join one by its path. */
export interface NamespaceMaker {
  /** It may get them into one that exists: then `adopt` is asked before `create`. */
  readonly mayAdopt: boolean;
  /**
   * Resolves when tasks can join the namespace at `path`, which the client has made and goes on making while this runs; null: they
   * can't, and `create` has to make one. Nothing is left then.
   */
  adopt(request: {
    readonly allocId: string;
    readonly hostname: string;
    readonly path: string;
  }): Promise<NetworkNamespace | null>;
  /**
   * Resolves when the namespace exists: with a loopback that is up and nothing else; the client adds the rest. It lasts
   * until `destroy`, whatever happens to the agent, and what an earlier call left of the same allocation is replaced.
   */
  create(request: { readonly allocId: string; readonly hostname: string }): Promise<NetworkNamespace>;
  /**
   * Resolves when it is gone, and at once when it had gone before. null: the agent was killed before it could note what
   * `create` had made.
   */
  destroy(allocId: string, namespace: NetworkNamespace | null): Promise<void>;
}

/** The empty task setup, to which hooks add. */
export const bareSetup: TaskSetup = { env: {}, user: null, mounts: [], devices: [], network: null };

export interface TaskStart extends TaskSetup {
  /** unique for each start: `<allocId>/<task>/<8 hex>` */
  readonly id: string;
  readonly allocId: string;
  readonly taskName: string;
  readonly jobName: string;
  /** what else people know it by */
  readonly owner: TaskOwner;
  /** other tasks of its group: they can change what is in the shared directory while this one starts */
  readonly siblings: number;
  /** as the job has it, for tasks whose users are those of an image; empty: the image says */
  readonly userName: string;
  /** of the group's network: where the host listens for it, and where it listens itself */
  readonly ports: readonly AllocatedPortMapping[];
  /** of the group's network; null: as the host resolves names */
  readonly dns: DNSConfig | null;
  /** what `parseConfig` returned */
  readonly config: unknown;
  readonly paths: TaskPaths;
  readonly resources: AllocatedTaskResources;
  readonly logs: LogConfig;
}

export interface TaskOwner {
  readonly jobId: string;
  readonly namespace: string;
  readonly groupName: string;
  readonly nodeId: string;
  readonly nodeName: string;
}

/** Cancellation and progress reporting for a task start, which may take minutes if something must be downloaded. */
export interface StartContext {
  /** aborted when nobody wants the task any more; what can't be undone at once may go on */
  readonly signal: AbortSignal;
  /** tells users what is being done, among the task's events */
  readonly tell: (message: string, details?: Readonly<Record<string, string>>) => void;
}

export interface StartedTask {
  /** JSON value, stored by the client; `recover` gets it back. Small (< 4 KiB), no secrets. */
  readonly handle: unknown;
}

export interface ExitResult {
  /** 128 + signal when a signal ended it; -1 when nobody knows (`error` says why) */
  readonly exitCode: number;
  /** number of the signal that ended it, or 0 */
  readonly signal: number;
  readonly oomKilled: boolean;
  /** why the result could not be told; the task then counts as failed */
  readonly error?: string;
  /** Why some of the task's output is missing from its log files. It does not make the task fail. */
  readonly logError?: string;
}

export interface TerminalSize {
  readonly rows: number;
  readonly columns: number;
}

/** A command to run in a task's environment. */
export interface TaskExec extends TaskSetup {
  /** program and arguments; the program is looked for as the task's own command is */
  readonly command: readonly string[];
  /** it gets a terminal of this size; undefined: pipes */
  readonly terminal?: TerminalSize | undefined;
  readonly paths: Pick<TaskPaths, 'taskDir' | 'localDir'>;
}

/** A running command in a task. The caller must `kill` it or wait for it to exit. */
export interface ExecSession {
  /** Errors are swallowed: a program may close its input. Ending it is the end of input, in a terminal as well. */
  readonly stdin: Writable;
  /** Paused at first. What nobody reads holds the program up: both have to be read. */
  readonly stdout: Readable;
  /** Empty with a terminal. */
  readonly stderr: Readable;
  /** Without a terminal nothing happens. */
  resize(size: TerminalSize): void;
  /** SIGKILL for the program and all it left behind; `wait` resolves soon. May be called again. */
  kill(): void;
  /** Resolves when nothing of it runs any more; what it wrote may still be read. Never rejects. */
  wait(): Promise<ExitResult>;
}

export interface TaskDriver {
  readonly name: string;
  readonly capabilities: DriverCapabilities;
  /** whom tasks run as that name nobody; left out: the agent's own user, or that of the image; empty: always the agent's */
  readonly defaultUser?: string;
  /**
   * Left out: its tasks join any namespace by path. One driver of a group makes the namespace for all its tasks; those of
   * other drivers join it by path.
   */
  readonly namespaces?: NamespaceMaker;
  /**
   * Checks the task's `config` block after interpolation.
   * @throws AppError `invalid` that names the key, what is wrong and what is allowed.
   */
  parseConfig(config: Readonly<Record<string, unknown>>): unknown;
  /**
   * Checks a reloaded plugin block; the returned function applies it. Only for drivers whose tasks share state. Other
   * drivers are replaced by a new instance. @throws AppError `invalid`
   */
  prepareConfig?(config: Readonly<Record<string, unknown>>): () => void;
  fingerprint(signal: AbortSignal): Promise<DriverFingerprint>;
  /**
   * Resolves when the process exists; without a context nobody gives up or listens. @throws AppError when it can't be started (command not found);
   * the codes `unavailable`, `timeout` and `limit` say that another try may succeed.
   */
  start(task: TaskStart, context?: StartContext): Promise<StartedTask>;
  /**
   * Re-attach after an agent restart: true when the task runs here, false when all there is of it is how it ended. The
   * paths are those of now: a directory that was copied leads to nothing of the original's.
   * @throws AppError `not-found` when nothing of the task is left, and when nobody saw it end.
   */
  recover(task: Pick<TaskStart, 'id' | 'paths'>, handle: unknown): Promise<boolean>;
  /** Resolves when the task has ended, also if that happened while no agent ran. Rejects only when aborted. */
  wait(taskId: string, signal: AbortSignal): Promise<ExitResult>;
  /**
   * Sends the signal (empty: the driver's own choice) to the main process, waits, then kills everything that is left
   * of the task. Resolves when it is gone; at once when it had ended.
   */
  stop(taskId: string, options: { signal: string; timeoutMs: number }): Promise<void>;
  /** @throws AppError `not-found` when it has ended, `invalid` for an unknown signal. */
  signal(taskId: string, signal: string): Promise<void>;
  stats(taskId: string): Promise<TaskResourceUsage>;
  /** Bytes that a task has written outside its allocation's directory, on the file system with this device number. */
  layerBytes?(taskId: string, device: number): Promise<number>;
  /** Where a running task is reached, or why it is in no network of the driver's. Left out: none of its tasks is. */
  network?(taskId: string): Promise<DriverNetwork | string>;
  /**
   * Runs a program in the task's directory, environment and cgroup and as its user. It ends with the task at the
   * latest. Resolves when the process exists.
   * @throws AppError `not-found` when the task has ended, `unsupported` without `capabilities.exec`, and as `start`.
   */
  exec(taskId: string, request: TaskExec): Promise<ExecSession>;
  /** Forgets the task and removes what the driver made for it. Kills it first when it still runs. */
  destroy(taskId: string): Promise<void>;
  /**
   * Called once the servers have said what belongs to this node: removes what this node has made before for others, and
   * may ask again as long as the agent runs. Returns how many tasks that were. Left out: the supervisor finds all that
   * this driver starts. Recovery may still be under way: a task for which `isRecorded` is true must be kept, even if
   * `recover` has not been called for it yet.
   */
  sweep?(isKnown: (allocId: string) => boolean, isRecorded?: IsRecorded): Promise<number>;
}

/** Whether the client holds a handle for this driver task ID, so that the task runs or may still be recovered. */
export type IsRecorded = (allocId: string, taskId: string) => boolean;
