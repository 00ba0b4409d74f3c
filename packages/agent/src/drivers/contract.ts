// SPDX-License-Identifier: MPL-2.0
// The task driver interface. One conformance suite (test/conformance/driver-suite.ts) runs against every driver.
//
// Everything needed to reattach after the agent was killed is in the handle that `start` returns, which the client stores
// before it reports the task as running.

import type { Readable, Writable } from 'node:stream';
import type {
  AllocatedPortMapping,
  AllocatedTaskResources,
  DNSConfig,
  LogConfig,
  TaskHealthcheck,
  TaskImage,
  TaskResourceUsage,
} from '@serai/api';
import type { UserIdentity } from '#supervisor';

/** The optional features that a task driver supports. */
export interface DriverCapabilities {
  readonly sendSignals: boolean;
  readonly exec: boolean;
  /** How tasks are isolated from the host's file system. */
  readonly fsIsolation: 'none' | 'chroot' | 'image';
  /** Whether `TaskSetup.mounts` is supported. If not, a task that needs a mount fails. */
  readonly mounts: boolean;
  /** Whether `TaskSetup.network` is supported. If not, a group with its own network fails. */
  readonly networks: boolean;
}

/** A driver's health and node attributes. */
export interface DriverFingerprint {
  /** `undetected` means not installed or disabled, and removes the driver's attributes from the node. */
  readonly health: 'healthy' | 'unhealthy' | 'undetected';
  readonly description: string;
  /** For example `driver.raw_exec: "1"` or `driver.java.version: "17"`. */
  readonly attributes: Readonly<Record<string, string>>;
}

/** The absolute paths of a task's directories. */
export interface TaskPaths {
  /** `<alloc>/alloc`, which the allocation's tasks share. */
  readonly sharedDir: string;
  /** `<alloc>/<task>`, the task's root. */
  readonly taskDir: string;
  /** `<alloc>/<task>/local` */
  readonly localDir: string;
  /** `<alloc>/<task>/secrets` */
  readonly secretsDir: string;
  /** `<alloc>/alloc/logs`: `<task>.stdout.0`, `<task>.stderr.0`, …; the highest number is the newest file */
  readonly logDir: string;
  /**
   * The task's private directory for driver and supervisor files (pipes, pid, exit status), which the task can't write to.
   * It is reused across restarts, and a start first kills any process that still runs from it.
   */
  readonly stateDir: string;
}

/**
 * The environment, user, mounts, devices and network of a task and of commands run in it. It is computed once per start
 * and stored with the task's handle, so it may hold only JSON values.
 */
export interface TaskSetup {
  /** The complete environment. Nothing is inherited from the agent. */
  readonly env: Readonly<Record<string, string>>;
  /** The environment that templates are rendered with, if it differs from `env` because they add variables. */
  readonly envBeforeTemplates?: Readonly<Record<string, string>>;
  /** The variables of `env` that a driver must keep off the disk. */
  readonly secretNames?: readonly string[];
  /** The values of `${secret.<name>.<key>}` references. They are not part of the environment. */
  readonly secrets?: Readonly<Record<string, string>>;
  /** The user to run as. Null for the agent's user, or for a user of the image (`TaskStart.userName`). */
  readonly user: UserIdentity | null;
  /** Additional host paths to mount. Requires `capabilities.mounts`. */
  readonly mounts: readonly Mount[];
  /** Device nodes that the scheduler assigned. Drivers without isolation expose all devices anyway. */
  readonly devices: readonly string[];
  /** The group's network namespace. Null for the host network. */
  readonly network: NetworkNamespace | null;
  /** For a container on its engine's default network: the MAC address by which outbound rules recognize it. */
  readonly macAddress?: string;
}

/** Where a container occupies a file system outside its allocation's directory. */
export interface DiskFootprint {
  /** Its processes, which may keep deleted files open. */
  readonly pids: readonly number[];
  /** The directories of its writable layer and of the daemon's log. */
  readonly directories: readonly string[];
  /** Other device numbers under which its processes see files of that file system. */
  readonly devices: readonly number[];
  /** What it uses besides the directories, as its daemon reports. */
  readonly bytes: number;
}

