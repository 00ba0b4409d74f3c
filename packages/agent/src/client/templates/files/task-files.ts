// SPDX-License-Identifier: MPL-2.0
// File access for templates. It is confined to the task's and the shared directory, and rejects links that leave them,
// unless the agent sets `disable_file_sandbox`.

import { realpath, stat } from 'node:fs/promises';
import { posix } from 'node:path';
import { AppError, type Clock, SafeDir, type SafeOwner, Semaphore } from '#base';
import { taskDirName } from '#model';
import type { Dependency, SourceReading, TemplateSource } from '#template';
import type { VisiblePaths } from '../../task/env-builder.ts';
import type { TaskContext } from '../../task/task-hook.ts';
import { followSharedMount, visiblePaths } from '../../task/visible-paths.ts';

/** Maximum size in bytes of a file that a template reads. Larger files are an error. */
const maxTemplateFileBytes = 16 * 1024 * 1024;
/** Polling interval in milliseconds for a file that a template reads. */
const pollMs = 2_000;

/** The permission bits that a template may set. Setuid and setgid would give a rendered program the agent's privileges. */
const modeBits = 0o777;

/** Where and how a rendered template is written. */
export interface FileTarget {
  /** Relative to the allocation directory. */
  readonly path: string;
  readonly mode: number;
  readonly owner: SafeOwner | undefined;
  /** True if the template sets `uid` or `gid`. Otherwise, setting the owner is best effort. */
  readonly isOwnerRequired: boolean;
  /** The task's user, who gets the directories that are created for the file, so that the task can write there. */
  readonly directoryOwner: SafeOwner | undefined;
  /** True if a container bind-mounts this file, and so would not see a replacement. */
  readonly inPlace: boolean;
}

interface ResolvedPath {
  readonly dir: SafeDir;
  readonly path: string;
}

/** Any file of the host, for agents that have disabled the sandbox. */
async function resolveHostPath(path: string): Promise<ResolvedPath> {
  return { dir: new SafeDir('/'), path: (await realpath(path)).slice(1) };
}

/** Reads, watches and writes the files of one task's templates. */
export class TaskFiles implements TemplateSource {
  readonly #context: Pick<TaskContext, 'allocDir' | 'task' | 'paths' | 'driver'>;
  readonly #sandbox: boolean;
  readonly #clock: Clock;
  readonly #taskReads = new Semaphore(1);
  readonly #clientReads: Semaphore;

  constructor(
    context: Pick<TaskContext, 'allocDir' | 'task' | 'paths' | 'driver'>,
    {
      sandbox,
      clock,
      fileReads,
    }: { readonly sandbox: boolean; readonly clock: Clock; readonly fileReads: Semaphore },
  ) {
    this.#context = context;
    this.#sandbox = sandbox;
    this.#clock = clock;
    this.#clientReads = fileReads;
  }

  /** Resolves a destination. An absolute path outside the task's directories is taken as relative to the task directory. */
  destination(path: string): string {
    const inside = this.inside(path) ?? (path.startsWith('/') ? this.inside(`.${path}`) : undefined);
    if (inside !== undefined) return inside;
    throw new AppError(
      'invalid',
      `template destination ${JSON.stringify(path)} is outside the task directory and the shared directory; write it below local/, secrets/ or ../alloc/`,
    );
  }

