// SPDX-License-Identifier: MPL-2.0
// The directories of an allocation:
//
//   <alloc>/alloc/{data,logs,tmp}     shared between its tasks
//   <alloc>/<task>/{local,secrets,tmp}   see `taskDirName`
//
// Tasks write here, so nothing below is touched except through SafeDir. What tasks must not see (pipes, exit files)
// is kept elsewhere, in the client's state directory.

import { chmod, chown, mkdir } from 'node:fs/promises';
import { dirname, join, posix } from 'node:path';
import {
  AppError,
  type MeasureOptions,
  SafeDir,
  type SafeOwner,
  syncTree,
  type TreeUsage,
  wipeDirectory,
} from '#base';
import type { TaskDriver, TaskPaths } from '#drivers';
import { confinedGid, taskDirName, taskOfDir } from '#model';
import { diskPaths, packDisk, unpackDisk } from './disk-archive.ts';
import type { SecretsMounts } from './secrets-mounts.ts';

/** Only the agent can enter an allocation directory. Sandboxed tasks and containers reach their part of it by mounts. */
const baseMode = 0o700;
/** For tasks that see the host's file system, which reach their directory by its full path: all but its group can enter. */
const traversableMode = 0o701;
/** For confined tasks that see the host's file system: only their group can enter. */
const confinedMode = 0o710;
/** Tasks of one group may run as different users and share these. */
const sharedMode = 0o777;
/** A task's `/tmp`. Some programs refuse a world-writable temporary directory without the sticky bit. */
const tmpMode = 0o1777;
/** Only the agent writes logs. */
const logMode = 0o755;
const secretsMode = 0o700;
/** For users that exist only in an image. They reach the directories through the container's mounts, and nobody else can. */
const imageModes = { task: 0o700, secrets: 0o777 };

interface DirSpec {
  /** Relative to the allocation directory. */
  readonly path: string;
  readonly mode: number;
}

/** Parents first. */
const sharedDirs: readonly DirSpec[] = [
  { path: 'alloc', mode: sharedMode },
  { path: 'alloc/data', mode: sharedMode },
  { path: 'alloc/tmp', mode: sharedMode },
  { path: 'alloc/logs', mode: logMode },
];

function taskDirs(taskName: string): DirSpec[] {
  const name = taskDirName(taskName);
  return [
    { path: name, mode: sharedMode },
    { path: `${name}/local`, mode: sharedMode },
    { path: `${name}/tmp`, mode: tmpMode },
    { path: `${name}/secrets`, mode: secretsMode },
  ];
}

/**
 * Whether other users need permission to traverse the allocation directories for this driver's tasks: it has no file
 * system isolation and runs tasks as a default user other than the agent's.
 */
export function needsTraversal({ capabilities, defaultUser }: TaskDriver): boolean {
  return capabilities.fsIsolation === 'none' && defaultUser !== '';
}

/** The location of an allocation's directories. */
export interface AllocDirOptions {
  /** The parent of all allocation directories. */
  readonly allocRoot: string;
  /** The parent of the allocations' state directories, which tasks cannot see. */
  readonly stateRoot: string;
  readonly allocId: string;
  /** If omitted, secrets are stored on disk. */
  readonly secrets?: Pick<
    SecretsMounts,
    'mount' | 'unmount' | 'unmountBelow' | 'isMounted' | 'isInMemory' | 'sharedMemory'
  >;
}

/** Creates, accesses and removes the directories of one allocation. */
export class AllocDir {
  readonly path: string;
  readonly #options: AllocDirOptions;
  /** Rooted above all allocations, where tasks can never write. */
  readonly #all: SafeDir;
  /** Tasks whose directories are unchanged since they were created. */
  readonly #untouched = new Set<string>();
  #droppingSecrets: Promise<void> | undefined;