/** A host path that is mounted into a task. */
export interface Mount {
  /** Absolute host path. The caller has already validated it. */
  readonly source: string;
  /** Absolute path inside the task. */
  readonly target: string;
  readonly readOnly: boolean;
  /** The direction in which later mounts below it propagate. */
  readonly propagation: 'private' | 'host-to-task' | 'bidirectional';
  /** Whether the client has generated the file for this task or group, so that a driver may relabel it. */
  readonly isGenerated?: true;
  /** Whether the same mount has another source in each allocation. A generated file always has. */
  readonly isOfAllocation?: true;
  /** Whether it is an empty volume that starts with the image's files and owner at `target`, as a Docker volume does. */
  readonly isNew?: true;
  /** Whether it gets only that owner, since it stands for a bind mount, which hides the image's files. */
  readonly hidesImage?: true;
  /** Identifies the task's job and its version, for a writable volume that the job creates. */
  readonly jobVersion?: string;
}

/** A task group's Linux network namespace, which persists across agent restarts. */
export interface NetworkNamespace {
  /** The namespace file to join. */
  readonly path: string;
  /** The driver's reference to what keeps it alive, such as Docker's pause container. Null if only the client does. */
  readonly holder: string | null;
  /** The host name of its tasks, which is also listed in `/etc/hosts`. */
  readonly hostname: string;
}

/**
 * The IP address and ports that a task driver assigned to a task in a network that it manages, such as a Docker
 * network.
 */
export interface DriverNetwork {
  readonly address: string;
  /** The interface's MAC address and all its IP addresses, if the driver knows them. */
  readonly link?: { readonly mac: string; readonly addresses: readonly string[] };
  /** Whether services advertise this address by default. */
  readonly advertised: boolean;
  /** Port numbers by label, for ports from the driver's own configuration. */
  readonly ports: Readonly<Record<string, number>>;
}

/** Creates or joins a group's network namespace, for a driver whose runtime can't join one by path. */
export interface NetworkNamespaceManager {
  /** Whether to try `adopt` before `create`. */
  readonly mayAdopt: boolean;
  /**
   * Lets tasks join the namespace at `path`, which the client is still configuring. Returns null, leaving nothing behind,
   * if that is impossible and `create` must be used.
   */
  adopt(request: {
    readonly allocId: string;
    /** As in `TaskStart`. */
    readonly firstAllocId?: string | undefined;
    readonly hostname: string;
    readonly path: string;
  }): Promise<NetworkNamespace | null>;
  /**
   * Creates a namespace with only a loopback interface, replacing an earlier one of the allocation. It outlives the agent
   * and lasts until `destroy`.
   */
  create(request: { readonly allocId: string; readonly hostname: string }): Promise<NetworkNamespace>;
  /**
   * Removes a namespace, and succeeds if it is already gone. `namespace` is null if the agent was killed before it
   * recorded the result of `create`.
   */
  destroy(allocId: string, namespace: NetworkNamespace | null): Promise<void>;
}

/**
 * A task's start settings with no environment variables, user, mounts, devices or network. The client's task hooks add
 * to it.
 */
export const emptyTaskSetup: TaskSetup = { env: {}, user: null, mounts: [], devices: [], network: null };

/** Everything that a driver needs to start a task. */
export interface TaskStart extends TaskSetup {
  /** Unique for each start: `<allocId>/<task>/<8 hex>`. */
  readonly id: string;
  readonly allocId: string;
  /** Set if the task's container is kept when it stops. All starts of the task with this ID share the container. */
  readonly firstAllocId?: string;
  readonly taskName: string;
  readonly jobName: string;
  /** The task's job, group and node, for labels. */
  readonly owner: TaskOwner;
  /** Number of other tasks in the group. They can modify the shared directory while this one starts. */
  readonly siblings: number;
  /** The job's `user`, for drivers that resolve it in an image. Empty for the image's default. */
  readonly userName: string;
  /** The group's port mappings. */
  readonly ports: readonly AllocatedPortMapping[];
  /** The group's DNS settings. Null for the host's. */
  readonly dns: DNSConfig | null;
  /** The result of `parseConfig`. */
  readonly config: unknown;
  /** One of the `references` from `pullImage`, which the task runs whatever its tag means now. */
  readonly pinnedImage?: string;
  /** Whether the client runs the container's health check, so that its daemon must not. */
  readonly isCheckedByClient?: boolean;
  /** Whether the task has already run in this allocation. */
  readonly isRestart?: boolean;
  /** Whether a session gets the container's standard streams. Its input ends with that session's. */
  readonly isAttached?: boolean;
  readonly paths: TaskPaths;
  readonly resources: AllocatedTaskResources;
  readonly logs: LogConfig;
  /** How the task is stopped if the machine shuts down while no agent runs. An empty signal is the driver's default. */
  readonly stop?: { readonly signal: string; readonly timeoutMs: number };
}

