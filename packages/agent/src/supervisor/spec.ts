// SPDX-License-Identifier: MPL-2.0
// The specification that a supervisor receives, and its encoding: an eight-digit length, then NUL-terminated fields that
// each start with a type letter (takeField in native/spec.h). It is sent over a socket, so arguments and environment
// never appear on a command line or in a file.

import { AppError } from '#base';
import type { UserIdentity } from './identity.ts';
import type { RuntimeCgroup } from './system/cgroup.ts';

/** Where and how a supervisor writes a task's rotated log files. */
export interface LogFiles {
  /** A directory that tasks can't replace. No symbolic link below it is followed. */
  readonly root: string;
  /** The log directory, relative to `root`. */
  readonly path: string;
  /** Files are named `<name>.stdout.<n>` and `<name>.stderr.<n>`. */
  readonly name: string;
  /** Per stream. The oldest file is deleted when another is needed. */
  readonly maxFiles: number;
  readonly maxFileBytes: number;
}

/** How the files that a process sees differ from the host's. It is ignored where the agent can't create mount namespaces. */
export interface FileView {
  /** The files that replace /etc/passwd and /etc/group. */
  readonly accounts?: { readonly passwd: string; readonly group: string } | undefined;
  /** Replaces the directory `closed` with one that has nothing but the path to `kept`, which is below it. */
  readonly passage?: { readonly closed: string; readonly kept: string } | undefined;
}

/** The command, environment, user and isolation of a supervised process. */
export interface ProcessSpec {
  /** Shown by `ps` after the supervisor's name, so it must not be secret. */
  readonly label: string;
  /** Absolute path of the binary, or candidates of which the first existing one is used. */
  readonly command: string | readonly [string, ...string[]];
  /** All arguments, including argv[0]. */
  readonly args: readonly string[];
  /** The complete environment. */
  readonly env: Readonly<Record<string, string>>;
  /** Absolute path. */
  readonly workDir: string;
  /** Defaults to the agent's user. */
  readonly identity?: Pick<UserIdentity, 'uid' | 'gid' | 'groups' | 'isConfined'> | undefined;
  readonly view?: FileView | undefined;
  /** The network namespace file to join. Defaults to the agent's namespace. */
  readonly network?: string | undefined;
  /** In a container, the seccomp filter as hex-encoded BPF. Undefined allows all system calls. */
  readonly seccompFilter?: string | undefined;
}

/**
 * The OCI runtime command that creates or joins a container and starts the native task supervisor in it, detached. The
 * supervisor then starts the process, whose paths are those inside the container.
 */
export type ContainerRuntime = readonly [string, ...string[]];

/** The specification of a task process, which outlives the agent. */
export interface LaunchSpec extends ProcessSpec {
  /** A directory that only the agent and the supervisor use. */
  readonly stateDir: string;
  /** If undefined, output is discarded. */
  readonly logs?: LogFiles | undefined;
  /** Name of a cgroup to create for this task, if any. */
  readonly cgroup?: string | undefined;
  /** Awaited before the process starts, with the path of its v2 cgroup, which exists by then, if it gets one. */
  readonly beforeProcess?: ((cgroup: string | undefined) => Promise<void>) | undefined;
  /** The weight of that cgroup on a busy CPU, in cgroup v1's shares. A container's runtime sets its own. */
  readonly cpuShares?: number | undefined;
  /** How the supervisor stops the task if the machine shuts down while no agent runs. */
  readonly stop?: { readonly signal: number; readonly timeoutMs: number } | undefined;
  /** Creates the task's container and cgroups, and writes the first PID to `init.pid` in the state directory. */
  readonly container?: ContainerRuntime | undefined;
}

/** The size of an interactive process's terminal, in rows and columns. */
export interface TerminalSize {
  readonly rows: number;
  readonly columns: number;
}

