// SPDX-License-Identifier: MPL-2.0
// Runs the bundled restic, or else the one on the PATH. It needs only what version 0.14 has.

import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readdir, readlink, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { type BackupTargetSpec, decode, float, list, type Static, str, struct } from '@serai/api';
import { AppError, bundledRestic, type Clock, installAdvice, oldestResticVersion, type Secret } from '#base';
import {
  backupStallTimeoutMs,
  type Command,
  onVolume,
  requireSuccess,
  runCommand,
  volumeName,
} from './command.ts';
import { backupError } from './faults.ts';
import { prepareCache } from './restic-cache.ts';
import { hasResticFault, resticError, retryWatcher } from './restic-errors.ts';
import { dumpName, packSnapshotPath, type SnapshotPath } from './snapshot-archive.ts';
import { untilAtGate } from './start-gate.ts';
import { targetAccess, targetKind } from './target.ts';

/** A restic repository in a backup target. */
export interface Repository {
  readonly target: BackupTargetSpec;
  /** Relative to the target. */
  readonly path: string;
  readonly password: Secret;
}

/** A restic snapshot. */
export interface Snapshot {
  /** The first eight digits, which is all that old versions report after a backup. */
  readonly id: string;
  readonly timeMs: number;
  readonly tags: readonly string[];
}

/** Receives the bytes that restic has processed, and their total. Versions before 0.16 report none for a restore. */
export type ResticProgress = (doneBytes: number, totalBytes: number, doneFiles?: number) => void;

/** Lets a backup open its repository before tasks are paused for it. */
export interface ResticGate {
  /** Called once the repository is open. No file is read until the result resolves. */
  readonly untilPaused: () => Promise<void>;
  /** Called if restic then stalls for a few seconds. It does not wait for restic to exit. */
  readonly onStall: (error: AppError) => void;
}

/** What to back up: a volume with the file that is stored `beside` it if that exists, a dump, or paths below a directory of the agent's own. */
type BackupInput =
  | { readonly volume: string; readonly beside?: string }
  | { readonly dump: AsyncIterable<Uint8Array> }
  | { readonly cwd: string; readonly paths: readonly string[]; readonly exclude: readonly string[] };

interface BackupOptions {
  readonly tags: readonly string[];
  /** Reads all files. A file that was changed through `mmap` can keep its size and times. */
  readonly force?: boolean;
  /** The snapshot whose files are not read again if their times are the same. If it has expired, all are read. */
  readonly parent?: string | undefined;
  readonly gate?: ResticGate | undefined;
  /** Accepts that files vanish or can't be read. */
  readonly mayBePartial?: boolean;
  /** Replaces `discard` for a snapshot that lacks files. */
  readonly discard?: (id: string) => Promise<void>;
  readonly onProgress: ResticProgress;
  readonly signal: AbortSignal;
}

type Invocation = Pick<
  Command,
  'signal' | 'volume' | 'input' | 'onOutput' | 'onLine' | 'onIdle' | 'isExcused'
> & {
  readonly cwd?: string;
  readonly timeoutMs?: number;
};

const idDigits = 8;
/** Timeout in milliseconds for creating a backup repository or listing its snapshots. After it, the target counts as unreachable. */
const resticQueryTimeoutMs = 120_000;
/** Timeout in milliseconds for a backup to make any progress while tasks are paused. After it, they resume, and it fails. */
const pausedStallTimeoutMs = 8_000;
const proxyVariables = ['HTTPS_PROXY', 'https_proxy', 'HTTP_PROXY', 'http_proxy', 'NO_PROXY', 'no_proxy'];

/** Makes large files sparse where the file system can. Executables are left alone, since they would lose their capabilities. */
const digHoles = [
  ...['find', volumeName, '-type', 'f', '-size', '+16M', '!', '-perm', '/111', '-exec', 'sh', '-ec'],
  'for file; do time=$(stat -c %y "$file"); fallocate --dig-holes "$file" || :; touch -m -d "$time" "$file"; done',
  ...['sh', '{}', '+'],
];

