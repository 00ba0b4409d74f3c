// SPDX-License-Identifier: MPL-2.0
// The base of the exec and java drivers, which run a command in a sandbox. A subclass says which command a task is.

import { AppError } from '#base';
import {
  allowsRoot,
  type IsolationConfig,
  sandboxUser,
  type UserPolicy,
  userAttributes,
  userPolicy,
} from '#model';
import { lookUpIdentity } from '#supervisor';
import type {
  DriverCapabilities,
  Mount,
  StartContext,
  StartedTask,
  TaskExec,
  TaskStart,
} from '../contract.ts';
import type { DriverDependencies } from '../driver-factory.ts';
import { commandCandidates, makeExecutable } from '../supervised/command-path.ts';
import { checkDeniedIds } from '../supervised/denied-ids.ts';
import {
  type ExecProcessSpec,
  type ExecTarget,
  SupervisedDriver,
  type TaskProcess,
} from '../supervised/supervised-driver.ts';
import { sandboxCapabilities } from './capabilities.ts';
import { containerNamespaces } from './container-runtime.ts';
import { type IsolationPlugin, taskIsolation } from './isolation-config.ts';
import { hostMounts, hostPathOf } from './root-mounts.ts';
import { explainStartFailure, Sandbox, type SandboxSpec } from './sandbox.ts';
import { planLayers } from './task-layers.ts';
import { createWorkDir } from './work-dir.ts';

/** The task's own directories as it sees them. */
const inside = { taskDir: '/', localDir: '/local' };

/** Base class of the drivers that run a command in an OCI sandbox: exec and java. */
export abstract class IsolatedDriver extends SupervisedDriver {
  readonly defaultUser = sandboxUser;
  readonly capabilities: DriverCapabilities = {
    sendSignals: true,
    exec: true,
    fsIsolation: 'chroot',
    mounts: true,
    networks: true,
  };
  readonly #plugin: IsolationPlugin;
  readonly #sandbox: Sandbox;

  constructor(plugin: IsolationPlugin, deps: DriverDependencies) {
    super({ enabled: plugin.enabled, noCgroups: false }, deps);
    this.#plugin = plugin;
    this.#sandbox = new Sandbox({ noPivotRoot: plugin.no_pivot_root, pidsLimit: plugin.pids_limit }, deps);
  }

  /** Validates a task's isolation settings. Subclasses call it from `parseConfig`. @throws AppError if they are not allowed */
  protected checkIsolation(config: IsolationConfig): void {
    this.#privileges(config, { isRoot: false });
  }

  /** Directories of the host that the task's command needs besides the usual ones. */
  protected async ownMounts(): Promise<readonly Mount[]> {
    return [];
  }