/** The specification of a process that the agent stays attached to, such as an exec session. */
export interface SessionSpec extends ProcessSpec {
  /** Path of the cgroup to join. Defaults to the agent's. */
  readonly cgroupPath?: string | undefined;
  /** If set, runs the process in an existing container, with its cgroup and user. */
  readonly runtime?: ContainerRuntime | undefined;
  /** Allocates a terminal of this size. Undefined for pipes. */
  readonly terminal?: TerminalSize | undefined;
}

/**
 * Maximum size in bytes of the description of a process to start, mostly arguments and environment, that the agent
 * sends to a task supervisor (maxSpecBytes in native/base.h). Larger ones are rejected.
 */
export const maxSpecBytes = 4 * 1024 * 1024;
/**
 * Maximum size in bytes of `LogFiles.name`, which must remain a valid file name with the stream and index appended.
 * Longer names are rejected.
 */
const maxLogNameBytes = 200;

/**
 * Maximum number of rows and of columns of a terminal, which the kernel stores in 16 bits each. Higher values are
 * clamped.
 */
const maxTerminalSide = 65_535;

/**
 * Serializes a task's command, environment and isolation settings for the native supervisor process that starts it.
 * @throws AppError `invalid` for NUL bytes, relative paths or excessive size
 */
export function encodeSpec(
  spec: LaunchSpec,
  resolved: { bootId: string; cgroupPath?: string | undefined; runtimeCgroup?: RuntimeCgroup | undefined },
): Buffer {
  const fields = new Fields();
  fields.addPath('S', spec.stateDir, 'state directory');
  fields.add('b', resolved.bootId, 'boot id');
  if (spec.logs) {
    checkLogs(spec.logs);
    fields.addPath('L', spec.logs.root, 'log root');
    fields.add('l', spec.logs.path, 'log directory');
    fields.add('N', spec.logs.name, 'log name');
    fields.add('m', String(spec.logs.maxFileBytes), 'log size');
    fields.add('n', String(spec.logs.maxFiles), 'log count');
  }
  if (spec.stop) {
    fields.add('k', String(spec.stop.signal), 'stop signal');
    fields.add('t', String(Math.ceil(spec.stop.timeoutMs)), 'stop timeout');
  }
  if (spec.container) fields.addRuntime(spec.container);
  if (resolved.runtimeCgroup) {
    for (const path of resolved.runtimeCgroup.others) fields.addPath('K', path, 'cgroup');
    fields.addPath('O', resolved.runtimeCgroup.memoryEvents, 'memory events');
  }
  return fields.addProcess(spec, resolved.cgroupPath).encode();
}

/**
 * Encodes the specification of an interactive process for its supervisor. With an OCI runtime there are two parts: one
 * for the supervisor outside the container, and one for the supervisor inside.
 */
export function encodeSession(spec: SessionSpec): Buffer {
  if (spec.runtime) {
    const outer = new Fields().addRuntime(spec.runtime).encode();
    // The container sets the user and cgroup.
    const inside = { ...spec, runtime: undefined, identity: undefined, cgroupPath: undefined };
    return Buffer.concat([outer, encodeSession(inside)]);
  }
  const fields = new Fields();
  fields.add('x', spec.terminal ? 't' : 'p', 'mode');
  if (spec.terminal) {
    fields.add('R', String(clampTerminalSize(spec.terminal.rows)), 'rows');
    fields.add('W', String(clampTerminalSize(spec.terminal.columns)), 'columns');
  }
  return fields.addProcess(spec, spec.cgroupPath).encode();
}

/** A request to mount a private tmpfs of this size over a directory or, without a size, to unmount one lazily. */
export interface MountChange {
  readonly path: string;
  readonly tmpfsMb?: number;
}

/** Encodes a mount change for the native helper (native/mounts.h). */
export function encodeMountChange({ path, tmpfsMb }: MountChange): Buffer {
  const fields = new Fields();
  fields.addPath(tmpfsMb === undefined ? 'U' : 'M', path, 'mount point');
  if (tmpfsMb !== undefined) fields.add('o', `size=${tmpfsMb}m,mode=0700`, 'mount options');
  return fields.encode();
}

