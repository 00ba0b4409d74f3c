// SPDX-License-Identifier: MPL-2.0
// Builds the body of Podman's own `POST /libpod/containers/create` from the request that the Docker driver would send.
// Podman's Docker-compatible route can't limit the log's size or choose the init binary. Pure.

import { type PodmanTaskConfig, parsePodmanSize, splitExtraHost } from '#model';
import type { TaskStart } from '../contract.ts';
import { type CreateInput, containerCreateRequest } from '../docker/container/create-request.ts';
import { containerName } from '../docker/container/labels.ts';
import type { BindMount } from '../docker/container/mounts.ts';
import type { TranslatedConfig } from './podman-task.ts';

const megabyte = 1024 * 1024;
/**
 * Maximum size in bytes of the file in which Podman buffers a container's output until the agent has copied it. Podman
 * then empties it.
 */
const maxPodmanLogBytes = 40 * 1024 * 1024;
/** RLIM_INFINITY, which a JavaScript number can't hold. */
const unlimited = (JSON as JSON & { rawJSON(text: string): unknown }).rawJSON('18446744073709551615');

/** Everything from which the request to create a task's Podman container is built. */
export interface SpecInput extends Pick<CreateInput, 'plugin' | 'image' | 'coreMhz' | 'cgroupParent'> {
  readonly task: TaskStart & { readonly config: TranslatedConfig };
  readonly imageName: string;
  readonly binds: readonly BindMount[];
  /** The path of the network namespace to join, if it is the group's or another container's. */
  readonly netns: string | undefined;
  readonly isRootless: boolean;
  /** The plugin's `dns_servers`, for tasks that have none. */
  readonly dnsServers: readonly string[];
}

type Spec = Readonly<Record<string, unknown>>;
type Strings = readonly string[];

/** The parts of Docker's create request that are carried over. */
interface DockerRequest {
  readonly StopSignal?: string;
  readonly StopTimeout?: number;
  readonly Cmd?: Strings;
  readonly Entrypoint?: Strings;
  readonly Env: Strings;
  readonly Labels: Readonly<Record<string, string>>;
  readonly HostConfig: {
    readonly CapAdd?: Strings;
    readonly CapDrop?: Strings;
    readonly SecurityOpt: Strings;
    readonly Memory: number;
    readonly MemoryReservation: number;
    readonly CpuShares: number;
    readonly CpusetCpus: string;
    readonly CpuPeriod?: number;
    readonly CpuQuota?: number;
    readonly PidsLimit?: number;
    readonly Ulimits: readonly { readonly Name: string; readonly Soft: number; readonly Hard: number }[];
    readonly LogConfig: { readonly Type: string; readonly Config: Readonly<Record<string, string>> };
    readonly PortBindings?: Readonly<Record<string, readonly { HostIp: string; HostPort: string }[]>>;
  };
}

type HostConfig = DockerRequest['HostConfig'];

/**
 * Builds the body of Podman's create request for a task.
 * @throws AppError if the configuration is invalid or not allowed on this client
 */
