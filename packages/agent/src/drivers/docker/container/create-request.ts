// SPDX-License-Identifier: MPL-2.0
// Builds the body of `POST /containers/create` for a task. Pure.

import { signalNumber } from '#base';
import type { DockerDevice, DockerTaskConfig } from '#model';
import { noMemoryLimit } from '#model';
import type { TaskStart } from '../../contract.ts';
import { containerCapabilities, podmanCapabilityLists } from '../config/capabilities.ts';
import { isNvidiaDevice } from '../config/permissions.ts';
import type { DockerPluginConfig } from '../config/plugin-config.ts';
import { engineMounts } from './engine-mounts.ts';
import { containerLabels } from './labels.ts';
import type { ContainerMounts } from './mounts.ts';
import { containerNetworking } from './networking.ts';
import type { LaunchConfig } from './secret-env.ts';

const megabyte = 1024 * 1024;
/** The daemon's log buffers output until the agent has copied it. It loses part of a burst that spans two rotations. */
const defaultLogging = { Type: 'json-file', Config: { 'max-size': '20m', 'max-file': '2' } };
/**
 * Has containerd run a container under the shim process of another, as it does in a Kubernetes pod. A shim is most of a
 * pause container's cost. Docker passes annotations on since version 24, and ignores them before.
 */
const shimGroupAnnotation = 'io.containerd.runc.v2.group';

/**
 * Everything from which the request to create a task's Docker container is built: the task, its image and mounts, and
 * the task and plugin configuration.
 */
export interface CreateInput {
  readonly task: TaskStart;
  readonly config: LaunchConfig;
  readonly plugin: DockerPluginConfig;
  readonly image: string;
  readonly mounts: ContainerMounts;
  readonly isPodman: boolean;
  /** MHz of one core */
  readonly coreMhz: number;
  /** The cgroup of all tasks, in the notation of the daemon's cgroup driver. Undefined for the daemon's default. */
  readonly cgroupParent?: string | undefined;
  /** The ID of the pause container that holds the group's network. */
  readonly holderId?: string | undefined;
}

/**
 * Builds the body of Docker's create request for a task.
 * @throws AppError if the configuration is invalid or not allowed on this client
 */
export function containerCreateRequest(input: CreateInput): Readonly<Record<string, unknown>> {
  const { task, config, plugin } = input;
  const network = containerNetworking(config, task);
  const command = [...(config.command === '' ? [] : [config.command]), ...config.args];
  const healthcheck =
    config.healthchecks.disable || task.isCheckedByClient ? ['NONE'] : config.healthcheckTest;
  return {
    Image: input.image,
    ...(command.length > 0 ? { Cmd: command } : {}),
    ...(config.entrypoint === null ? {} : { Entrypoint: config.entrypoint }),
    Env: Object.entries({ ...task.env, ...network.env }).map(([name, value]) => `${name}=${value}`),
    User: task.userName,
    WorkingDir: config.work_dir,
    Tty: config.tty,
    OpenStdin: config.interactive,
    ...(task.isAttached && { StdinOnce: true, AttachStdin: true }),
    // The daemon uses these when it shuts down.
    ...(task.stop?.signal ? { StopSignal: String(signalNumber(task.stop.signal)) } : {}),
    ...(task.stop ? { StopTimeout: Math.ceil(task.stop.timeoutMs / 1000) } : {}),
    ...(healthcheck ? { Healthcheck: { Test: healthcheck } } : {}),
    Labels: containerLabels(task, { own: config.labels, extra: plugin.extra_labels }),
    ...network.container,
    HostConfig: {
      ...hostConfig(input),
      ...resourcesOf(input),
      ...securityOf(config, plugin, input),
      ...network.host,
    },
    NetworkingConfig: network.networkingConfig,
  };
}

/**
 * Returns the part of a create request that must be unchanged for a kept container to start again. The launcher supplies
 * the values of variables, and the agent stops the container itself.
 */
export function keptDefinition(
  request: Readonly<Record<string, unknown>>,
  { env, owner, taskName }: TaskStart,
): unknown {
  const { Labels: _labels, Env: _env, StopSignal: _signal, StopTimeout: _timeout, ...settings } = request;
  const names = Object.keys(env).filter((name) => !name.startsWith('NOMAD_'));
  return [owner.namespace, owner.jobId, owner.groupName, taskName, names.sort(), settings];
}