/** The job, group and node that a task belongs to. */
export interface TaskOwner {
  readonly jobId: string;
  readonly namespace: string;
  /** The account of a confined job's namespace. */
  readonly confinedAs?: number;
  readonly groupName: string;
  readonly nodeId: string;
  readonly nodeName: string;
}

/** Cancellation and progress reporting for a task start, which may take minutes if something must be downloaded. */
export interface StartContext {
  /** Aborted when the task is no longer wanted. Work that can't be interrupted may continue. */
  readonly signal: AbortSignal;
  /** Reports progress as a task event. */
  readonly report: (message: string, details?: Readonly<Record<string, string>>) => void;
  /** A driver of host processes awaits this before it starts one, with its v2 cgroup if it has one. */
  readonly beforeProcess?: ((cgroup: string | undefined) => Promise<void>) | undefined;
  /** Whether the task's job is confined. */
  readonly isConfined?: boolean;
  /** For a task with `isAttached`: gets its standard streams, and resolves when its process may start. */
  readonly attach?: ((streams: ExecSession) => Promise<void>) | undefined;
}

/** A request to pull a task's image before the task has an allocation. */
export interface ImagePull {
  readonly namespace: string;
  readonly jobId: string;
  /** The result of `parseConfig`. */
  readonly config: unknown;
  /** As in `TaskStart`, or '' to resolve the tag. */
  readonly pinnedImage: string;
  /** Whether the registry is asked even if the node has the tag. */
  readonly refreshes: boolean;
  readonly signal: AbortSignal;
}

/** An image that a driver has pulled. */
export interface PulledImage {
  /** Its digests in the task's repository, as `repository@sha256:…`, or its ID if it has none. */
  readonly references: readonly string[];
  /** The paths that it declares with `VOLUME`. */
  readonly volumes: readonly string[];
  /** Its `CMD`, or its `ENTRYPOINT` if that has only options. */
  readonly command?: readonly string[];
}

/** An image's `HEALTHCHECK`. */
export interface ImageHealthcheck {
  /** Empty if it has none. */
  readonly command: readonly string[];
  readonly timing: Partial<TaskHealthcheck>;
}

/** The result of a health check that a container's daemon runs. */
export interface HealthcheckVerdict {
  readonly status: 'healthy' | 'unhealthy';
  readonly output: string;
}

/** The result of starting a task: the handle with which to recover it. */
export interface StartedTask {
  /** JSON value, stored by the client; `recover` gets it back. Small (< 4 KiB), no secrets. */
  readonly handle: unknown;
}

/** How a task or an exec command exited. */
export interface ExitResult {
  /** 128 + signal if a signal killed it, or -1 if unknown (see `error`). */
  readonly exitCode: number;
  /** The signal that killed it, or 0. */
  readonly signal: number;
  readonly oomKilled: boolean;
  /** Why the exit status is unknown. The task then counts as failed. */
  readonly error?: string;
  /** Why some of the task's output is missing from its log files. It does not make the task fail. */
  readonly logError?: string;
}

/** The rows and columns of the terminal of an exec session in a task. */
export interface TerminalSize {
  readonly rows: number;
  readonly columns: number;
}

/** A command to run in a task's environment. */
export interface TaskExec extends TaskSetup {
  /** The command and its arguments. It is resolved like the task's own command. */
  readonly command: readonly string[];
  /** Allocates a terminal of this size. Undefined for pipes. */
  readonly terminal?: TerminalSize | undefined;
  /** For a container: the user and working directory, where they are not empty, instead of its own. */
  readonly container?: { readonly user: string; readonly workDir: string; readonly isPrivileged?: boolean };
  readonly paths: Pick<TaskPaths, 'taskDir' | 'localDir'>;
}

/** A running command in a task. The caller must `kill` it or wait for it to exit. */
export interface ExecSession {
  /** Ending it sends end of input, even to a terminal. Write errors are ignored, since the process may close its input. */
  readonly stdin: Writable;
  /** Initially paused. Both output streams must be read, or the process blocks. */
  readonly stdout: Readable;
  /** Empty with a terminal. */
  readonly stderr: Readable;
  /** Resizes the terminal, if there is one. */
  resize(size: TerminalSize): void;
  /** Sends SIGKILL to the process and its descendants. It is idempotent. */
  kill(): void;
  /** Resolves when all its processes have exited. Output may remain to be read. Never rejects. */
  wait(): Promise<ExitResult>;
}

