// SPDX-License-Identifier: MPL-2.0
// Inspects a finished download and moves it into the task's directories.

import { readlink } from 'node:fs/promises';
import { join, posix } from 'node:path';
import { symlinkStaysInside, walkTree } from '#artifact';
import { AppError, SafeDir, type SafeOwner, type SafeStat, syncTree } from '#base';

/** The source, destination and rules for moving a downloaded artifact into a task's directories. */
export interface ArtifactInstall {
  /** Relative to the allocation directory, in a directory that only the agent can enter. */
  readonly from: string;
  /** Relative to the allocation directory. */
  readonly to: string;
  /** The task's secrets directory: its path in the allocation directory, and where it really is. */
  readonly secrets: { readonly path: string; readonly location: string };
  /** The owner of directories created on the way. Undefined: the agent's user. */
  readonly owner: SafeOwner | undefined;
  /** Whether links that leave the allocation are refused. */
  readonly inspect: boolean;
}

const setuidOrSetgid = 0o6000;

/**
 * Checks a finished download and moves it into the task's directories, durably. Returns the first path placed in the secrets
 * directory, if any, relative to the allocation directory.
 * @throws AppError `invalid` that names an unsafe entry
 */
export async function installArtifact(dir: SafeDir, adoption: ArtifactInstall): Promise<string | undefined> {
  await inspect(dir, adoption);
  await syncTree(dir, adoption.from);
  const move = new Move(dir, adoption);
  await move.into(adoption.from, posix.normalize(adoption.to).replace(/\/$/, ''));
  return move.firstSecret;
}

/** Checks the downloaded files. The fetcher is not trusted, since it has run parsers on untrusted input. */
async function inspect(
  dir: SafeDir,
  { from, to, secrets, inspect: checksLinks }: ArtifactInstall,
): Promise<void> {
  for await (const { path, relative, stats } of walkTree(join(dir.root, from))) {
    const place = posix.join(to, relative);
    const refuse = (problem: string): never => {
      throw new AppError('invalid', `${JSON.stringify(relative || '.')} ${problem}`);
    };
    if (stats.isDirectory()) continue;
    // Drivers mount these directories by path, so a link in their place would expose its target.
    if (relative === '' || isLayout(place)) refuse(`would replace the directory ${JSON.stringify(place)}`);
    if (stats.isFile()) {
      if (stats.mode & setuidOrSetgid) refuse('has the setuid or setgid bit');
      continue;
    }
    if (!stats.isSymbolicLink()) refuse('is not a file, directory or symbolic link');
    const target = await readlink(path);
    // The secrets directory may be located elsewhere, where `..` means something else.
    const inSecrets = below(secrets.path, place);
    if (checksLinks && !symlinkStaysInside(inSecrets ?? place, target))
      refuse(
        `is a link to ${JSON.stringify(target)}, outside of the ${inSecrets === undefined ? 'allocation' : 'secrets directory'}; client { artifact { disable_artifact_inspection = true } } allows that`,
      );
  }
}

/** Whether a path is one of the directories that every allocation has. */
function isLayout(path: string): boolean {
  return /^(alloc(\/(data|logs|tmp))?|(?!alloc\/)[^/]+(\/(local|secrets|tmp))?)$/.test(path);
}

/** `path` relative to `directory`, or undefined if it is outside. */
function below(directory: string, path: string): string | undefined {
  return `${path}/`.startsWith(`${directory}/`) ? path.slice(directory.length + 1) : undefined;
}

class Move {
  firstSecret: string | undefined;
  readonly #dir: SafeDir;
  readonly #adoption: ArtifactInstall;

  constructor(dir: SafeDir, adoption: ArtifactInstall) {
    this.#dir = dir;
    this.#adoption = adoption;
  }

  /** Merges one directory into another. A new file replaces an existing one. */
  async into(from: string, to: string): Promise<void> {
    const { owner, secrets } = this.#adoption;
    const parent = this.#locate(to);
    if (!(await parent.dir.exists(parent.path)))
      await parent.dir.mkdir(parent.path, { recursive: true, mode: 0o755, ...(owner ? { owner } : {}) });
    for (const entry of await this.#dir.list(from)) {
      const source = `${from}/${entry.name}`;
      const target = posix.join(to, entry.name);
      const { dir, path } = this.#locate(target);
      const existing = (await dir.exists(path)) ? (await dir.stat(path)).kind : undefined;
      if (entry.kind === 'directory' && existing === 'directory') {
        await this.into(source, target);
        continue;
      }
      if (existing !== undefined) await dir.remove(path, { recursive: true });
      if (below(secrets.path, target) === undefined) await dir.rename(source, target);
      else await this.#copy(entry, source, target);
    }
    await parent.dir.syncDirectory(parent.path);
  }

  /** The secrets directory is usually another file system, which a rename cannot reach. */
  async #copy(entry: SafeStat, source: string, target: string): Promise<void> {
    const { dir, path } = this.#locate(target);
    this.firstSecret ??= target;
    const attributes = { mode: entry.mode & 0o777, owner: { uid: entry.uid, gid: entry.gid } };
    if (entry.kind === 'symlink') return await dir.symlink(await this.#dir.readlink(source), path);
    if (entry.kind === 'directory') {
      await dir.mkdir(path, attributes);
      return await this.into(source, target);
    }
    await using input = await this.#dir.openRead(source);
    await using output = await dir.openWrite(path, { how: 'exclusive', ...attributes });
    try {
      for await (const chunk of input.createReadStream({ autoClose: false })) await output.writeFile(chunk);
    } catch (cause) {
      await dir.remove(path);
      if ((cause as NodeJS.ErrnoException).code !== 'ENOSPC') throw cause;
      const advice = 'raise resources { secrets = <MB> }, or use another destination';
      throw new AppError(
        'invalid',
        `${JSON.stringify(path)} does not fit into the secrets directory: ${advice}`,
        { cause },
      );
    }
  }

  #locate(target: string): { readonly dir: SafeDir; readonly path: string } {
    const { secrets } = this.#adoption;
    const path = below(secrets.path, target);
    if (path === undefined) return { dir: this.#dir, path: target };
    // A task can replace the directory in its usual place, so there it must not be trusted as a root.
    const isInPlace = secrets.location === join(this.#dir.root, secrets.path);
    return isInPlace ? { dir: this.#dir, path: target } : { dir: new SafeDir(secrets.location), path };
  }
}