function hostConfig({
  task,
  config,
  plugin,
  mounts,
  isPodman,
  cgroupParent,
  holderId,
}: CreateInput): Readonly<Record<string, unknown>> {
  const optional = {
    Init: config.init || undefined,
    Runtime: config.runtime || (task.devices.some(isNvidiaDevice) ? plugin.nvidia_runtime : undefined),
    Isolation: config.isolation || undefined,
    ShmSize: config.shm_size || undefined,
    IpcMode: config.ipc_mode || undefined,
    PidMode: config.pid_mode || undefined,
    UTSMode: config.uts_mode || undefined,
    UsernsMode: config.userns_mode || undefined,
    CgroupnsMode: config.cgroupns || undefined,
    CgroupParent: cgroupParent,
  };
  return {
    ...optional,
    // Another runtime may need a shim of its own.
    ...(holderId && !optional.Runtime && { Annotations: { [shimGroupAnnotation]: holderId } }),
    ...engineMounts(mounts, { isPodman }),
    // Also when it is 0, so that the container does not inherit the engine's protection from the OOM killer.
    OomScoreAdj: config.oom_score_adj,
    Devices: [
      ...config.devices.map(deviceOf),
      ...task.devices
        .filter((node) => !isNvidiaDevice(node))
        .map((host_path) => deviceOf({ host_path, container_path: '', cgroup_permissions: 'rw' })),
    ],
    LogConfig: loggingOf(config, plugin),
    ReadonlyRootfs: config.readonly_rootfs,
    GroupAdd: config.group_add,
    StorageOpt: config.storage_opt,
    Sysctls: config.sysctl,
    Ulimits: Object.entries(config.ulimit).map(([name, value]) => ulimitOf(name, value)),
  };
}

function deviceOf({ host_path, container_path, cgroup_permissions }: DockerDevice): object {
  return {
    PathOnHost: host_path,
    PathInContainer: container_path === '' ? host_path : container_path,
    CgroupPermissions: cgroup_permissions,
  };
}

/** The task's logging configuration overrides the plugin's. */
function loggingOf(config: DockerTaskConfig, plugin: DockerPluginConfig): object {
  for (const { type, driver, config: options } of [config.logging, plugin.logging]) {
    const name = type === '' ? driver : type;
    if (name !== '' && name !== defaultLogging.Type) return { Type: name, Config: options };
    // Without `max-size`, Docker lets the file grow until the disk is full.
    if (name !== '' || Object.keys(options).length > 0)
      return {
        ...defaultLogging,
        Config: { ...(!options['max-size'] && defaultLogging.Config), ...options },
      };
  }
  return defaultLogging;
}

/** Parses a ulimit such as `nofile = "2048:4096"` into its soft and hard values. */
function ulimitOf(name: string, value: string): object {
  const [soft = '', hard = soft] = value.split(':');
  return { Name: name, Soft: Number(soft), Hard: Number(hard) };
}

function resourcesOf({ config, task, coreMhz }: CreateInput): Readonly<Record<string, unknown>> {
  const { Cpu, Memory } = task.resources;
  const hard = Math.max(config.memory_hard_limit, Memory.MemoryMaxMB);
  const isUnlimited = hard === 0 && Memory.MemoryMaxMB === noMemoryLimit;
  const limit = isUnlimited ? 0 : (hard > 0 ? hard : Memory.MemoryMB) * megabyte;
  const cores = Cpu.ReservedCores ?? [];
  const period = config.cpu_cfs_period;
  return {
    // The daemon's minimum is 2.
    CpuShares: Cpu.CpuShares > 0 ? Math.max(2, Cpu.CpuShares) : 0,
    CpusetCpus: cores.length > 0 ? cores.join(',') : config.cpuset_cpus,
    ...(config.cpu_cfs_quota > 0
      ? { CpuPeriod: period, CpuQuota: Math.max(1_000, config.cpu_cfs_quota) }
      : {}),
    ...(config.cpu_hard_limit && coreMhz > 0
      ? { CpuPeriod: period, CpuQuota: Math.max(1_000, Math.round((period * Cpu.CpuShares) / coreMhz)) }
      : {}),
    Memory: limit,
    // Equal to the memory limit, which disables swap.
    MemorySwap: limit,
    MemoryReservation:
      hard > 0 || isUnlimited ? Math.min(hard || Memory.MemoryMB, Memory.MemoryMB) * megabyte : 0,
  };
}

function securityOf(
  config: DockerTaskConfig,
  plugin: DockerPluginConfig,
  { isPodman }: Pick<CreateInput, 'isPodman'>,
): Readonly<Record<string, unknown>> {
  const { privileged, cap_add: add, cap_drop: drop } = config;
  const pids = config.pids_limit === 0 ? plugin.pids_limit : config.pids_limit;
  const limits = pids > 0 ? { PidsLimit: pids } : {};
  if (privileged) return { ...limits, Privileged: true, SecurityOpt: config.security_opt };
  const capabilities = containerCapabilities({
    allowed: plugin.allow_caps,
    add,
    drop,
    driver: plugin.driver,
  });
  // A task that adds capabilities may rely on file capabilities, which no-new-privileges would block.
  const isExplicit = config.security_opt.some((option) => option.startsWith('no-new-privileges'));
  const options = isExplicit || add.length > 0 ? [] : ['no-new-privileges'];
  return {
    ...limits,
    ...(isPodman ? podmanCapabilityLists(capabilities, add) : { CapDrop: ['ALL'], CapAdd: capabilities }),
    SecurityOpt: [...options, ...config.security_opt],
  };
}