/** The named volumes that a driver keeps on the node's disk, such as Docker's. */
export interface NamedVolumes {
  /** Returns a volume's directory, or undefined if there is no such volume. @throws AppError if it is stored elsewhere */
  find(name: string): Promise<string | undefined>;
  /** Returns a directory on the disk that gets new volumes, or undefined if that is unknown. */
  root(): Promise<string | undefined>;
  /** Creates a volume and returns its directory. */
  create(name: string): Promise<string>;
  /** Whether any container that runs has it mounted, including those that are not tasks. */
  isMounted(name: string): Promise<boolean>;
  /** Removes a volume, unless a stopped container still refers to it. */
  remove(name: string): Promise<void>;
}

/**
 * The containers that a driver keeps when their tasks stop, by `TaskStart.firstAllocId`. `isIdle` returns whether no
 * allocation uses them. It is called at the last moment, and nothing is changed if it returns false.
 */
export interface KeptTasks {
  list(): Promise<string[]>;
  /** Kills those that run, and returns the number of tasks among them. */
  stop(firstAllocId: string, isIdle: () => boolean): Promise<number>;
  /** Returns where those that don't run use the disk, as `TaskDriver.diskFootprint` does. */
  footprints(firstAllocId: string, device: number): Promise<DiskFootprint[]>;
  /** Removes them with their files. */
  remove(firstAllocId: string, isIdle: () => boolean): Promise<void>;
}

/** A request for a copy of a running task that has no network, and shares no file with it. */
export interface ScratchRequest {
  /** An empty directory for the copy's files, which the caller deletes. */
  readonly directory: string;
  /** The directory of the volume that the copy gets empty. */
  readonly volume: string;
  readonly memoryLimitBytes: number;
  /** Returns a function that throws unless some more bytes may be written to a directory. */
  readonly guardSpace: (directory: string) => Promise<(bytes: number) => Promise<void>>;
}

/** A running copy of a task. */
export interface ScratchTask {
  /** Whether its memory limit is below the task's. */
  readonly hasLessMemory: boolean;
  exec(request: TaskExec): Promise<ExecSession>;
  /** Returns whether it runs, and otherwise its exit code and last output. */
  status(): Promise<{
    readonly isRunning: boolean;
    readonly isOutOfMemory: boolean;
    readonly exitCode: number;
    readonly output: string;
  }>;
}

/** The image of a running task, with its own settings. */
export interface ScratchImage {
  readonly id: string;
  readonly entrypoint: readonly string[];
  readonly env: readonly string[];
}

/** Runs the copies of tasks in which restores are rehearsed. A node has one at a time. */
export interface ScratchTasks {
  /** Returns the image that a task's copy would have. */
  imageOf(taskId: string): Promise<ScratchImage>;
  start(task: Pick<TaskStart, 'id' | 'paths'>, request: ScratchRequest): Promise<ScratchTask>;
  /** Kills and removes the copy, also that of an earlier agent. */
  remove(): Promise<void>;
}