export function podmanContainerSpec(input: SpecInput): Spec {
  const { task } = input;
  const { config } = task;
  const { podman } = config;
  const { HostConfig: host, ...docker } = containerCreateRequest({
    ...input,
    // Podman joins the group's network by its path, so it needs no holder.
    task: { ...task, network: task.network && { ...task.network, holder: '' } },
    config,
    mounts: { binds: [], others: [], unshared: [] },
    isPodman: true,
  }) as unknown as DockerRequest;
  const { Type: logDriver, Config: logOptions } = host.LogConfig;
  return {
    name: containerName(task.taskName, task.allocId),
    image: input.image.replace(/^sha256:/, ''),
    raw_image_name: input.imageName,
    command: docker.Cmd,
    entrypoint: docker.Entrypoint,
    env: Object.fromEntries(docker.Env.map(splitAt('='))),
    // An image can carry the label too.
    labels: { ...docker.Labels, 'io.containers.autoupdate': 'disabled' },
    user: task.userName,
    work_dir: config.work_dir,
    terminal: config.tty,
    hostname: podman.hostname || task.network?.hostname,
    init: config.init,
    init_path: config.init ? podman.init_path : '',
    // Podman would otherwise pass on its own environment and notification socket, and give an init system its cgroup.
    httpproxy: false,
    env_host: false,
    sdnotifyMode: 'ignore',
    systemd: String(config.privileged),
    log_configuration:
      logDriver === 'journald'
        ? { driver: logDriver, options: logOptions }
        : { driver: 'k8s-file', size: maxPodmanLogBytes },
    mounts: [...sysMountOf(input), ...input.binds.map(bindOf), ...podman.tmpfs.map(tmpfsOf)],
    devices: [...podman.devices, ...task.devices.map((node) => `${node}:rw`)].map((path) => ({ path })),
    shm_size: config.shm_size || undefined,
    sysctl: config.sysctl,
    cgroup_parent: input.cgroupParent,
    stop_signal: docker.StopSignal === undefined ? undefined : Number(docker.StopSignal),
    stop_timeout: docker.StopTimeout,
    ...limitsOf(input, host),
    ...securityOf(podman, host),
    ...networkOf(input, host),
  };
}

/** Splits a string at the first separator. */
const splitAt =
  (separator: string) =>
  (text: string): [string, string] => {
    const [first = '', ...rest] = text.split(separator);
    return [first, rest.join(separator)];
  };

function bindOf({ source, target, options }: Pick<BindMount, 'source' | 'target' | 'options'>): Spec {
  const kind = options.includes('bind') || options.includes('rbind') ? [] : ['rbind'];
  return { type: 'bind', source, destination: target, options: [...new Set([...kind, ...options])] };
}

function tmpfsOf(entry: string): Spec {
  const [destination, options] = splitAt(':')(entry);
  return { type: 'tmpfs', source: 'tmpfs', destination, options: options === '' ? [] : options.split(',') };
}

function limitsOf({ task, isRootless }: SpecInput, host: HostConfig): Spec {
  const { memory_reservation, memory_swap, memory_swappiness, oom_score_adj } = task.config.podman;
  const reservation = parsePodmanSize(memory_reservation) ?? host.MemoryReservation;
  const limitOf = (value: number): unknown => (value < 0 ? unlimited : value);
  return {
    resource_limits: {
      memory: {
        limit: host.Memory || undefined,
        reservation: Math.min(reservation, task.resources.Memory.MemoryMB * megabyte) || undefined,
        // Equal to the memory limit, it disables swap.
        swap: memory_swap === '-1' ? -1 : (parsePodmanSize(memory_swap) ?? host.Memory) || undefined,
        swappiness: memory_swappiness < 0 ? undefined : memory_swappiness,
      },
      cpu: {
        shares: host.CpuShares || undefined,
        cpus: host.CpusetCpus,
        period: host.CpuPeriod,
        quota: host.CpuQuota,
      },
      pids: { limit: host.PidsLimit ?? -1 },
    },
    r_limits: host.Ulimits.map(({ Name, Soft, Hard }) => ({
      type: Name,
      soft: limitOf(Soft),
      hard: limitOf(Hard),
    })),
    // A user can't lower the score that the Podman service has.
    oom_score_adj: isRootless && oom_score_adj === 0 ? undefined : oom_score_adj,
  };
}

function securityOf(config: PodmanTaskConfig, host: HostConfig): Spec {
  const options = host.SecurityOpt.map(splitAt('='));
  const valuesOf = (key: string): string[] =>
    options.filter(([name]) => name === key).map(([, value]) => value);
  const [, size] = /^auto(?::size=(\d+))?$/.exec(config.userns) ?? [];
  const isAuto = config.userns.startsWith('auto');
  return {
    privileged: config.privileged,
    // Podman rejects `ALL` in both lists.
    cap_drop: host.CapAdd?.includes('ALL') ? [] : host.CapDrop,
    cap_add: host.CapAdd,
    no_new_privileges: host.SecurityOpt.some((option) => /^no-new-privileges([:=]true)?$/.test(option)),
    apparmor_profile: config.apparmor_profile || valuesOf('apparmor').at(-1),
    selinux_opts: [...config.selinux_opts, ...valuesOf('label')],
    seccomp_profile_path: valuesOf('seccomp').at(-1),
    mask: valuesOf('mask').flatMap((paths) => paths.split(':')),
    unmask: valuesOf('unmask').flatMap((paths) => paths.split(':')),
    procfs_opts: valuesOf('proc-opts').flatMap((list) => list.split(',')),
    read_only_filesystem: config.readonly_rootfs,
    ipcns: namespaceOf(config.ipc_mode),
    userns: namespaceOf(config.userns),
    idmappings: isAuto ? { AutoUserNs: true, AutoUserNsOpts: { Size: Number(size ?? 0) } } : undefined,
  };
}

