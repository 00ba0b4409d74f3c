// SPDX-License-Identifier: MPL-2.0
// Finds and reads the files that a -config path refers to.

import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { AppError } from '#base';

/** The file system interface of the configuration loader, which tests replace. */
export interface ConfigFiles {
  kind(path: string): 'file' | 'directory' | 'none';
  /** Names in a directory. */
  list(path: string): readonly string[];
  read(path: string): Uint8Array;
}

/** Maximum size in bytes of one configuration file. Larger files are rejected. */
const maxFileBytes = 1024 * 1024;

/** Maximum number of configuration files in one directory. A directory with more is rejected. */
const maxFiles = 1000;

/** The ConfigFiles implementation that reads from disk. */
export const diskFiles: ConfigFiles = {
  kind(path) {
    const stat = statSync(path, { throwIfNoEntry: false });
    if (!stat) return 'none';
    return stat.isDirectory() ? 'directory' : 'file';
  },
  list: (path) => readdirSync(path),
  read(path) {
    const stat = statSync(path);
    if (stat.size > maxFileBytes) {
      throw new AppError(
        'invalid',
        `${path} has ${stat.size} bytes; a configuration file may have ${maxFileBytes}`,
      );
    }
    return readFileSync(path);
  },
};

/** The configuration files found at a `-config` path. */
export interface FoundFiles {
  /** The paths to load, in order. */
  readonly files: readonly string[];
  /** Names in the directory that look like configuration but have an unsupported extension. */
  readonly skipped: readonly string[];
}

/** Resolves a `-config` path: the file itself, or a directory's .hcl and .json files (in any case) in lexical order. */
export function configFilesOf(path: string, files: ConfigFiles): FoundFiles {
  const kind = guarded(path, () => files.kind(path));
  if (kind === 'none') {
    throw new AppError('invalid', `configuration path ${JSON.stringify(path)} does not exist`);
  }
  if (kind === 'file') return { files: [path], skipped: [] };
  const kept = guarded(path, () => files.list(path))
    .filter((name) => !leftBehind.test(name))
    .sort();
  const names = kept.filter((name) => /\.(hcl|json)$/i.test(name));
  if (names.length > maxFiles) {
    throw new AppError(
      'invalid',
      `${path} holds ${names.length} configuration files; ${maxFiles} are allowed`,
    );
  }
  return {
    files: names.map((name) => join(path, name)).filter((each) => isFile(each, files)),
    skipped: kept.filter((name) => misnamed.test(name)),
  };
}

/** Rejects dangling symlinks, which would otherwise silently drop settings such as ACLs. */
function isFile(path: string, files: ConfigFiles): boolean {
  const kind = guarded(path, () => files.kind(path));
  if (kind === 'none')
    throw new AppError('invalid', `${path} is a link to a file that does not exist: fix or remove it`);
  return kind === 'file';
}

/** Reads a configuration file. @throws AppError `invalid` that names the path */
export function readConfigFile(path: string, files: ConfigFiles): Uint8Array {
  return guarded(path, () => files.read(path));
}

/** Temporary files of editors and macOS, which are ignored. */
const leftBehind = /~$|^\.#|^#.*#$|^\._|\.sw[a-p]$/;
/** Matches `acl.hcl.txt` and `acl.conf`, but not deliberately disabled files such as `acl.hcl.bak`. */
const misnamed = /\.(hcl|json)(\.txt|\.hcl\d|\s+)$|\.(conf|cfg|ya?ml|toml|nomad|hcl\d)$/i;

function guarded<T>(path: string, run: () => T): T {
  try {
    return run();
  } catch (error) {
    if (error instanceof AppError) throw error;
    const reason = error instanceof Error ? error.message : String(error);
    throw new AppError('invalid', `can't read configuration ${JSON.stringify(path)}: ${reason}`, {
      cause: error,
    });
  }
}