const Snapshots = list(struct('Snapshot', { id: str, time: str, tags: list(str) }));
const Stats = struct('Stats', { total_size: float, total_uncompressed_size: float });
const Message = struct('Message', {
  message_type: str,
  bytes_done: float,
  files_done: float,
  bytes_restored: float,
  total_bytes: float,
  total_bytes_processed: float,
  snapshot_id: str,
});

/** Runs restic against the repositories of a backup target. */
export class Restic {
  /** Holds restic's cache and temporary files. No other `Restic` may use it. */
  readonly #directory: string;
  readonly #clock: Clock;
  readonly #program = bundledRestic() ?? 'restic';
  #prepared: Promise<string> | undefined;

  constructor(directory: string, { clock }: { readonly clock: Clock }) {
    this.#directory = directory;
    this.#clock = clock;
  }

  /** Creates a repository. An interrupted attempt leaves its path unusable. */
  async init(repository: Repository, signal: AbortSignal): Promise<void> {
    await this.#run(repository, ['init'], { signal, timeoutMs: resticQueryTimeoutMs });
  }

  async snapshots(repository: Repository, signal: AbortSignal): Promise<Snapshot[]> {
    let text = '';
    const onLine = (line: string): void => {
      text = line;
    };
    const how = { signal, onLine, timeoutMs: resticQueryTimeoutMs };
    await this.#run(repository, ['snapshots', '--json', '--no-lock'], how);
    return (decode(Snapshots, JSON.parse(text)) ?? []).map(({ id, time, tags }) => ({
      id: id.slice(0, idDigits),
      timeMs: Date.parse(time),
      tags: tags ?? [],
    }));
  }

  /** Returns the size of a snapshot's data without holes and repetitions. Version 0.14 reports only its compressed size. */
  async distinctBytes(repository: Repository, id: string, signal: AbortSignal): Promise<number> {
    let text = '';
    const onLine = (line: string): void => {
      text = line;
    };
    await this.#run(repository, ['stats', '--json', '--no-lock', '--mode=raw-data', id], { signal, onLine });

    const stats = decode(Stats, JSON.parse(text));
    return stats.total_uncompressed_size || stats.total_size;
  }