/** Clamps a terminal's row or column count. An invalid value becomes 0, the kernel's default. */
export function clampTerminalSize(cells: number): number {
  return Number.isInteger(cells) && cells > 0 ? Math.min(cells, maxTerminalSide) : 0;
}

class Fields {
  readonly #fields: string[] = [];

  add(letter: string, value: string, what: string): void {
    if (value.includes('\0')) throw new AppError('invalid', `${what} must not contain a NUL byte`);
    this.#fields.push(`${letter}${value}\0`);
  }

  addPath(letter: string, value: string, what: string): void {
    if (!value.startsWith('/'))
      throw new AppError('invalid', `${what} ${JSON.stringify(value)} must be an absolute path`);
    this.add(letter, value, what);
  }

  addRuntime(runtime: ContainerRuntime): this {
    if (!runtime[0].startsWith('/')) throw new AppError('invalid', 'the runtime must be an absolute path');
    for (const argument of runtime) this.add('r', argument, 'argument of the runtime');
    return this;
  }

  addProcess(spec: ProcessSpec, cgroupPath: string | undefined): this {
    // `execute` in native/task.h needs these fields to be adjacent.
    for (const path of [spec.command].flat()) this.addPath('c', path, 'command');
    this.addPath('d', spec.workDir, 'working directory');
    if (cgroupPath !== undefined) this.addPath('C', cgroupPath, 'cgroup');
    if (spec.network !== undefined) this.addPath('w', spec.network, 'network namespace');
    if (spec.seccompFilter !== undefined) this.add('B', spec.seccompFilter, 'system calls');
    const { accounts, passage } = spec.view ?? {};
    if (accounts) {
      this.addPath('h', accounts.passwd, 'list of users');
      this.addPath('H', accounts.group, 'list of groups');
    }
    if (passage) {
      this.addPath('y', passage.closed, 'private directory');
      this.addPath('Y', passage.kept, 'allocation directory');
    }
    if (spec.identity) {
      this.add('u', String(spec.identity.uid), 'user id');
      this.add('g', String(spec.identity.gid), 'group id');
      for (const group of spec.identity.groups) this.add('G', String(group), 'group id');
      if (spec.identity.isConfined) this.add('P', '', 'confinement');
    }
    if (spec.args.length === 0) throw new AppError('invalid', 'args must contain at least the command name');
    for (const argument of spec.args) this.add('a', argument, 'argument');
    for (const [name, value] of Object.entries(spec.env)) {
      if (name === '' || name.includes('='))
        throw new AppError('invalid', `${JSON.stringify(name)} can't be the name of an environment variable`);
      this.add('e', `${name}=${value}`, `environment variable ${JSON.stringify(name)}`);
    }
    return this;
  }

  encode(): Buffer {
    const body = Buffer.from(this.#fields.join(''));
    if (body.length > maxSpecBytes)
      throw new AppError('invalid', `arguments and environment take more than ${maxSpecBytes} bytes`);
    return Buffer.concat([Buffer.from(String(body.length).padStart(8, '0')), body]);
  }
}

function checkLogs(logs: LogFiles): void {
  const bytes = Buffer.byteLength(logs.name);
  if (logs.name === '' || logs.name.includes('/') || bytes > maxLogNameBytes)
    throw new AppError('invalid', `${JSON.stringify(logs.name)} can't be part of a log file's name`);
  for (const name of logs.path.split('/'))
    if (name === '' || name === '.' || name === '..')
      throw new AppError(
        'invalid',
        `log directory ${JSON.stringify(logs.path)} must be a plain relative path`,
      );
  if (!Number.isSafeInteger(logs.maxFiles) || logs.maxFiles < 1)
    throw new AppError('invalid', 'the number of log files must be at least 1');
  if (!Number.isSafeInteger(logs.maxFileBytes) || logs.maxFileBytes < 1)
    throw new AppError('invalid', 'the size of log files must be at least 1 byte');
}