  /** Reads a regular file. FIFOs and devices are rejected without being opened. */
  async read(path: string, signal: AbortSignal): Promise<Buffer> {
    return await this.#inTurn(signal, async () => {
      const inside = this.inside(path);
      if (inside === undefined) this.#checkOutside(path);
      const resolved = inside === undefined ? await resolveHostPath(path) : this.#resolve(inside);
      return await resolved.dir.readFile(resolved.path, { maxBytes: maxTemplateFileBytes });
    });
  }

  /** Keeps one task's many files from filling the agent's memory or thread pool, or delaying other tasks. */
  #inTurn<T>(signal: AbortSignal, work: () => Promise<T>): Promise<T> {
    return this.#taskReads.run(signal, () => this.#clientReads.run(signal, work));
  }

  /** Resolves a path of the allocation. Symbolic links that the task planted can't lead into a sibling task's directory. */
  #resolve(inside: string): ResolvedPath {
    const { allocDir, task } = this.#context;
    const resolved = allocDir.resolve(inside);
    if (resolved.dir.root !== allocDir.path) return resolved;
    return {
      ...resolved,
      dir: new SafeDir(allocDir.path, { links: 'inside', only: [taskDirName(task.Name), 'alloc'] }),
    };
  }

  async *watch(dependency: Dependency, signal: AbortSignal): AsyncIterable<SourceReading> {
    const path = dependency.kind === 'local.file' ? dependency.path : '';
    let known = '';
    for (let index = 1; ; ) {
      const mark = await this.#inTurn(signal, () => this.#mark(path));
      if (mark !== known) {
        yield { index, value: await this.read(path, signal) };
        known = mark;
        index += 1;
      }
      await this.#clock.sleep(pollMs, signal);
    }
  }

  /** Writes a file unless its content, owner and mode already match. Returns true if it was written. */
  async write(target: FileTarget, data: Uint8Array): Promise<boolean> {
    if (await this.#isWritten(target, data)) return false;
    const { path, owner, isOwnerRequired } = target;
    try {
      await this.#put(target, data).catch(async (error: unknown) => {
        if (AppError.from(error).code !== 'not-found') throw error;
        const above = this.#resolve(posix.dirname(path));
        await above.dir.mkdir(above.path, {
          recursive: true,
          mode: 0o755,
          preferredOwner: target.directoryOwner,
        });
        await this.#put(target, data);
      });
    } catch (error) {
      const { cause } = AppError.from(error) as { readonly cause?: NodeJS.ErrnoException };
      if (!owner || !cause?.syscall?.endsWith('chown')) throw error;
      if (isOwnerRequired)
        throw new AppError(
          'denied',
          `${JSON.stringify(path)} can't be given to user ${owner.uid} and group ${owner.gid}, because the agent lacks permission or the file system does not support owners: remove uid and gid from the template, or run the agent as root`,
          { cause },
        );
      await this.#put({ ...target, owner: undefined }, data);
    }
    return true;
  }

  /** Whether a regular file is at the destination. */
  async exists({ path: seen }: FileTarget): Promise<boolean> {
    const { dir, path } = this.#resolve(seen);
    return (await dir.stat(path).catch(() => undefined))?.kind === 'file';
  }

  /** Whether the file has this content, whatever its owner and mode. */
  async holds({ path: seen }: FileTarget, data: Uint8Array): Promise<boolean> {
    const { dir, path } = this.#resolve(seen);
    const content = await dir.readFile(path, { maxBytes: data.length + 1 }).catch(() => undefined);
    return content?.equals(data) ?? false;
  }

  /** Returns the content of a destination file, or undefined if it can't be read. */
  async contentOf({ path: seen }: FileTarget, signal: AbortSignal): Promise<Buffer | undefined> {
    return await this.#inTurn(signal, async () => {
      const { dir, path } = this.#resolve(seen);
      return await dir.readFile(path, { maxBytes: maxTemplateFileBytes }).catch(() => undefined);
    });
  }

  async #put({ path: seen, mode, owner, inPlace }: FileTarget, data: Uint8Array): Promise<void> {
    const { dir, path } = this.#resolve(seen);
    const attributes = { mode: mode & modeBits, ...(owner ? { owner } : {}) };
    if (inPlace) await dir.overwriteFile(path, data, attributes);
    else await dir.writeFile(path, data, attributes);
  }

  async #isWritten({ path: seen, mode, owner }: FileTarget, data: Uint8Array): Promise<boolean> {
    const { dir, path } = this.#resolve(seen);
    try {
      const known = await dir.stat(path);
      const isSame =
        known.kind === 'file' &&
        known.sizeBytes === data.length &&
        known.mode === (mode & modeBits) &&
        (!owner || (known.uid === owner.uid && known.gid === owner.gid));
      return isSame && (await dir.readFile(path, { maxBytes: data.length + 1 })).equals(data);
    } catch {
      return false;
    }
  }

  /** Returns a path relative to the allocation directory, or undefined if it is outside the task's directories. */
  inside(path: string): string | undefined {
    const { allocDir, task, paths, driver } = this.#context;
    return insidePath({
      path,
      taskName: task.Name,
      allocPath: allocDir.path,
      visible: visiblePaths(paths, driver.capabilities.fsIsolation),
    });
  }

  #checkOutside(path: string): void {
    if (!this.#sandbox && path.startsWith('/')) return;
    throw new AppError(
      'invalid',
      `${JSON.stringify(path)} is outside the task directory and the shared directory; download it with an artifact, or set client { template { disable_file_sandbox = true } } on the agent`,
    );
  }

  /** Returns a string that changes whenever the file does. */
  async #mark(path: string): Promise<string> {
    const inside = this.inside(path);
    if (inside === undefined) {
      this.#checkOutside(path);
      const { size, mtimeMs, ino } = await stat(path);
      return `${size} ${mtimeMs} ${ino}`;
    }
    const resolved = this.#resolve(inside);
    const { sizeBytes, modifiedMs, inode } = await resolved.dir.stat(resolved.path);
    return `${sizeBytes} ${modifiedMs} ${inode}`;
  }
}

/**
 * A file path from a job, and the task and allocation directories that a client resolves it against and confines it to.
 */
interface InsidePathInput {
  /** Already interpolated. */
  readonly path: string;
  readonly taskName: string;
  /** The allocation directory on the host. */
  readonly allocPath: string;
  /** The directories as the task sees them. */
  readonly visible: VisiblePaths;
}

/**
 * Resolves a job's path (`local/x`, `../alloc/data/x`, `${NOMAD_ALLOC_DIR}/x`) within the allocation directory. Returns
 * undefined if it leaves the task's and the shared directory.
 */
export function insidePath({ path, taskName, allocPath, visible }: InsidePathInput): string | undefined {
  const clean = posix.normalize(path);
  const known: readonly (readonly [string, string])[] = [
    [visible.allocDir, 'alloc'],
    [visible.taskDir, `${taskDirName(taskName)}/local`],
    [visible.secretsDir, `${taskDirName(taskName)}/secrets`],
    [allocPath, ''],
  ];
  const [from, to] = known.find(([dir]) => clean === dir || clean.startsWith(`${dir}/`)) ?? [];
  if (from === undefined && clean.startsWith('/')) return undefined;
  const inside = posix.normalize(
    from === undefined ? `${taskDirName(taskName)}/${clean}` : posix.join(to ?? '', clean.slice(from.length)),
  );
  return [`${taskDirName(taskName)}/`, 'alloc/'].some((start) => inside.startsWith(start))
    ? followSharedMount(inside, taskName, visible)
    : undefined;
}
