// SPDX-License-Identifier: MPL-2.0
// Runs the programs that backups need. They end with the agent, and may be confined to one volume.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, readFile, realpath } from 'node:fs/promises';
import { join } from 'node:path';
import type { Readable, Writable } from 'node:stream';
import { AppError, type Clock, commandSearchPath, parseMountInfo } from '#base';
import { watchActivity } from './activity.ts';
import { backupError } from './faults.ts';

/** The name under which a confined command finds its volume, in its working directory. */
export const volumeName = 'data';

/** A command to run. */
export interface Command {
  readonly argv: readonly string[];
  /** The whole environment besides `PATH`. */
  readonly env?: Readonly<Record<string, string>>;
  /** A directory of the agent's own. */
  readonly cwd: string;
  /** A directory that the command gets as `data`, where the kernel follows no symbolic link. */
  readonly volume?: { readonly path: string; readonly writable: boolean } | undefined;
  /** If it fails, the command is killed before it sees the end of its input. */
  readonly input?: AsyncIterable<Uint8Array> | undefined;
  /** The command waits until the result settles, and is stopped if it rejects. */
  readonly onOutput?: ((chunk: Buffer) => Promise<void>) | undefined;
  /** Receives the output by line instead. */
  readonly onLine?: ((line: string) => void) | undefined;
  /** The command is stopped if this throws. */
  readonly onErrorLine?: (line: string) => void;
  /** Receives for how long it has done nothing, apart from waiting for `input` or `onOutput`. It is stopped if this throws. */
  readonly onIdle?: ((idleMs: number) => void) | undefined;
  /** Whether it has a reason to look idle, or has reported progress since the last call. */
  readonly isExcused?: (() => boolean) | undefined;
  /** Whether it starts other commands, which must not outlive it. It needs `volume`. */
  readonly isScript?: boolean;
  readonly signal: AbortSignal;
}

/** How a command exited. */
export interface CommandResult {
  /** -1 if a signal killed it. */
  readonly exitCode: number;
  /** The last lines of its standard error. */
  readonly errors: readonly string[];
}

/** Timeout in milliseconds for restic or tar to make any progress. After it, the backup, restore or move fails. */
export const backupStallTimeoutMs = 120_000;
/** Timeout in milliseconds for writing cached data to a disk, which shows no progress. */
const syncTimeoutMs = 1_800_000;
/** Milliseconds that an interrupted restic gets to remove its lock. Then it is killed. */
const interruptGraceMs = 5_000;
/** Maximum length of a line of a backup command's output, in characters. The rest is dropped. */
const maxLineLength = 8 * 1024 * 1024;
/** Number of lines of standard error that are kept, and the length of each. */
const keptErrors = { lines: 80, length: 500 };

/**
 * A task can swap a directory for a link while root reads its volume. With `nosymfollow`, the link is still read and
 * created as a link, but no path leads through it. An older `mount` ignores the option, so it is checked.
 */
const confine = `set -eu
volume=$1 access=$2; shift 2
mount --bind "$volume" ${volumeName}
mount -o "remount,bind,$access,nosymfollow" "$PWD/${volumeName}"
case $(findmnt -n -o VFS-OPTIONS --mountpoint "$PWD/${volumeName}") in
  *nosymfollow*) exec "$@" ;;
esac
echo 'this machine cannot confine links to a volume: it needs Linux 5.10 or later, and a mount command that knows nosymfollow' >&2
exit 1`;

/** The kernel kills all processes of a PID namespace when its first one ends. */
const ownProcesses = ['unshare', '--pid', '--kill-child'];

/** Throws if anything is mounted inside a volume, since the backup's bind mount would silently omit it. */
export async function requireOneFileSystem(path: string): Promise<void> {
  const prefix = join(await realpath(path), '/');
  const below = parseMountInfo(await readFile('/proc/self/mountinfo', 'utf8')).find(
    ({ mountPoint }) => mountPoint !== prefix && mountPoint.startsWith(prefix),
  );
  if (below)
    throw new AppError(
      'unsupported',
      `${below.mountPoint} is a separate file system inside the volume: make it a volume of its own`,
    );
}

/** Wraps a command so that it dies with the agent and, if it has a volume, follows no link out of that. */
async function fullArgv({ argv, cwd, volume, input, isScript }: Command): Promise<string[]> {
  // With an interrupt, restic unlocks its repository. But it could take the end of its input for the end of a dump.
  const bound = [
    'setpriv',
    '--pdeathsig',
    input || isScript ? 'KILL' : 'INT',
    ...(isScript ? ownProcesses : []),
    ...argv,
  ];
  if (!volume) return bound;

  await requireOneFileSystem(volume.path);
  await mkdir(join(cwd, volumeName), { recursive: true, mode: 0o700 });
  return [
    ...['unshare', ...(process.getuid?.() === 0 ? [] : ['--user', '--map-root-user'])],
    ...['--mount', '--propagation', 'private', 'sh', '-c', confine, 'sh'],
    ...[volume.path, volume.writable ? 'rw' : 'ro', ...bound],
  ];
}