  constructor(options: AllocDirOptions) {
    if (!/^[0-9a-f-]{36}$/.test(options.allocId))
      throw new AppError('invalid', `allocation id ${JSON.stringify(options.allocId)} is not a UUID`);
    this.#options = options;
    this.path = join(options.allocRoot, options.allocId);
    this.#all = new SafeDir(options.allocRoot);
  }

  /** The allocation's files as users see them: links are followed as long as they stay inside. */
  files(): SafeDir {
    return new SafeDir(this.path, { links: 'inside' });
  }

  /** Resolves a path of the allocation. A task's secrets directory may be a link to another location. */
  resolve(path: string): { readonly dir: SafeDir; readonly path: string } {
    const [top = '', name, ...rest] = path.split('/');
    const taskName = name === 'secrets' ? taskOfDir(top) : undefined;
    const memoryDir = taskName === undefined ? undefined : this.#sharedMemoryDir(taskName);
    return memoryDir === undefined
      ? { dir: this.files(), path }
      : { dir: new SafeDir(memoryDir), path: rest.join('/') };
  }

  /** Returns the real location of a task's secrets directory. */
  secretsDir(taskName: string): string {
    return this.#sharedMemoryDir(taskName) ?? this.taskPaths(taskName).secretsDir;
  }

  #sharedMemoryDir(taskName: string): string | undefined {
    const { secrets, allocId } = this.#options;
    return secrets?.sharedMemory?.has(allocId, taskName)
      ? secrets.sharedMemory.pathOf(allocId, taskName)
      : undefined;
  }

  /** Creates any missing directories of the allocation and its tasks. */
  async build(taskNames: readonly string[]): Promise<void> {
    for (const name of taskNames) checkTaskName(name);
    const id = this.#options.allocId;
    if (await this.#buildFresh(taskNames)) return;
    await this.buildRoot();
    for (const { path, mode } of sharedDirs)
      await this.#all.mkdir(`${id}/${path}`, { recursive: true, mode });
    for (const name of taskNames) await this.buildTask(name);
  }

  /** Creates the allocation's own directory, which no task can replace, if it is missing. */
  async buildRoot(): Promise<void> {
    await this.#all.mkdir(this.#options.allocId, { recursive: true, mode: baseMode });
  }

  /**
   * Lets other users of the host pass through the allocation directory, or stops them. With `confinedId`, only that
   * account passes. Without it, no confined account does.
   */
  async setTraversable(isTraversable: boolean, confinedId?: number): Promise<void> {
    if (!isTraversable) return await chmod(this.path, baseMode);
    if (process.getuid?.() === 0)
      await chown(this.path, 0, confinedId ?? confinedGid).catch((error: NodeJS.ErrnoException) => {
        // In a user namespace without that group, no confined task can run.
        if (error.code !== 'EINVAL' || confinedId !== undefined) throw error;
      });
    await chmod(this.path, confinedId === undefined ? traversableMode : confinedMode);
  }

  /** Recreates a task's directories before each start, since the task may have removed them. */
  async buildTask(taskName: string): Promise<void> {
    checkTaskName(taskName);
    if (this.#untouched.delete(taskName)) return;
    const id = this.#options.allocId;
    const linked = await this.#keepLink(taskName);
    for (const { path, mode } of [...sharedDirs, ...taskDirs(taskName)])
      if (path !== linked) await this.#all.mkdir(`${id}/${path}`, { recursive: true, mode });
    await mkdir(this.taskPaths(taskName).stateDir, { recursive: true, mode: 0o700 });
  }

  /**
   * Moves a task's secrets directory into memory if possible, and removes any secrets on disk. `seesMachine` is true if the
   * task can follow a link to elsewhere on the host.
   */
  async mountSecrets(
    taskName: string,
    { sizeMb, seesMachine }: { readonly sizeMb: number; readonly seesMachine: boolean },
  ): Promise<void> {
    const { secrets, allocId } = this.#options;
    const { secretsDir } = this.taskPaths(taskName);
    const path = `${allocId}/${taskDirName(taskName)}/secrets`;
    if (secrets?.isInMemory) {
      if (await secrets.isMounted(secretsDir)) return;
      await this.#wipeSecretsOnDisk(taskName);
      await this.#all.remove(path, { recursive: true });
      await this.#all.mkdir(path, { recursive: true, mode: secretsMode });
      await secrets.mount(secretsDir, sizeMb);
    } else if (secrets?.sharedMemory && seesMachine && (await secrets.sharedMemory.make(allocId, taskName))) {
      await this.#all.remove(path, { recursive: true });
      await this.#all.symlink(secrets.sharedMemory.pathOf(allocId, taskName), path);
    }
  }

  /** Whether a task's secrets directory is an ordinary one with files in it. */
  async hasSecretsOnDisk(taskName: string): Promise<boolean> {
    const { secrets, allocId } = this.#options;
    if (await secrets?.isMounted(this.taskPaths(taskName).secretsDir)) return false;
    return await this.#all.list(`${allocId}/${taskDirName(taskName)}/secrets`, { maxEntries: 1 }).then(
      (entries) => entries.length > 0,
      (error: unknown) => AppError.from(error).code === 'limit',
    );
  }

  async #wipeSecretsOnDisk(taskName: string): Promise<void> {
    if (await this.hasSecretsOnDisk(taskName))
      await wipeDirectory(this.#all, `${this.#options.allocId}/${taskDirName(taskName)}/secrets`);
  }

  /** Returns `<task>/secrets` if it is the agent's link to an existing directory. A dangling link is removed. */
  async #keepLink(taskName: string): Promise<string | undefined> {
    const { secrets, allocId } = this.#options;
    if (!secrets?.sharedMemory) return undefined;
    const path = `${taskDirName(taskName)}/secrets`;
    const target = await this.#all.readlink(`${allocId}/${path}`).catch(() => '');
    if (target !== secrets.sharedMemory.pathOf(allocId, taskName)) return undefined;
    if (secrets.sharedMemory.has(allocId, taskName)) return path;
    await this.#all.remove(`${allocId}/${path}`);
    return undefined;
  }

  /** Removes the secrets of all tasks. Concurrent calls share one run, since a second unmount would fail. */
  dropSecrets(taskNames: readonly string[]): Promise<void> {
    this.#droppingSecrets ??= this.#dropSecrets(taskNames).finally(() => {
      this.#droppingSecrets = undefined;
    });
    return this.#droppingSecrets;
  }

  async #dropSecrets(taskNames: readonly string[]): Promise<void> {
    const { secrets, allocId } = this.#options;
    for (const name of taskNames) {
      await secrets?.unmount(this.taskPaths(name).secretsDir);
      await this.#wipeSecretsOnDisk(name);
    }
    await secrets?.sharedMemory?.drop(allocId);
  }

  /** The fast path for a new allocation directory. No task has run in it, so it needs no symlink checks. */
  async #buildFresh(taskNames: readonly string[]): Promise<boolean> {
    try {
      await mkdir(this.path, { mode: baseMode });
    } catch {
      return false;
    }
    const dirs = [...sharedDirs, ...taskNames.flatMap(taskDirs)];
    // `chmod` overrides the umask.
    const changes = [chmod(this.path, baseMode)];
    const states = taskNames.map((name) =>
      mkdir(this.taskPaths(name).stateDir, { recursive: true, mode: 0o700 }),
    );
    for (const depth of [1, 2]) {
      const level = dirs.filter(({ path }) => path.split('/').length === depth);
      await Promise.all(level.map(({ path }) => mkdir(join(this.path, path))));
      changes.push(...level.map(({ path, mode }) => chmod(join(this.path, path), mode)));
    }
    await Promise.all([...changes, ...states]);
    for (const name of taskNames) this.#untouched.add(name);
    return true;
  }

  /** Transfers the secrets directory to a task that runs as a different user than the agent. */
  async giveSecrets(taskName: string, owner: SafeOwner): Promise<void> {
    checkTaskName(taskName);
    // A task can replace the contents of its directory, but not the directory itself.
    const memoryDir = this.#sharedMemoryDir(taskName);
    const above = memoryDir === undefined ? join(this.path, taskDirName(taskName)) : dirname(memoryDir);
    await new SafeDir(above).setAttributes(memoryDir === undefined ? 'secrets' : taskDirName(taskName), {
      owner: { uid: owner.uid, gid: owner.gid },
      mode: secretsMode,
    });
  }

  /** For a task that runs as its image's user: makes its directory private on the host and accessible in the container. */
  async giveToImage(taskName: string): Promise<void> {
    checkTaskName(taskName);
    const path = `${this.#options.allocId}/${taskDirName(taskName)}`;
    await this.#all.setAttributes(path, { mode: imageModes.task });
    await this.#all.setAttributes(`${path}/secrets`, { mode: imageModes.secrets });
  }

  /** The directory that all tasks share. */
  get sharedDir(): string {
    return join(this.path, 'alloc');
  }

  taskPaths(taskName: string): TaskPaths {
    checkTaskName(taskName);
    const taskDir = join(this.path, taskDirName(taskName));
    return {
      sharedDir: this.sharedDir,
      taskDir,
      localDir: join(taskDir, 'local'),
      secretsDir: join(taskDir, 'secrets'),
      logDir: join(this.path, 'alloc', 'logs'),
      stateDir: join(this.#options.stateRoot, this.#options.allocId, taskDirName(taskName)),
    };
  }

  /**
   * Writes a file for a task, such as a dispatch payload. The path is relative to `local` and may lead elsewhere in the
   * task's directory or the shared directory: `../../alloc/data/x`.
   */
  async writeLocalFile(taskName: string, path: string, data: Uint8Array): Promise<void> {
    const inside = confine(taskName, path, 'local');
    const target = `${this.#options.allocId}/${inside}`;
    await this.#all.mkdir(posix.dirname(target), { recursive: true, mode: 0o755 });
    await this.#all.writeFile(target, data, { mode: 0o644 });
  }

  /** Writes a file that only the task may read, atomically unless `inPlace`. The path is relative to the task directory. */
  async writeSecret(
    taskName: string,
    path: string,
    secret: { readonly data: Uint8Array; readonly owner: SafeOwner | undefined; readonly inPlace?: boolean },
  ): Promise<void> {
    checkTaskName(taskName);
    const { data, owner } = secret;
    const directory = this.resolve(`${taskDirName(taskName)}/secrets`);
    const isOpen = !owner && (await directory.dir.stat(directory.path)).mode === imageModes.secrets;
    const options = {
      mode: isOpen ? 0o644 : 0o600,
      ...(owner ? { owner: { uid: owner.uid, gid: owner.gid } } : {}),
    };
    const inside = confine(taskName, path, '.');
    const memoryDir = this.#sharedMemoryDir(taskName);
    const [dir, target] =
      memoryDir !== undefined && inside.startsWith(`${taskDirName(taskName)}/secrets/`)
        ? ([new SafeDir(memoryDir), posix.relative(`${taskDirName(taskName)}/secrets`, inside)] as const)
        : ([this.#all, `${this.#options.allocId}/${inside}`] as const);
    if (posix.dirname(inside) !== `${taskDirName(taskName)}/secrets`)
      await dir.mkdir(posix.dirname(target), { recursive: true, mode: 0o755 });
    if (secret.inPlace) await dir.overwriteFile(target, data, options);
    else await dir.writeFile(target, data, options);
  }

  /** Takes over the data of an allocation that ended on this machine (sticky ephemeral disk). */
  async takeOver(previousId: string, taskNames: readonly string[]): Promise<void> {
    const id = this.#options.allocId;
    await this.#move(`${previousId}/alloc/data`, `${id}/alloc/data`);
    for (const task of taskNames)
      await this.#move(`${previousId}/${taskDirName(task)}/local`, `${id}/${taskDirName(task)}/local`);
  }

  /** Replaces the ephemeral disk with an archive from another node. Returns the total file size in bytes. */
  async unpackDisk(
    source: AsyncIterable<Uint8Array>,
    taskNames: readonly string[],
    onSkippedLink?: (path: string) => void,
  ): Promise<number> {
    await this.clearDisk(taskNames);
    const target = { dir: new SafeDir(this.path), taskNames, keepOwners: process.getuid?.() === 0 };
    const bytes = await unpackDisk(source, { ...target, onSkippedLink });
    for (const path of diskPaths(taskNames)) await syncTree(target.dir, path);
    return bytes;
  }

  /** Streams the ephemeral disk as a tar archive. */
  packDisk(taskNames: readonly string[]): AsyncIterable<Buffer> {
    return packDisk(new SafeDir(this.path), taskNames);
  }

  /** Empties the ephemeral disk. */
  async clearDisk(taskNames: readonly string[]): Promise<void> {
    for (const path of diskPaths(taskNames))
      await this.#all.remove(`${this.#options.allocId}/${path}`, { recursive: true });
    await this.build(taskNames);
  }

  async #move(from: string, to: string): Promise<void> {
    if (!(await this.#all.exists(from))) return;
    if ((await this.#all.stat(from)).kind !== 'directory') return;
    await this.#all.mkdir(to.slice(0, to.lastIndexOf('/')), { recursive: true, mode: sharedMode });
    await this.#all.remove(to, { recursive: true });
    await this.#all.rename(from, to);
  }

  /** Measures the shared directory and the task directories. */
  async usage(options: MeasureOptions): Promise<TreeUsage> {
    return await this.#all.diskUsage(this.#options.allocId, options);
  }

  async destroy(): Promise<void> {
    await this.#removeFiles();
    await new SafeDir(this.#options.stateRoot).remove(this.#options.allocId, { recursive: true });
  }

  /** Removes all files but the logs. Tasks can write among those, so they go too unless they are within the limits. */
  async removeAllButLogs(limits: { readonly bytes: number; readonly inodes: number }): Promise<void> {
    const id = this.#options.allocId;
    const keepOnly = async (path: string, kept: string): Promise<void> => {
      for (const { name } of await this.#all.list(path))
        if (name !== kept) await this.#all.remove(`${path}/${name}`, { recursive: true });
    };
    const keepLogs = async (): Promise<boolean> => {
      await keepOnly(id, 'alloc');
      await keepOnly(`${id}/alloc`, 'logs');
      const { bytes, complete } = await this.usage({ maxEntries: limits.inodes });
      return complete && bytes <= limits.bytes;
    };
    if (!(await keepLogs().catch(() => false))) await this.#removeFiles();
  }

  /** Removes the allocation's directory, and keeps what the client stores about its tasks. */
  async #removeFiles(): Promise<void> {
    const { allocId, secrets } = this.#options;
    try {
      await this.#all.remove(allocId, { recursive: true });
    } catch (error) {
      const isMountPoint = AppError.from(error).code === 'conflict';
      if (!isMountPoint || !(await secrets?.unmountBelow(this.path))) throw error;
      await this.#all.remove(allocId, { recursive: true });
    }
  }
}

function checkTaskName(name: string): void {
  if (name === '' || name.includes('/'))
    throw new AppError('invalid', `task name ${JSON.stringify(name)} can't be used as a directory name`);
}

/**
 * Converts a path that starts at `base` in the task directory to one relative to the allocation directory.
 * @throws AppError `invalid` if it is outside the task's and the shared directory
 */
function confine(taskName: string, path: string, base: string): string {
  const inside = posix.normalize(`${taskDirName(taskName)}/${base}/${path}`);
  if ([`${taskDirName(taskName)}/`, 'alloc/'].some((start) => inside.startsWith(start))) return inside;
  throw new AppError(
    'invalid',
    `${JSON.stringify(path)} is outside the task directory and the shared directory`,
  );
}
