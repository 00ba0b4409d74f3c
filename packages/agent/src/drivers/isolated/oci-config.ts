// SPDX-License-Identifier: MPL-2.0
// Builds a task container's OCI runtime configuration (version 1.0). Pure. The result is written to a file, so it contains
// neither the task's environment nor its arguments.

import type { UserIdentity } from '#supervisor';
import type { Mount, NetworkNamespace } from '../contract.ts';
import { runtimeProfile } from './seccomp/call-policy.ts';

/**
 * Path, inside the OCI container of an exec, java or qemu task, of Serai's supervisor binary, which launches the task's
 * process.
 */
export const helperPath = '/dev/serai-supervisor';
/** Bytes of /dev/shm. */
const sharedMemory = '64m';

/** The cgroup limits of a sandboxed task. */
export interface ContainerLimits {
  /** Relative CPU weight. */
  readonly cpuShares: number;
  /** The cores that it may run on. Empty for all. */
  readonly cores: readonly number[];
  /** The hard limit, or 0 for none. */
  readonly memoryBytes: number;
  /** Whether swap is disabled. */
  readonly noSwap: boolean;
  /** The soft limit under memory pressure, or 0 for none. */
  readonly memoryReservationBytes: number;
  /** Maximum number of processes and threads, or 0 for no limit. */
  readonly processes: number;
}

/** A character device of the host that is made available in a sandboxed task's OCI container. */
export interface ContainerDevice {
  readonly path: string;
  readonly major: number;
  readonly minor: number;
}

/** The root, user, mounts, namespaces and limits of a task's OCI container. */
export interface ContainerSpec {
  /** The task directory, which becomes the container's root. */
  readonly rootDir: string;
  /** Host path of the supervisor helper. */
  readonly helper: string;
  readonly user: Pick<UserIdentity, 'uid' | 'gid' | 'groups'>;
  /** Lowercase, without `CAP_`. */
  readonly capabilities: readonly string[];
  /** With `layer`, a read-only overlay of that directory over the source. */
  readonly mounts: readonly (Mount & { readonly layer?: string })[];
  readonly masked: readonly string[];
  /** The devices that the scheduler assigned. */
  readonly devices: readonly ContainerDevice[];
  readonly network: NetworkNamespace | null;
  readonly hostPids: boolean;
  readonly hostIpc: boolean;
  /** The host's IDs for a user namespace, in which alone the capabilities apply. */
  readonly ids?: { readonly first: number; readonly count: number };
  /** The host has no /dev/mqueue to share. */
  readonly lacksMessageQueues?: boolean;
  /** `RuntimeCgroup.name`, or undefined to let the runtime choose. */
  readonly cgroup: string | undefined;
  readonly limits: ContainerLimits;
  /** The seccomp filter that the helper installs. Undefined on an unsupported architecture. */
  readonly seccompFilter: string | undefined;
}

const maskedProc =
  `/proc/acpi /proc/asound /proc/kcore /proc/keys /proc/latency_stats /proc/timer_list /proc/timer_stats
/proc/sched_debug /proc/scsi /proc/interrupts /sys/firmware /sys/devices/virtual/powercap`.split(/\s+/);
const readOnlyProc = ['/proc/bus', '/proc/fs', '/proc/irq', '/proc/sys', '/proc/sysrq-trigger'];

/** Returns the content of a container's OCI `config.json`. */
export function ociConfig(spec: ContainerSpec): unknown {
  const { limits, ids } = spec;
  const mappings = ids && [{ containerID: 0, hostID: ids.first, size: ids.count }];
  const namespaces = [
    { type: 'mount' },
    { type: 'cgroup' },
    ...(ids ? [{ type: 'user' }] : []),
    ...(spec.hostPids ? [] : [{ type: 'pid' }]),
    ...(spec.hostIpc ? [] : [{ type: 'ipc' }]),
    // A group network comes with its own host name.
    ...(spec.network ? [{ type: 'network', path: spec.network.path }, { type: 'uts' }] : []),
  ];
  return {
    ociVersion: '1.0.2',
    process: ociProcess(spec),
    root: { path: spec.rootDir },
    ...(spec.network ? { hostname: spec.network.hostname } : {}),
    mounts: [...systemMounts(spec), ...spec.mounts.map(bindMount)],
    linux: {
      namespaces,
      ...(mappings && { uidMappings: mappings, gidMappings: mappings }),
      ...(spec.cgroup === undefined ? {} : { cgroupsPath: spec.cgroup }),
      // Only the task is in the container, so the host's permissions on the device don't matter.
      devices: spec.devices.map((device) => ({ ...device, type: 'c', fileMode: 0o666 })),
      resources: {
        devices: [...deviceRules, ...spec.devices.map(({ major, minor }) => ruleOf(major, minor))],
        cpu: {
          ...(limits.cpuShares > 0 ? { shares: limits.cpuShares } : {}),
          ...(limits.cores.length > 0 ? { cpus: limits.cores.join(',') } : {}),
        },
        memory: {
          ...(limits.memoryBytes > 0 ? { limit: limits.memoryBytes } : {}),
          // The limit is for memory and swap combined.
          ...(limits.memoryBytes > 0 && limits.noSwap ? { swap: limits.memoryBytes } : {}),
          ...(limits.memoryReservationBytes > 0 ? { reservation: limits.memoryReservationBytes } : {}),
        },
        ...(limits.processes > 0 ? { pids: { limit: limits.processes } } : {}),
      },
      ...(spec.seccompFilter === undefined ? {} : { seccomp: runtimeProfile(spec.capabilities) }),
      rootfsPropagation: rootPropagation(spec.mounts),
      maskedPaths: [...maskedProc, ...spec.masked],
      readonlyPaths: readOnlyProc,
    },
  };
}

