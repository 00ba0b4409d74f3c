// SPDX-License-Identifier: MPL-2.0
// What a supervisor is told, and how: eight digits with the length, then fields that end with NUL, each with a letter
// in front that says what it is (native/supervisor.c, takeField). It goes through a socket: arguments and environment
// are never on a command line or in a file.

import { AppError } from '#base';
import type { Identity } from './identity.ts';
import type { RuntimeCgroup } from './system/cgroup.ts';

export interface LogFiles {
  /** directory that tasks can't replace; below it no link is followed */
  readonly root: string;
  /** the log directory, relative to `root` */
  readonly path: string;
  /** files are `<name>.stdout.<n>` and `<name>.stderr.<n>` */
  readonly name: string;
  /** for each of the two streams; the oldest goes when one more is needed */
  readonly maxFiles: number;
  readonly maxFileBytes: number;
}

/** A program and what it is started with. */
export interface ProcessSpec {
  /** shown by ps behind the supervisor's name; nothing secret */
  readonly label: string;
  /** absolute path of the program; of several, the first that there is */
  readonly command: string | readonly [string, ...string[]];
  /** all arguments, the first one is the program's name */
  readonly args: readonly string[];
  /** complete */
  readonly env: Readonly<Record<string, string>>;
  /** absolute */
  readonly workDir: string;
  /** undefined: the agent's own */
  readonly identity?: Pick<Identity, 'uid' | 'gid' | 'groups'> | undefined;
  /** a file by which the network namespace is joined; undefined: the agent's own */
  readonly network?: string | undefined;
  /** in a container: the system calls that it may make, as a filter for the kernel in hex; undefined: all */
  readonly callRules?: string | undefined;
}

/**
 * Program and arguments of what makes a container, or joins one, and starts the helper there, detached: it has the user,
 * the root and the rights of the program, which it starts then. Paths of the program are those that it sees.
 */
export type ContainerRuntime = readonly [string, ...string[]];

export interface LaunchSpec extends ProcessSpec {
  /** private to agent and supervisor; exists; nothing else in it */
  readonly stateDir: string;
  /** undefined: output is discarded */
  readonly logs?: LogFiles | undefined;
  /** name of a cgroup made for this task alone; undefined: none */
  readonly cgroup?: string | undefined;
  /** makes the task's container and cgroups, and writes the first pid to `init.pid` in the state directory; undefined: none */
  readonly container?: ContainerRuntime | undefined;
}

export interface TerminalSize {
  readonly rows: number;
  readonly columns: number;
}

/** A program that the agent looks at, for as long as it does. */
export interface SessionSpec extends ProcessSpec {
  /** path of the cgroup it joins; undefined: the agent's own */
  readonly cgroupPath?: string | undefined;
  /** puts it into a container, with the container's cgroup and user; undefined: the program is started as it is */
  readonly runtime?: ContainerRuntime | undefined;
  /** it gets a terminal of this size; undefined: pipes */
  readonly terminal?: TerminalSize | undefined;
}

/**
 * Maximum size in bytes of a supervisor's task specification (maxSpecBytes in supervisor.c), mostly arguments and
 * environment. Larger ones are rejected.
 */
export const maxSpecBytes = 4 * 1024 * 1024;
/**
 * Maximum size in bytes of `LogFiles.name`, which must remain a valid file name with the stream and index appended.
 * Longer names are rejected.
 */
export const maxLogNameBytes = 200;

/**
 * Maximum number of rows and of columns of a terminal, which the kernel stores in 16 bits each. Higher values are
 * clamped.
 */
export const maxTerminalSide = 65_535;

/** @throws AppError `invalid` for what can't be said to a process: NUL bytes, relative paths, too much of it. */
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
  if (spec.container) fields.addRuntime(spec.container);
  if (resolved.runtimeCgroup) {
    for (const path of resolved.runtimeCgroup.others) fields.addPath('K', path, 'cgroup');
    fields.addPath('O', resolved.runtimeCgroup.memoryEvents, 'memory events');
  }
  return fields.addProcess(spec, resolved.cgroupPath).encode();
}

/** As `encodeSpec`, for a session. With a runtime there are two: the first for who runs it, the second for the container. */
export function encodeSession(spec: SessionSpec): Buffer {
  if (spec.runtime) {
    const outer = new Fields().addRuntime(spec.runtime).encode();
    // user and cgroup are the container's
    const inside = { ...spec, runtime: undefined, identity: undefined, cgroupPath: undefined };
    return Buffer.concat([outer, encodeSession(inside)]);
  }
  const fields = new Fields();
  fields.add('x', spec.terminal ? 't' : 'p', 'mode');
  if (spec.terminal) {
    fields.add('R', String(terminalSide(spec.terminal.rows)), 'rows');
    fields.add('W', String(terminalSide(spec.terminal.columns)), 'columns');
  }
  return fields.addProcess(spec, spec.cgroupPath).encode();
}

/** What a terminal can have; 0 leaves it to the kernel. */
export function terminalSide(cells: number): number {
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
    // next to each other: native/supervisor.c, execute
    for (const path of [spec.command].flat()) this.addPath('c', path, 'command');
    this.addPath('d', spec.workDir, 'working directory');
    if (cgroupPath !== undefined) this.addPath('C', cgroupPath, 'cgroup');
    if (spec.network !== undefined) this.addPath('w', spec.network, 'network namespace');
    if (spec.callRules !== undefined) this.add('B', spec.callRules, 'system calls');
    if (spec.identity) {
      this.add('u', String(spec.identity.uid), 'user id');
      this.add('g', String(spec.identity.gid), 'group id');
      for (const group of spec.identity.groups) this.add('G', String(group), 'group id');
    }
    if (spec.args.length === 0)
      throw new AppError('invalid', 'args must hold the name of the program at least');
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
