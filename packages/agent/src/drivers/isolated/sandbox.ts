// SPDX-License-Identifier: MPL-2.0
// The container in which the exec, java and qemu drivers run a task: the task's directory as its root, with its own
// processes, limits and system call filter. An OCI runtime creates it.

import { existsSync, readFileSync, statSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { AppError } from '#base';
import type { UserIdentity } from '#supervisor';
import type { Mount, TaskStart } from '../contract.ts';
import type { DriverDependencies } from '../driver-factory.ts';
import { cgroupName, type ExecProcessSpec, type TaskProcess } from '../supervised/supervised-driver.ts';
import { boundingSet } from './capabilities.ts';
import { tryContainer } from './container-probe.ts';
import {
  containerExecCommand,
  findRuntime,
  lastRuntimeError,
  prepareContainer,
  readSeccompFilter,
  removeContainer,
} from './container-runtime.ts';
import { checkMountPoints, parentsFirst } from './mount-points.ts';
import { type ContainerDevice, type ContainerSpec, ociConfig } from './oci-config.ts';
import { type HostMounts, maskedPaths, stillMasked } from './root-mounts.ts';
import { compileSeccompFilter } from './seccomp/call-filter.ts';
import { ownMounts } from './seccomp/call-policy.ts';
import { buildLayers, isReplaced, planLayers } from './task-layers.ts';
import { containerLimitsOf } from './task-resources.ts';

/**
 * The plugin settings that apply to all OCI containers of the exec, java or qemu driver: `no_pivot_root` and the
 * process limit.
 */
export interface SandboxOptions {
  readonly noPivotRoot: boolean;
  /** Maximum number of processes and threads of a task; 0: no limit. */
  readonly pidsLimit: number;
}

/**
 * The user, cgroup, capabilities, host mounts and namespace modes that the exec, java or qemu driver chooses for one
 * task's OCI container.
 */
export interface SandboxSpec {
  readonly user: UserIdentity;
  readonly cgroup: string;
  /** Lower case, without `CAP_`. */
  readonly capabilities: readonly string[];
  /** What the task sees of the host. */
  readonly directories: HostMounts;
  readonly hostPids: boolean;
  readonly hostIpc: boolean;
}

/** Prepares and removes the OCI containers of exec, java and qemu tasks. */
export class Sandbox {
  readonly #options: SandboxOptions;
  readonly #deps: DriverDependencies;
  /** The runtime that the last fingerprint found. */
  #runtime: string | undefined;
  /** The runtime that has created a container on this host. */
  #proven: string | undefined;
  #lastRules: { readonly of: string; readonly seccompFilter: string | undefined } | undefined;

  constructor(options: SandboxOptions, deps: DriverDependencies) {
    this.#options = options;
    this.#deps = deps;
  }

  /** @throws AppError that says what the host lacks. */
  async detect(): Promise<void> {
    if (process.getuid?.() !== 0)
      throw new AppError('denied', 'only an agent that runs as root can create containers: start it as root');
    this.#runtime = await findRuntime(process.env['PATH']);
  }

  /** Creates a trial container, once for each runtime. @throws AppError with the runtime's error. */
  async prove(): Promise<void> {
    const runtime = await this.#findRuntime();
    if (this.#proven === runtime) return;
    await tryContainer(this.#deps.supervisor, { runtime, noPivotRoot: this.#options.noPivotRoot });
    this.#proven = runtime;
  }

  /** Writes the container's configuration, and returns how the supervisor starts it. */
  async prepare(
    task: TaskStart,
    spec: SandboxSpec,
  ): Promise<Pick<TaskProcess, 'container' | 'seccompFilter'>> {
    const { paths } = task;
    const { user, directories, hostPids, hostIpc } = spec;
    const { noPivotRoot, pidsLimit } = this.#options;
    const shared: Mount = {
      source: paths.sharedDir,
      target: '/alloc',
      readOnly: false,
      propagation: 'private',
    };
    const mounts = { host: directories.mounts, task: parentsFirst([shared, ...task.mounts]) };
    const [runtime, own] = await Promise.all([
      this.#findRuntime(),
      this.#deps.supervisor.forRuntime(spec.cgroup),
      mkdir(paths.stateDir, { recursive: true, mode: 0o700 }),
      checkMountPoints(paths.taskDir, mounts),
    ]);
    const hidden = [...directories.masked, ...maskedPaths(this.#deps.privatePaths ?? [], directories.mounts)];
    const masked = stillMasked(hidden, task.mounts);
    const layers = await planLayers({ paths, host: mounts.host, mounts: task.mounts });
    const host = await buildLayers(layers, { paths, host: mounts.host });
    const bounding = boundingSet(readFileSync('/proc/self/status', 'latin1'));
    const capabilities = spec.capabilities.filter((name) => bounding.has(name));
    const seccompFilter = this.#seccompFilter(capabilities);
    const config = ociConfig({
      rootDir: paths.taskDir,
      helper: own.helper,
      user,
      capabilities,
      mounts: [...host, ...mounts.task],
      masked: masked.filter((path) => !isReplaced(layers, path)),
      devices: task.devices.map(deviceOf),
      network: task.network,
      hostPids,
      hostIpc,
      lacksMessageQueues: hostIpc && !existsSync('/dev/mqueue'),
      cgroup: own.cgroup?.name,
      limits: containerLimitsOf(task.resources, {
        processes: pidsLimit,
        noSwap: own.cgroup?.canLimitSwap ?? false,
      }),
      seccompFilter,
    });
    const container = await prepareContainer(paths.stateDir, { runtime, config, seccompFilter, noPivotRoot });
    return { container, seccompFilter };
  }

  /** Like `prepare`, for a container with a user namespace and its own root, which sees nothing of the allocation. */
  async prepareUnprivileged(
    { paths, mounts, network, resources }: TaskStart,
    {
      cgroup,
      host,
      ...spec
    }: Pick<SandboxSpec, 'user' | 'cgroup' | 'capabilities'> &
      Required<Pick<ContainerSpec, 'ids' | 'rootDir'>> & { readonly host: readonly Mount[] },
  ): Promise<Pick<TaskProcess, 'container' | 'seccompFilter'>> {
    const { noPivotRoot, pidsLimit } = this.#options;
    const own = await this.#deps.supervisor.forRuntime(cgroup);
    const seccompFilter = this.#seccompFilter(
      spec.capabilities.map((name) => (name === 'sys_admin' ? ownMounts : name)),
    );
    const config = ociConfig({
      ...spec,
      helper: own.helper,
      mounts: [...host, ...mounts],
      masked: maskedPaths(this.#deps.privatePaths ?? [], host),
      devices: [],
      network,
      hostPids: false,
      hostIpc: false,
      cgroup: own.cgroup?.name,
      limits: containerLimitsOf(resources, {
        processes: pidsLimit,
        noSwap: own.cgroup?.canLimitSwap ?? false,
      }),
      seccompFilter,
    });
    const runtime = await this.#findRuntime();
    const container = await prepareContainer(paths.stateDir, { runtime, config, seccompFilter, noPivotRoot });
    return { container, seccompFilter };
  }

  /** Returns how the supervisor starts another process in a task's container. */
  async enter(stateDir: string): Promise<Pick<ExecProcessSpec, 'runtime' | 'seccompFilter'>> {
    return {
      runtime: containerExecCommand(stateDir, await this.#findRuntime()),
      seccompFilter: await readSeccompFilter(stateDir),
    };
  }

  async remove(taskId: string, stateDir: string): Promise<void> {
    await removeContainer(stateDir);
    await this.#deps.supervisor.removeCgroup(cgroupName(taskId));
  }

  /** Caches the last filter, because nearly all tasks have the same capabilities. */
  #seccompFilter(capabilities: readonly string[]): string | undefined {
    const of = capabilities.join();
    if (this.#lastRules?.of !== of)
      this.#lastRules = { of, seccompFilter: compileSeccompFilter(capabilities, process.arch) };
    return this.#lastRules.seccompFilter;
  }

  async #findRuntime(): Promise<string> {
    this.#runtime ??= await findRuntime(process.env['PATH']);
    return this.#runtime;
  }
}

/**
 * Rethrows the error of a sandboxed task that failed to start, with the OCI runtime's own message if the runtime caused
 * it.
 */
export async function explainStartFailure(error: unknown, stateDir: string): Promise<never> {
  const failure = AppError.from(error);
  if (failure.context?.['step'] !== 'runtime') throw error;
  const reason = (await lastRuntimeError(stateDir)) || failure.message;
  throw new AppError('unavailable', `the task's container could not be created: ${reason}`, { cause: error });
}

/** @throws AppError `unavailable` when the device is gone. */
function deviceOf(path: string): ContainerDevice {
  const stats = statSync(path, { throwIfNoEntry: false });
  if (!stats?.isCharacterDevice()) throw new AppError('unavailable', `the device ${path} is gone`);
  const { rdev } = stats;
  return { path, major: (rdev >> 8) & 0xfff, minor: (rdev & 0xff) | ((rdev >> 12) & 0xfff00) };
}