/** Converts a mode such as `host` or `ns:/path` to Podman's description of a namespace. */
function namespaceOf(mode: string): Spec | undefined {
  const [name, value] = splitAt(':')(mode);
  const renamed = name === 'ns' ? 'path' : name === 'nomap' ? 'no-map' : name;
  return mode === '' ? undefined : { nsmode: renamed, value };
}

/**
 * Podman sets its default network sysctls in a namespace that is joined by path, which a container with its own user
 * namespace may not do. It skips them if the container names the namespace's holder.
 */
function holderToJoin({ task, isRootless }: SpecInput): Spec | undefined {
  const holder = task.network?.holder;
  const hasOwnUsers = /^(keep-id|nomap|auto)/.test(task.config.podman.userns);
  return isRootless && hasOwnUsers && holder ? { nsmode: 'container', value: holder } : undefined;
}

/**
 * Only the owner of a network namespace may mount sysfs. crun then binds the host's, as Podman does for a rootless
 * container on the host's network, but runc fails.
 */
function sysMountOf(input: SpecInput): Spec[] {
  if (!holderToJoin(input) || input.binds.some(({ target }) => target === '/sys')) return [];
  return [
    bindOf({ source: '/sys', target: '/sys', options: ['rprivate', 'nosuid', 'noexec', 'nodev', 'ro'] }),
  ];
}

function networkOf(input: SpecInput, host: HostConfig): Spec {
  const { task, netns, dnsServers } = input;
  const { network_mode: mode, ipv4_address, ipv6_address, extra_hosts } = task.config.podman;
  const joined = netns === undefined ? undefined : { nsmode: 'path', value: netns };
  // The client mounts the group's hosts and resolver files.
  if (task.network) return { netns: holderToJoin(input) ?? joined };
  const hostadd = extra_hosts.map(splitExtraHost).map(({ name, address }) => `${name}:${address}`);
  if (mode === 'none') return { netns: namespaceOf(mode), hostadd };
  const names = {
    hostadd,
    dns_server: task.dns?.Servers?.length ? task.dns.Servers : dnsServers,
    dns_search: task.dns?.Searches,
    dns_option: task.dns?.Options,
  };
  if (joined || /^(host$|ns:)/.test(mode)) return { ...names, netns: joined ?? namespaceOf(mode) };
  const portmappings = Object.entries(host.PortBindings ?? {}).flatMap(([key, bindings]) => {
    const [port, protocol] = splitAt('/')(key);
    return bindings.map(({ HostIp, HostPort }) => ({
      host_ip: HostIp,
      host_port: Number(HostPort),
      container_port: Number(port),
      protocol,
    }));
  });
  const own = { ...names, portmappings };
  const [name, options] = splitAt(':')(mode);
  if (name === 'slirp4netns' || name === 'pasta')
    return {
      ...own,
      netns: { nsmode: name },
      network_options: options ? { [name]: options.split(',') } : {},
    };
  const static_ips = [ipv4_address, ipv6_address].filter((address) => address !== '');
  if (mode === '' && static_ips.length === 0 && !task.macAddress) return own;
  // Podman replaces the name `default` with that of its default network.
  const network = ['', 'bridge'].includes(mode) ? 'default' : mode;
  return {
    ...own,
    netns: { nsmode: 'bridge' },
    Networks: { [network]: { static_ips, ...(task.macAddress && { static_mac: task.macAddress }) } },
  };
}