/** Returns the OCI process settings, which the task and its exec sessions share. */
function ociProcess({ user, capabilities, ids }: ContainerSpec): unknown {
  const names = capabilities.map((name) => `CAP_${name.toUpperCase()}`);
  // A non-root user keeps capabilities across exec only if they are ambient.
  const kept = user.uid === 0 ? [] : names;
  return {
    terminal: false,
    user: {
      uid: user.uid,
      gid: user.gid,
      umask: 0o22,
      additionalGids: user.groups.filter((id) => id !== user.gid),
    },
    args: [helperPath],
    env: [],
    cwd: '/',
    capabilities: { bounding: names, permitted: names, effective: names, inheritable: kept, ambient: kept },
    // In a user namespace, a setuid program such as sudo gains nothing on the host.
    noNewPrivileges: !ids,
  };
}

/** The allowed devices. Without this list, a root task could create a node for the host's disk. */
const deviceRules = [
  { allow: false, access: 'rwm' },
  ...[
    [1, 3], // null
    [1, 5], // zero
    [1, 7], // full
    [1, 8], // random
    [1, 9], // urandom
    [5, 0], // tty
    [5, 2], // ptmx
    [136, undefined], // terminals
  ].map(([major, minor]) => ruleOf(major, minor)),
];

function ruleOf(major: number | undefined, minor: number | undefined): unknown {
  return { allow: true, type: 'c', major, minor, access: 'rwm' };
}

function systemMounts({ helper, hostIpc, lacksMessageQueues, ids }: ContainerSpec): unknown[] {
  const safe = ['nosuid', 'noexec', 'nodev'];
  const mount = (destination: string, type: string, options: readonly string[], source = type): unknown => ({
    destination,
    type,
    source,
    options,
  });
  return [
    mount('/proc', 'proc', safe),
    mount('/dev', 'tmpfs', ['nosuid', 'strictatime', 'mode=755', 'size=65536k']),
    mount('/dev/pts', 'devpts', ['nosuid', 'noexec', 'newinstance', 'ptmxmode=0666', 'mode=0620', 'gid=5']),
    ...(hostIpc
      ? [
          mount('/dev/shm', 'bind', ['bind', ...safe], '/dev/shm'),
          ...(lacksMessageQueues ? [] : [mount('/dev/mqueue', 'bind', ['bind', ...safe], '/dev/mqueue')]),
        ]
      : [
          mount('/dev/shm', 'tmpfs', [...safe, 'mode=1777', `size=${sharedMemory}`]),
          mount('/dev/mqueue', 'mqueue', safe),
        ]),
    // A user namespace can't mount sysfs for a network that it does not own.
    ...(ids
      ? []
      : [
          mount('/sys', 'sysfs', [...safe, 'ro']),
          // Runtimes such as the JVM read their limits here.
          mount('/sys/fs/cgroup', 'cgroup', [...safe, 'relatime', 'ro']),
        ]),
    mount(helperPath, 'bind', ['bind', 'ro', 'nosuid', 'nodev'], helper),
  ];
}

const propagations = { private: 'rprivate', 'host-to-task': 'rslave', bidirectional: 'rshared' } as const;

/** Returns the root's propagation mode, which must allow every direction that a mount uses. */
function rootPropagation(mounts: readonly Mount[]): string {
  const wanted = new Set(mounts.map(({ propagation }) => propagation));
  return wanted.has('bidirectional') ? 'rshared' : wanted.has('host-to-task') ? 'rslave' : 'rprivate';
}

function bindMount({
  source,
  target,
  readOnly,
  propagation,
  layer,
}: ContainerSpec['mounts'][number]): unknown {
  if (layer !== undefined) {
    const options = ['ro', 'nosuid', 'nodev', `lowerdir=${layer}:${source}`];
    return { destination: target, type: 'overlay', source: 'overlay', options };
  }
  return {
    destination: target,
    type: 'bind',
    source,
    options: [
      propagation === 'private' ? 'bind' : 'rbind',
      readOnly ? 'ro' : 'rw',
      // `ro` alone leaves the mounts below a recursive bind writable.
      ...(readOnly && propagation !== 'private' ? ['rro'] : []),
      'nosuid',
      'nodev',
      propagations[propagation],
    ],
  };
}