/** Runs a command to its end. @throws the signal's reason, or the error of its input or of a callback */
export async function runCommand(command: Command, clock: Clock): Promise<CommandResult> {
  const [file = '', ...args] = await fullArgv(command);
  command.signal.throwIfAborted();
  const env = { ...command.env, PATH: commandSearchPath() };
  const child = spawn(file, args, { cwd: command.cwd, env, detached: true });
  await once(child, 'spawn').catch((cause: unknown) => {
    throw new AppError('unavailable', `backups need ${file}, which util-linux provides`, { cause });
  });

  // A process that waits for a lost network file system may outlast even SIGKILL.
  const abandoned = Promise.withResolvers<void>();
  const closed = Promise.race([once(child, 'close'), abandoned.promise]);
  const failed = new AbortController();
  const fail = (error: unknown): void => failed.abort(error);
  const stopped = AbortSignal.any([command.signal, failed.signal]);
  const ended = new AbortController();
  const stop = (): void => {
    child.kill(command.input || command.isScript ? 'SIGKILL' : 'SIGINT');
    const kill = (): void => {
      child.kill('SIGKILL');
      for (const stream of [child.stdout, child.stderr]) stream.destroy();
      abandoned.resolve();
    };
    clock.sleep(interruptGraceMs, ended.signal).then(kill, () => {});
  };
  if (stopped.aborted) stop();
  else stopped.addEventListener('abort', stop, { once: true, signal: ended.signal });

  const errors: string[] = [];
  const onErrorLine = (line: string): void => {
    if (errors.push(line.slice(0, keptErrors.length)) > keptErrors.lines) errors.shift();
    command.onErrorLine?.(line);
  };

  const waits = { forInput: false, forOutput: false };
  const isExcused = (): boolean => command.isExcused?.() || waits.forInput || waits.forOutput;
  const watch = watchActivity(child.pid ?? 0, { clock, isExcused }, (idleMs) => {
    try {
      command.onIdle?.(idleMs);
    } catch (error) {
      fail(error);
    }
  });

  const fed = feed(child.stdin, command.input, waits).catch(fail);
  const read = command.onOutput
    ? eachChunk(child.stdout, command.onOutput, waits)
    : eachLine(child.stdout, command.onLine ?? (() => {}), fail);
  try {
    const output = Promise.race([read.catch(fail), abandoned.promise]);
    await Promise.all([closed, output, eachLine(child.stderr, onErrorLine, fail).catch(fail)]);
    // tar exits at the end marker of an archive, but only the end of the input says that it is complete.
    if (child.exitCode === 0 && !stopped.aborted) await Promise.race([fed, abandoned.promise]);
    stopped.throwIfAborted();
    return { exitCode: child.exitCode ?? -1, errors };
  } finally {
    watch.cancel();
    ended.abort();
  }
}

/** Runs a command that must succeed. @throws AppError that quotes its last error */
export async function requireSuccess(command: Command, clock: Clock): Promise<void> {
  const { exitCode, errors } = await runCommand(command, clock);
  if (exitCode === 0) return;
  const isFull = errors.some((line) => /No space left|quota exceeded/i.test(line));
  const detail = errors.slice(-2).join('; ') || (exitCode < 0 ? 'it was killed' : `exit code ${exitCode}`);
  if (isFull) throw backupError('disk-full', `the node's disk is full: ${detail}`);
  throw new AppError('unavailable', `${command.argv[0]} failed: ${detail}`);
}

/** Writes a file system's cached data to its disk. */
export async function syncFileSystem({ path, signal, clock }: Omit<VolumeRun, 'cwd'>): Promise<void> {
  const onIdle = (idleMs: number): void => {
    if (idleMs >= syncTimeoutMs)
      throw backupError(
        'copy-stalled',
        `writing to disk took ${idleMs / 1000} s: check the storage of ${path}`,
      );
  };
  await requireSuccess({ argv: ['sync', '--file-system', path], cwd: '/', onIdle, signal }, clock);
}

/** Where and until when commands work on a volume. */
export interface VolumeRun {
  /** The volume's directory. */
  readonly path: string;
  /** A directory of the agent's own. */
  readonly cwd: string;
  readonly signal: AbortSignal;
  readonly clock: Clock;
}

/** Returns a command that is confined to a volume, and fails if it stalls. */
export function onVolume(
  { path, cwd, signal }: VolumeRun,
  access: 'read' | 'write',
  argv: readonly string[],
): Command {
  const onIdle = (idleMs: number): void => {
    if (idleMs >= backupStallTimeoutMs)
      throw backupError(
        'copy-stalled',
        `${argv[0]} made no progress for ${idleMs / 1000} s: check the storage of ${path}`,
      );
  };
  return { argv, cwd, volume: { path, writable: access === 'write' }, onIdle, signal };
}

/** Writes a command's input. It ignores write errors, since the command's exit code explains more. */
async function feed(stdin: Writable, input: Command['input'], waits: { forInput: boolean }): Promise<void> {
  stdin.on('error', () => {});
  waits.forInput = true;
  for await (const chunk of input ?? []) {
    waits.forInput = false;
    await new Promise((resolve) => stdin.write(chunk, resolve));
    waits.forInput = true;
  }
  waits.forInput = false;
  stdin.end();
}

async function eachChunk(
  stream: Readable,
  onChunk: (chunk: Buffer) => Promise<void>,
  waits: { forOutput: boolean },
): Promise<void> {
  for await (const chunk of stream) {
    waits.forOutput = true;
    await onChunk(chunk as Buffer);
    waits.forOutput = false;
  }
}

/** Calls `onLine` for each line. It keeps reading after a failure: a closed pipe would kill restic while locked. */
async function eachLine(
  stream: Readable,
  onLine: (line: string) => void,
  fail: (error: unknown) => void,
): Promise<void> {
  const take = (line: string): void => {
    try {
      if (line.trim() !== '') onLine(line.trim());
    } catch (error) {
      fail(error);
    }
  };

  let rest = '';
  for await (const text of stream.setEncoding('utf8')) {
    const lines = `${rest}${text}`.split('\n');
    rest = (lines.pop() ?? '').slice(0, maxLineLength);
    for (const line of lines) take(line);
  }
  take(rest);
}
