// SPDX-License-Identifier: MPL-2.0
// The configuration of a task's container, as the OCI runtime specification 1.0 has it. Pure. It goes into a file: nothing
// of the task's environment or arguments is in it.

import type { Identity } from '#supervisor';
import type { Mount, NetworkNamespace } from '../contract.ts';
import { runtimeProfile } from './seccomp/call-policy.ts';

/** The helper that starts the task, as it is seen in the container. */
export const helperPath = '/dev/serai-supervisor';
/** Bytes of /dev/shm. */
const sharedMemory = '64m';

export interface ContainerLimits {
  /** share of the CPU against others, 1024 for a whole one */
  readonly cpuShares: number;
  /** cores it may run on; empty: all */
  readonly cores: readonly number[];
  /** 0: none */
  readonly memoryBytes: number;
  /** none of the memory may be swapped out */
  readonly noSwap: boolean;
  /** what it is pushed back to when the machine runs short; 0: none */
  readonly memoryReservationBytes: number;
  /** processes and threads; 0: no limit */
  readonly processes: number;
}

/** A character device of the machine. */
export interface ContainerDevice {
  readonly path: string;
  readonly major: number;
  readonly minor: number;
}

export interface ContainerSpec {
  /** the task's folder, its root */
  readonly rootDir: string;
  /** of the machine */
  readonly helper: string;
  readonly user: Pick<Identity, 'uid' | 'gid' | 'groups'>;
  /** lower case, without `CAP_` */
  readonly capabilities: readonly string[];
  readonly mounts: readonly Mount[];
  readonly masked: readonly string[];
  /** that the scheduler has given it */
  readonly devices: readonly ContainerDevice[];
  readonly network: NetworkNamespace | null;
  readonly hostPids: boolean;
  readonly hostIpc: boolean;
  /** as `RuntimeCgroup.name`; undefined: the runtime's choice */
  readonly cgroup: string | undefined;
  readonly limits: ContainerLimits;
  /** the helper sets them before it starts the task; undefined: there are none for this kind of machine */
  readonly callRules: string | undefined;
}

const maskedProc =
  `/proc/acpi /proc/asound /proc/kcore /proc/keys /proc/latency_stats /proc/timer_list /proc/timer_stats
/proc/sched_debug /proc/scsi /proc/interrupts /sys/firmware /sys/devices/virtual/powercap`.split(/\s+/);
const readOnlyProc = ['/proc/bus', '/proc/fs', '/proc/irq', '/proc/sys', '/proc/sysrq-trigger'];

export function ociConfig(spec: ContainerSpec): unknown {
  const { limits } = spec;
  const namespaces = [
    { type: 'mount' },
    { type: 'cgroup' },
    ...(spec.hostPids ? [] : [{ type: 'pid' }]),
    ...(spec.hostIpc ? [] : [{ type: 'ipc' }]),
    // with the network comes the name by which the task calls its machine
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
      ...(spec.cgroup === undefined ? {} : { cgroupsPath: spec.cgroup }),
      // nobody else is in there: whom the machine lets use them does not count
      devices: spec.devices.map((device) => ({ ...device, type: 'c', fileMode: 0o666 })),
      resources: {
        devices: [...deviceRules, ...spec.devices.map(({ major, minor }) => ruleOf(major, minor))],
        cpu: {
          ...(limits.cpuShares > 0 ? { shares: limits.cpuShares } : {}),
          ...(limits.cores.length > 0 ? { cpus: limits.cores.join(',') } : {}),
        },
        memory: {
          ...(limits.memoryBytes > 0 ? { limit: limits.memoryBytes } : {}),
          // of memory and swap together
          ...(limits.memoryBytes > 0 && limits.noSwap ? { swap: limits.memoryBytes } : {}),
          ...(limits.memoryReservationBytes > 0 ? { reservation: limits.memoryReservationBytes } : {}),
        },
        ...(limits.processes > 0 ? { pids: { limit: limits.processes } } : {}),
      },
      ...(spec.callRules === undefined ? {} : { seccomp: runtimeProfile(spec.capabilities) }),
      rootfsPropagation: rootPropagation(spec.mounts),
      maskedPaths: [...maskedProc, ...spec.masked],
      readonlyPaths: readOnlyProc,
    },
  };
}

/** What every process of the container begins with: the task's, and those beside it. */
function ociProcess({ user, capabilities }: ContainerSpec): unknown {
  const names = capabilities.map((name) => `CAP_${name.toUpperCase()}`);
  // a user other than root keeps capabilities over the start of a program only when they are ambient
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
    noNewPrivileges: true,
  };
}

/** Reading, writing and making of these alone: a task of root's must not make itself the machine's disk. */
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

function systemMounts({ helper, hostIpc }: ContainerSpec): unknown[] {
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
          mount('/dev/mqueue', 'bind', ['bind', ...safe], '/dev/mqueue'),
        ]
      : [
          mount('/dev/shm', 'tmpfs', [...safe, 'mode=1777', `size=${sharedMemory}`]),
          mount('/dev/mqueue', 'mqueue', safe),
        ]),
    mount('/sys', 'sysfs', [...safe, 'ro']),
    // by this programs know their limits: a JVM, for one
    mount('/sys/fs/cgroup', 'cgroup', [...safe, 'relatime', 'ro']),
    mount(helperPath, 'bind', ['bind', 'ro', 'nosuid', 'nodev'], helper),
  ];
}

const propagations = { private: 'rprivate', 'host-to-task': 'rslave', bidirectional: 'rshared' } as const;

/** What is mounted later goes through the root of the container, in each direction that one of the mounts asks for. */
function rootPropagation(mounts: readonly Mount[]): string {
  const wanted = new Set(mounts.map(({ propagation }) => propagation));
  return wanted.has('bidirectional') ? 'rshared' : wanted.has('host-to-task') ? 'rslave' : 'rprivate';
}

function bindMount({ source, target, readOnly, propagation }: Mount): unknown {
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