  /** Makes a snapshot. One that lacks files is removed again, and is an error. */
  async backup(
    repository: Repository,
    input: BackupInput,
    options: BackupOptions,
  ): Promise<{ readonly id: string; readonly bytes: number }> {
    const { tags, force, parent, gate, mayBePartial, discard, onProgress, signal } = options;
    const made = { id: '', bytes: 0 };
    const files = { done: 0, seen: 0 };
    // Unchanged files are not read, so the kernel's counters hardly show them.
    const isExcused = (): boolean => {
      const hasAdvanced = files.done > files.seen;
      files.seen = files.done;
      return hasAdvanced;
    };
    const onLine = (line: string): void => {
      const message = parseMessage(line);
      if (message?.message_type === 'status') {
        files.done = message.files_done;
        onProgress(message.bytes_done, message.total_bytes, message.files_done);
      }
      if (message?.message_type !== 'summary') return;
      made.id = message.snapshot_id.slice(0, idDigits);
      made.bytes = message.total_bytes_processed;
    };

    // A fixed host name lets restic find the previous snapshot after a volume has moved.
    const args = ['backup', '--json', '--host=serai', ...tags.map((tag) => `--tag=${tag}`)];
    const [sources, how] = inputArguments(input);
    if (force) args.push('--force');
    if (parent) args.push(`--parent=${parent}`);
    // The scan only estimates the total, and would walk the volume a second time.
    if (gate && isAtLeast(await this.#version(), '0.15.0')) args.push('--no-scan');
    args.push(...sources);

    const invocation = { ...how, onLine, isExcused, signal };
    try {
      await (gate
        ? this.#runGated(repository, args, { ...invocation, gate })
        : this.#run(repository, args, invocation));
    } catch (error) {
      if (parent && !gate && hasResticFault(error, 'no-snapshot'))
        return await this.backup(repository, input, { ...options, parent: undefined, force: true });
      if (!hasResticFault(error, 'partial')) throw error;
      if (mayBePartial) return made;
      await (discard ? discard(made.id) : this.discard(repository, made.id, signal));
      throw error;
    }
    if (made.id === '') throw new AppError('internal', 'restic did not report a snapshot');
    return made;
  }

  /** Restores a snapshot below a directory. The files of a volume go into the empty directory `volume` instead. */
  async restore(
    repository: Repository,
    { id, into, volume: path }: { readonly id: string; readonly into: string; readonly volume?: string },
    { onProgress, signal }: Pick<BackupOptions, 'onProgress' | 'signal'>,
  ): Promise<void> {
    const onLine = (line: string): void => {
      const message = parseMessage(line);
      if (message?.message_type === 'status') onProgress(message.bytes_restored, message.total_bytes);
    };

    const volume = path === undefined ? undefined : { path, writable: true };
    // The machine that held a lock may be the one that was lost.
    const args = ['restore', '--json', '--no-lock', `--target=${into}`, id];
    const keepsHoles = isAtLeast(await this.#version(), '0.15.0');
    const how = { ...(volume && { volume, cwd: into }), onLine, signal };
    await this.#run(repository, keepsHoles ? [...args, '--sparse'] : args, how);
    if (!volume || keepsHoles) return;

    const run = { path: volume.path, cwd: this.#mountDirectory, signal, clock: this.#clock };
    await requireSuccess({ ...onVolume(run, 'write', digHoles), isScript: true }, this.#clock);
  }

  /** Passes the dump in a snapshot to `onOutput`. */
  async readDump(
    repository: Repository,
    id: string,
    how: Pick<Invocation, 'onOutput' | 'signal'>,
  ): Promise<void> {
    await this.#run(repository, ['dump', '--no-lock', id, `/${dumpName}`], how);
  }

  /** Passes a file or directory in a snapshot to `send`, as a tar archive. */
  async pack(
    repository: Repository,
    wanted: SnapshotPath,
    { send, signal }: { readonly send: (chunk: Buffer) => Promise<void>; readonly signal: AbortSignal },
  ): Promise<void> {
    await packSnapshotPath((args, how) => this.#run(repository, args, { ...how, signal }), wanted, send);
  }

  /** Tries to remove a snapshot that must not count, so that nobody takes it for the latest backup. */
  async discard(repository: Repository, id: string, signal: AbortSignal): Promise<void> {
    if (id !== '') await this.#run(repository, ['forget', id], { signal }).catch(() => {});
  }

  /** Removes snapshots and the data that only they use. */
  async forget(repository: Repository, ids: readonly string[], signal: AbortSignal): Promise<void> {
    await this.#run(repository, ['forget', '--prune', ...ids], { signal });
    // restic exits with 0 if the target refuses to delete a snapshot.
    if ((await this.snapshots(repository, signal)).some(({ id }) => ids.includes(id)))
      throw new AppError(
        'unavailable',
        'the backup target did not delete expired backups: check its permissions',
      );
  }

  /** Checks a repository's structure, and every byte or a part such as `3/30`. Nothing may write to it meanwhile. */
  async check(
    repository: Repository,
    { readData, signal }: { readonly readData: true | string; readonly signal: AbortSignal },
  ): Promise<void> {
    const flag = readData === true ? '--read-data' : `--read-data-subset=${readData}`;
    await this.#run(repository, ['check', '--no-lock', flag], { signal });
  }

  /**
   * The directory in which each command mounts its volume. It is fixed, since restic finds a parent snapshot by path.
   */
  get #mountDirectory(): string {
    return join(this.#directory, 'mount');
  }

  get #cacheDirectory(): string {
    return join(this.#directory, 'cache');
  }

  async #version(): Promise<string> {
    this.#prepared ??= this.#prepare().catch((error: unknown) => {
      this.#prepared = undefined;
      throw error;
    });
    return await this.#prepared;
  }

  /** Runs a backup that opens its repository, and then blocks on a named pipe until the tasks are paused. */
  async #runGated(
    repository: Repository,
    args: readonly string[],
    { gate, ...how }: Invocation & { readonly gate: ResticGate },
  ): Promise<void> {
    const cwd = await mkdtemp(join(this.#directory, 'run', 'gate-'));
    const pipe = join(cwd, 'pipe');
    const ended = new AbortController();
    const signal = AbortSignal.any([how.signal, ended.signal]);

    let phase: 'opening' | 'waiting' | 'reading' = 'opening';
    const isExcused = (): boolean => how.isExcused?.() || phase === 'waiting';
    const onIdle = (idleMs: number): void => {
      if (phase === 'reading' && idleMs >= pausedStallTimeoutMs)
        gate.onStall(stalledError(repository.target, idleMs));
    };
    const release = async (): Promise<void> => {
      await using _gate = await untilAtGate(pipe, this.#clock, signal);
      phase = 'waiting';
      // restic must be interrupted before the gate opens.
      await gate.untilPaused().catch((error: unknown) => ended.abort(error));
      phase = 'reading';
    };

    try {
      await requireSuccess({ argv: ['mkfifo', pipe], cwd, signal }, this.#clock);
      release().catch((error: unknown) => ended.abort(error));
      await this.#run(repository, [...args, `--exclude-file=${pipe}`], { ...how, isExcused, onIdle, signal });
    } finally {
      ended.abort();
      await removeRun(cwd);
    }
  }

  /** Throws if a directory target is missing. A subprocess checks, since a hung network mount would block the agent. */
  async #requireDirectory(target: BackupTargetSpec, signal: AbortSignal): Promise<void> {
    const onIdle = (idleMs: number): void => requireProgress(target, idleMs);
    const { exitCode } = await runCommand(
      { argv: ['test', '-e', target.URL], cwd: '/', onIdle, signal },
      this.#clock,
    );
    if (exitCode !== 0)
      throw backupError(
        'target-unreachable',
        `the backup target is unreachable: this machine has no directory ${target.URL}. Mount its file system, or create it if it is a new target`,
      );
  }

  /** Runs a restic command. If the repository is locked, it removes stale locks and tries once more. */
  async #run(repository: Repository, args: readonly string[], how: Invocation): Promise<void> {
    await this.#version();
    if (targetKind(repository.target.URL) === 'directory')
      await this.#requireDirectory(repository.target, how.signal);
    try {
      await this.#invoke(repository, args, how);
    } catch (error) {
      if (!hasResticFault(error, 'locked')) throw error;
      await this.#invoke(repository, ['unlock'], { signal: how.signal, timeoutMs: resticQueryTimeoutMs });
      if (how.input) throw error;
      await this.#invoke(repository, args, how);
    }
  }

  /** Runs restic once, with the target's credentials in temporary files. @throws AppError that names the cause */
  async #invoke(
    { target, path, password }: Repository,
    args: readonly string[],
    how: Invocation,
  ): Promise<void> {
    const own = this.#directory;
    const late = new AbortController();
    const onTimeout = (): void =>
      late.abort(
        backupError('target-stalled', 'the backup target is unreachable: it did not respond in time'),
      );
    const timer = how.timeoutMs === undefined ? undefined : this.#clock.after(how.timeoutMs, onTimeout);

    const temporary = await mkdtemp(join(own, 'run', 'restic-'));
    try {
      // An SSH key must be a file, and should not reach a disk.
      const keys = await mkdtemp(join(existsSync('/dev/shm') ? '/dev/shm' : tmpdir(), 'serai-backup-'));
      await symlink(keys, join(temporary, 'keys'));
      const access = targetAccess(target, keys);
      for (const [name, text] of Object.entries(access.files))
        await writeFile(join(keys, name), text, { mode: 0o600 });

      const env = {
        ...Object.fromEntries(proxyVariables.map((name) => [name, process.env[name] ?? ''])),
        ...access.env,
        RESTIC_REPOSITORY: `${access.url ?? target.URL}/${path}`,
        RESTIC_PASSWORD: password.reveal(),
        RESTIC_PROGRESS_FPS: '2',
        TMPDIR: temporary,
      };
      const cache = await prepareCache(this.#cacheDirectory);
      const command: Command = {
        ...how,
        argv: [this.#program, ...access.args, ...cache, ...args],
        env,
        cwd: how.cwd ?? this.#mountDirectory,
        onErrorLine: retryWatcher(own),
        onIdle: (idleMs) => {
          how.onIdle?.(idleMs);
          requireProgress(target, idleMs);
        },
        signal: AbortSignal.any([how.signal, late.signal]),
      };
      const result = await runCommand(command, this.#clock);
      if (result.exitCode !== 0) throw resticError(result, own, args[0]);
    } finally {
      timer?.cancel();
      await removeRun(temporary);
    }
  }

  /** Removes what a killed agent has left, and checks and returns restic's version. */
  async #prepare(): Promise<string> {
    const runs = join(this.#directory, 'run');
    for (const path of [runs, this.#mountDirectory]) await mkdir(path, { recursive: true, mode: 0o700 });
    for (const name of await readdir(runs)) await removeRun(join(runs, name));

    let version = '';
    const onLine = (line: string): void => {
      version ||= /^restic (\d+\.\d+\.\d+)/.exec(line)?.[1] ?? '';
    };
    const { signal } = new AbortController();
    await runCommand({ argv: [this.#program, 'version'], cwd: runs, onLine, signal }, this.#clock);

    // Earlier versions keep using a cached file that a power cut has damaged.
    if (!isAtLeast(version, '0.15.0')) await rm(this.#cacheDirectory, { recursive: true, force: true });
    if (isAtLeast(version, oldestResticVersion)) return version;
    throw new AppError(
      'unavailable',
      `backups need restic ${oldestResticVersion} or later, and this machine has ${version || 'none'}: ${installAdvice.restic}`,
    );
  }
}

const isAtLeast = (version: string, oldest: string): boolean =>
  version.localeCompare(oldest, 'en', { numeric: true }) >= 0;

const stalledError = ({ URL }: BackupTargetSpec, idleMs: number): AppError =>
  backupError(
    'target-stalled',
    `the backup target ${URL} stalled: restic transferred nothing for ${idleMs / 1000} s. Check that the target responds and has free space`,
  );

function requireProgress(target: BackupTargetSpec, idleMs: number): void {
  if (idleMs >= backupStallTimeoutMs) throw stalledError(target, idleMs);
}

/** Removes a command's temporary directory, and the directory of credentials that it links to. */
async function removeRun(temporary: string): Promise<void> {
  const keys = await readlink(join(temporary, 'keys')).catch(() => undefined);
  for (const path of keys ? [keys, temporary] : [temporary]) await rm(path, { recursive: true, force: true });
}

function inputArguments(input: BackupInput): [string[], Omit<Invocation, 'signal'>] {
  if ('volume' in input) {
    const { beside = '' } = input;
    const volume = { path: input.volume, writable: false };
    if (!existsSync(beside)) return [[volumeName], { volume }];
    return [[volumeName, basename(beside)], { volume, cwd: dirname(beside) }];
  }
  if ('dump' in input) return [['--stdin', `--stdin-filename=${dumpName}`], { input: input.dump }];
  return [[...input.exclude.map((pattern) => `--exclude=${pattern}`), ...input.paths], { cwd: input.cwd }];
}

function parseMessage(line: string): Static<typeof Message> | undefined {
  try {
    return decode(Message, JSON.parse(line.slice(line.indexOf('{'))));
  } catch {
    // Old versions also print plain text.
    return undefined;
  }
}