  /** Publishes what the operator allows, so that a job that needs more is rejected before it is placed. */
  protected override async detect(): Promise<Readonly<Record<string, string>>> {
    await this.#sandbox.detect();
    const { allow_caps, allow_host_namespaces, default_pid_mode, default_ipc_mode } = this.#plugin;
    const isShared = [default_pid_mode, default_ipc_mode].includes('host');
    return {
      [`driver.${this.name}.caps`]: allow_caps.join(','),
      ...(allow_host_namespaces ? { [`driver.${this.name}.host_namespaces.enabled`]: 'true' } : {}),
      ...(isShared ? { [`driver.${this.name}.host_namespaces.default`]: 'true' } : {}),
      ...userAttributes(this.name, this.#users),
    };
  }

  protected override async prepare(): Promise<void> {
    await super.prepare();
    // A mistake in `chroot_env` makes the driver unhealthy, so that no task is placed here only to fail.
    hostMounts(this.deps.chroot ?? {});
    await this.#sandbox.prove();
  }

  override checkAllowed(task: TaskStart, options: { readonly withoutHostAccess: boolean }): void {
    super.checkAllowed(task, options);
    const config = task.config as IsolationConfig;
    if (task.user) checkDeniedIds(this.#plugin, task.user);
    const { hostPids, hostIpc } = this.#privileges(config, { isRoot: task.user?.uid === 0 });
    // The job does not show what the task got from an earlier default of the client.
    const own = containerNamespaces(task.paths.stateDir);
    for (const [type, mayShare] of Object.entries({ pid: hostPids, ipc: hostIpc })) {
      if (own && !own.includes(type) && !mayShare)
        throw new AppError(
          'denied',
          `it shares the host's ${type.toUpperCase()} namespace, which is no longer the default; restart the task to isolate it`,
        );
    }
    if (options.withoutHostAccess)
      taskIsolation(this.name, config, { ...this.#plugin, allow_host_namespaces: false });
  }

  override async start(task: TaskStart, context?: StartContext): Promise<StartedTask> {
    const { mounts: host } = hostMounts(this.deps.chroot ?? {});
    const { hidden } = await planLayers({ paths: task.paths, host, mounts: task.mounts });
    if (hidden.length > 0)
      context?.report(
        `A mount at ${hidden.slice(0, 10).join(', ')} hides the task's own files there: put them in local/`,
      );
    // ssh and the JVM ignore HOME, so the directory has to be where /etc/passwd says.
    const { paths, user } = task;
    if (context?.isConfined && user)
      await createWorkDir(user.home, {
        paths,
        user,
        mounts: [...host, ...(await this.ownMounts()), ...task.mounts],
      });
    return await super
      .start(task, context)
      .catch((error: unknown) => explainStartFailure(error, task.paths.stateDir));
  }

  protected override async processOf(task: TaskStart, cgroup: string): Promise<TaskProcess> {
    const config = task.config as IsolationConfig;
    const args = await this.commandOf(config);
    const user = task.user ?? (await lookUpIdentity(sandboxUser));
    checkDeniedIds(this.#plugin, user);
    const command = commandsOf(args[0], task.env);
    await makeExecutable(
      [command].flat().map((path) => hostPathOf(path, task.paths)),
      task.paths,
    );
    const { mounts, masked } = hostMounts(this.deps.chroot ?? {});
    const directories = { mounts: [...mounts, ...(await this.ownMounts())], masked };
    if (config.work_dir)
      await createWorkDir(config.work_dir, {
        paths: task.paths,
        user,
        mounts: [...directories.mounts, ...task.mounts],
      });
    const container = await this.#sandbox.prepare(task, {
      user,
      cgroup,
      directories,
      ...this.#privileges(config, { isRoot: user.uid === 0 }),
    });
    return { command, args, workDir: config.work_dir || inside.taskDir, identity: user, ...container };
  }

  protected override async execProcessOf(
    request: TaskExec,
    { stateDir, isAdopted }: ExecTarget,
  ): Promise<ExecProcessSpec> {
    if (isAdopted)
      throw new AppError(
        'unsupported',
        // The reason of a WebSocket close frame is limited to 123 bytes.
        'the task was migrated from Nomad: nothing can be started in its container before "serai alloc restart"',
      );
    return {
      command: commandsOf(request.command[0] ?? '', request.env),
      workDir: inside.taskDir,
      ...(await this.#sandbox.enter(stateDir)),
    };
  }

  protected override async cleanUp(taskId: string, stateDir: string): Promise<void> {
    await this.#sandbox.remove(taskId, stateDir);
  }

  get #users(): UserPolicy {
    return userPolicy(this.deps.clientOptions ?? {}, { driver: this.name, isSandboxed: true });
  }

  #privileges(
    config: IsolationConfig,
    { isRoot }: { readonly isRoot: boolean },
  ): Pick<SandboxSpec, 'capabilities' | 'hostPids' | 'hostIpc'> {
    const { hostPids, hostIpc, capAdd: add, capDrop: drop } = taskIsolation(this.name, config, this.#plugin);
    const request = {
      allowed: this.#plugin.allow_caps,
      add,
      drop,
      isRoot,
      mayBeRoot: allowsRoot(this.#users),
    };
    return { hostPids, hostIpc, capabilities: sandboxCapabilities(request, this.name) };
  }
}

/** The paths at which the command may be, as the task sees them. */
function commandsOf(command: string, env: Readonly<Record<string, string>>): string | [string, ...string[]] {
  if (command.startsWith('/')) return command;
  const [first = command, ...others] = commandCandidates(command, { ...inside, env });
  return [first, ...others];
}