/** A task driver: starts, signals, stops and recovers tasks of one kind, such as Docker containers. */
export interface TaskDriver {
  readonly name: string;
  readonly capabilities: DriverCapabilities;
  /** The user for tasks that name none. Undefined for the agent's or the image's user, and empty for always the agent's. */
  readonly defaultUser?: string;
  /**
   * Set if the driver's tasks can't join a network namespace by path. It then creates the namespace for the whole group,
   * and tasks of other drivers join that.
   */
  readonly namespaces?: NetworkNamespaceManager;
  /** Set if the driver keeps named volumes on the node. */
  readonly volumes?: NamedVolumes;
  /** Set if the driver keeps the containers of tasks with `firstAllocId`. */
  readonly kept?: KeptTasks | undefined;
  /** Set if restores can be rehearsed with the driver's tasks. */
  readonly scratch?: ScratchTasks;
  /**
   * Replaces `namespaces` if that depends on the task. Given its unchecked `config`, returns the scope, such as a Podman
   * socket, in which the group's namespace must be created, or undefined if the task can join any.
   */
  namespaceScope?(config: Readonly<Record<string, unknown>>): string | undefined;
  /** Returns the manager for a result of `namespaceScope`. */
  namespacesIn?(scope: string): NetworkNamespaceManager | undefined;
  /**
   * Checks the task's `config` block after interpolation.
   * @throws AppError `invalid` that names the key, what is wrong and what is allowed.
   */
  parseConfig(config: Readonly<Record<string, unknown>>): unknown;
  /**
   * Checks a reloaded plugin block; the returned function applies it. Only for drivers whose tasks share state. Other
   * drivers are replaced by a new instance.
   * @throws AppError `invalid`
   */
  prepareConfig?(config: Readonly<Record<string, unknown>>): () => void;
  fingerprint(signal: AbortSignal): Promise<DriverFingerprint>;
  /**
   * Starts a task, and resolves when its process exists.
   * @throws AppError if it can't be started; a retry may succeed after `unavailable`, `timeout` or `limit`
   */
  start(task: TaskStart, context?: StartContext): Promise<StartedTask>;
  /**
   * Applies the permission checks of `start` under the current plugin configuration, and changes nothing.
   * `withoutHostAccess` ignores the settings that give tasks access to the host, such as `allow_privileged`.
   * @throws AppError if the task would be denied
   */
  checkAllowed?(task: TaskStart, options: { readonly withoutHostAccess: boolean }): void;
  /** Downloads what `start` will need, such as an image. The task has no directories, secrets or network yet. */
  prefetch?(task: TaskStart, context: StartContext): Promise<void>;
  /** Pulls an image for a deployment, and keeps it for a while. @throws AppError as `start` does */
  pullImage?(request: ImagePull): Promise<PulledImage>;
  /**
   * Reattaches to a task after an agent restart. Returns true if it is running, and false if only its exit status remains.
   * `paths` are the current ones, so a copied directory never attaches to the original's task.
   * @throws AppError `not-found` if the task is gone and its exit was not recorded
   */
  recover(task: Pick<TaskStart, 'id' | 'paths'>, handle: unknown): Promise<boolean>;
  /** Resolves when the task has exited, even if that happened while no agent ran. Rejects only when aborted. */
  wait(taskId: string, signal: AbortSignal): Promise<ExitResult>;
  /**
   * Sends the signal (empty for the driver's default) to the main process, and kills all remaining processes after the
   * timeout. Resolves when the task is gone.
   */
  stop(taskId: string, options: { signal: string; timeoutMs: number }): Promise<void>;
  /** Signals the main process. @throws AppError `not-found` if it has exited, `invalid` for an unknown signal */
  signal(taskId: string, signal: string): Promise<void>;
  stats(taskId: string): Promise<TaskResourceUsage>;
  /** Returns where a task occupies the file system with this device number outside its allocation's directory. */
  diskFootprint?(taskId: string, device: number): Promise<DiskFootprint>;
  /** Returns the directory in which the driver's daemon keeps images, containers and volumes. */
  dataRoot?(): Promise<string | undefined>;
  /** Returns the cgroup file (`cgroup.freeze` or `freezer.state`) that freezes all of a task's processes, if it has one. */
  freezer?(taskId: string): Promise<string | undefined>;
  /** Returns the image of a task that was started or recovered. */
  imageOf?(taskId: string): TaskImage | undefined;
  /** Returns the health check of the image that a task runs. */
  imageHealthcheck?(taskId: string): Promise<ImageHealthcheck>;
  /** Returns the verdict of a task's daemon, if that runs the image's health check itself. */
  daemonVerdict?(taskId: string): Promise<HealthcheckVerdict | undefined>;
  /** Returns the path in a task's container of the program that repeats a health check, if it has that. */
  checkRepeater?(taskId: string): Promise<string | undefined>;
  /** Returns a running task's address in the driver's network, or a string that says why it has none. */
  network?(taskId: string): Promise<DriverNetwork | string>;
  /**
   * Starts a command with the task's directory, environment, cgroup and user. It is killed when the task exits.
   * @throws AppError `not-found` if the task has exited, `unsupported` without `capabilities.exec`, or as `start` does
   */
  exec(taskId: string, request: TaskExec): Promise<ExecSession>;
  /** Forgets the task and removes what the driver made for it, unless that is `kept`. Kills it first when it still runs. */
  destroy(taskId: string): Promise<void>;
  /**
   * Removes this node's leftover tasks and returns their number. It is called once the servers have listed the node's
   * allocations, and may keep using the callbacks afterwards. Drivers whose tasks all have a supervisor don't need it.
   * Recovery may still be under way: a task for which `isRecorded` is true must be kept, even if `recover` has not been
   * called for it yet.
   */
  sweep?(isKnown: (allocId: string) => boolean, isRecorded?: IsRecorded): Promise<number>;
  /**
   * Ends the driver's background work and connections, and leaves its tasks running. It is called after the client has
   * stopped. Another instance in the same process may then recover the tasks, so this one must never change them again.
   */
  close?(): Promise<void>;
}

/**
 * A callback with which a task driver asks whether the client still tracks a task ID, so that the task runs or may
 * still be recovered and must not be cleaned up.
 */
export type IsRecorded = (allocId: string, taskId: string) => boolean;
