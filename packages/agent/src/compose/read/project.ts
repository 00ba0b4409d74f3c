// SPDX-License-Identifier: MPL-2.0
// Reads a Compose project from disk: its files, its `.env`, and the files that its services name.

import { isUtf8 } from 'node:buffer';
import {
  closeSync,
  existsSync,
  globSync,
  lstatSync,
  openSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  readSync,
  realpathSync,
  statSync,
} from 'node:fs';
import { homedir } from 'node:os';
import { basename, delimiter, dirname, join, relative, resolve } from 'node:path';
import { AppError, decodeTextFile } from '#base';
import { checkVariableCount, parseEnvFile } from './env-file.ts';
import type { ComposeProjectFiles, Repository } from './file-access.ts';

/** Maximum size in bytes of a file of a Compose project that is read as text, for the job's variable. Larger files are copied or mounted. */
const maxEmbeddedBytes = 64 * 1024;
/** Maximum size in bytes of a Compose file or env file. Larger files are rejected. */
export const maxComposeBytes = 4 * 1024 * 1024;

/** The names under which a Compose file is found. */
export const composeFileNames = ['compose.yaml', 'compose.yml', 'docker-compose.yml', 'docker-compose.yaml'];

type Variables = Readonly<Record<string, string | undefined>>;

/** Converts a Compose project name to a job name that is also valid in variable paths. */
export function composeJobName(text: string): string {
  return (
    text
      .toLowerCase()
      .replace(/[^a-z0-9_-]+/g, '-')
      .replace(/^-+|(?<!-)-+$/g, '') || 'stack'
  );
}

/** Returns the name that Compose gives a project: from COMPOSE_PROJECT_NAME, the file's `name`, or its directory. */
export function composeProjectName(nameInFile: string, directory: string, values: Variables): string {
  // Compose rejects an explicit name with capitals. Swarm accepts it, and keeps them in the names of its volumes.
  const name = values['COMPOSE_PROJECT_NAME'] || (nameInFile || basename(directory)).toLowerCase();
  return name.replace(/[^A-Za-z0-9_-]/g, '').replace(/^[_-]+/, '');
}

/**
 * Returns the Compose files that Compose reads in `directory` without `-f`: those in COMPOSE_FILE, or else the default
 * file and its override file in the nearest directory, from there upward, that has one. Otherwise there are none.
 */
export function findComposeFiles(directory: string, variables: Variables): string[] {
  const listed = variables['COMPOSE_FILE'];
  if (listed) return listed.split(variables['COMPOSE_PATH_SEPARATOR'] || delimiter);
  for (let at = directory; ; at = dirname(at)) {
    const file = composeFileNames.map((name) => join(at, name)).find(existsSync);
    if (file !== undefined) {
      const overrides = ['yml', 'yaml'].map((ending) => file.replace(/ya?ml$/, `override.${ending}`));
      return [file, ...overrides.filter(existsSync).slice(0, 1)].map((path) => relative(directory, path));
    }
    if (at === dirname(at)) return [];
  }
}

/**
 * Returns a Compose project's variables: `env` over those in `envFiles`, of which later ones win, or without any over
 * those in its optional `.env`.
 */
export const readProjectEnv = (
  directory: string,
  envFiles: readonly string[] | undefined,
  env: Variables,
): Variables => expandEnv({ shell: env, texts: [readEnvText(directory, envFiles, env)] }).variables;

/** Returns the joined text of `envFiles`, or else of the directory's optional `.env`. Throws if a file doesn't parse. */
export function readEnvText(
  directory: string,
  envFiles: readonly string[] | undefined,
  env: Variables,
): string {
  // A Python virtual environment is often a directory named .env.
  const isFile = (path: string): boolean => statSync(path, { throwIfNoEntry: false })?.isFile() === true;
  const texts: string[] = [];
  let values = env;
  for (const path of envFiles ?? defaultEnvPaths(directory, env).filter(isFile)) {
    const text = readText(path);
    // Parsed alone for the line numbers of errors, and together because a line sees the latest value before it.
    parseEnvFile(text, path, values);
    texts.push(text);
    values = { ...parseEnvFile(texts.join('\n'), path, env), ...env };
  }
  return texts.join('\n');
}

/** What a project's variables come from. The shell overrides the texts of env files, and each text the later ones. */
export interface EnvSources {
  readonly shell: Variables;
  readonly texts: readonly string[];
}

/** Returns a project's variables, and the names that each is built from. `stored` has the cluster's values, as a fallback. */
export function expandEnv(
  { shell, texts }: EnvSources,
  stored: Variables = {},
): { readonly variables: Variables; readonly references: ReadonlyMap<string, ReadonlySet<string>> } {
  const references = new Map<string, Set<string>>();
  let variables = shell;
  for (const text of texts) {
    const onUse = (name: string, assigned: string): void => {
      const isOverridden = Object.hasOwn(variables, assigned);
      if (!isOverridden) references.set(assigned, (references.get(assigned) ?? new Set()).add(name));
    };
    variables = { ...parseEnvFile(text, '.env', variables, { earlier: stored, onUse }), ...variables };
  }
  return { variables, references };
}

/** Returns the env files that are looked for if none is named: the `.env` in `directory`, unless that is disabled. */
export const defaultEnvPaths = (directory: string, env: Variables): string[] =>
  /^(1|t|true)$/i.test(env['COMPOSE_DISABLE_ENV_FILE'] ?? '') ? [] : [resolve(directory, '.env')];

/** Returns the env files that replace a Compose project's `.env`: those `given`, or else those in COMPOSE_ENV_FILES. */
export function composeEnvFiles(cwd: string, given: readonly string[], env: Variables): string[] | undefined {
  const names = (given.length > 0 ? given : (env['COMPOSE_ENV_FILES'] ?? '').split(',')).filter(Boolean);
  return names.length > 0 ? names.map((name) => resolve(cwd, name)) : undefined;
}

/** Reads a file of at most `maxComposeBytes`. It counts while reading, since a pipe or device has no size and may never end. */
function boundedBytes(path: string): Buffer {
  const bytes = Buffer.allocUnsafe(maxComposeBytes + 1);
  const file = openSync(path, 'r');
  try {
    for (let size = 0; size <= maxComposeBytes; ) {
      const count = readSync(file, bytes, size, bytes.length - size, null);
      if (count === 0) return bytes.subarray(0, size);
      size += count;
    }
    throw new Error(`it is larger than ${maxComposeBytes} bytes`);
  } finally {
    closeSync(file);
  }
}

function readText(path: string): string {
  if (!statSync(path, { throwIfNoEntry: false })) throw new AppError('not-found', `${path} does not exist`);
  try {
    return decodeTextFile(boundedBytes(path));
  } catch (cause) {
    throw new AppError('invalid', `cannot read ${path}: ${AppError.from(cause).message}`, { cause });
  }
}

const isBelow = (root: string, path: string): boolean => `${path}/`.startsWith(`${root}/`);

/** Returns an absolute path. @throws AppError `invalid` if it leaves the repository at `root`, also through a link */
export function requireInside(root: string, path: string): string {
  if (isBelow(root, path) && (!existsSync(path) || isBelow(root, realpathSync(path)))) return path;
  throw new AppError(
    'invalid',
    `${isBelow(root, path) ? 'the target of ' : ''}${path} is outside the repository`,
  );
}

/** Git has no empty directories, so one in a checkout stands for a submodule. @throws AppError `invalid` */
export function rejectSubmodule(directory: string): void {
  if (readdirSync(directory).length === 0)
    throw new AppError(
      'invalid',
      `${directory} is a Git submodule, which is not fetched: commit its files instead`,
    );
}

function rejectSubmodulesIn(directory: string): void {
  rejectSubmodule(directory);
  for (const entry of readdirSync(directory, { withFileTypes: true }))
    if (entry.isDirectory()) rejectSubmodulesIn(join(directory, entry.name));
}

/**
 * Returns access to the files that a Compose file in `directory` names. `values` are interpolated in env files. With
 * `repository`, nothing outside that is read.
 */
export function projectFiles(
  directory: string,
  values: Variables,
  repository?: Repository,
): ComposeProjectFiles {
  const root = repository?.root;
  const absolute = (path: string): string => resolve(directory, path.replace(/^~(?=\/|$)/, homedir()));
  const envFiles = new Map<string, string[]>();
  const readable = (path: string): string => (root ? requireInside(root, absolute(path)) : absolute(path));
  // Such a path in a mount is one of the node.
  const isOfNode = (path: string): boolean => Boolean(root && path.startsWith('/') && !isBelow(root, path));
  return {
    absolute,
    repository,
    readFile: (path) => readText(readable(path)),
    envFile: (path, isRaw, scope) => {
      // A committed .env usually has the values for development.
      const isIgnored = basename(path) === '.env' && repository?.envFiles.includes(absolute(path)) === false;
      const found = existsSync(readable(path)) && !isIgnored ? readText(absolute(path)) : undefined;
      const text = scope?.textOf?.(found) ?? found;
      if (text === undefined) return undefined;
      const known = { ...scope?.cluster, ...values };
      return isRaw
        ? rawVariables({ text, path }, known, scope?.onUse)
        : parseEnvFile(text, path, { ...scope?.service, ...known }, scope);
    },
    envFilesIn: (path) => {
      if (isOfNode(path)) return [];
      const cwd = readable(path);
      const exclude = ['**/node_modules'];
      const found = envFiles.get(cwd) ?? globSync('**/{.env,.env.*,*.env}', { cwd, exclude }).sort();
      envFiles.set(cwd, found);
      return found.map((name) => join(cwd, name));
    },
    linkTarget: (path) =>
      lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink()
        ? resolve(dirname(path), readlinkSync(path))
        : undefined,
    variable: (name) => (Object.hasOwn(values, name) ? values[name] : undefined),
    localFile: (path) => {
      if (isOfNode(path) || !existsSync(readable(path))) return undefined;
      const found = statSync(absolute(path));
      if (repository && found.isDirectory()) rejectSubmodulesIn(absolute(path));
      // Files in /proc have size 0.
      const isSmall = found.isFile() && found.size > 0 && found.size <= maxEmbeddedBytes;
      const empty = found.isFile() && found.size === 0 ? Buffer.alloc(0) : undefined;
      const bytes = isSmall ? readableBytes(absolute(path)) : empty;
      const text = bytes?.length && isUtf8(bytes) && !bytes.includes(0) ? String(bytes) : undefined;
      // With sudo, the checkout is still its user's.
      const deployers = [
        process.getuid?.() ?? found.uid,
        statSync(absolute('.'), { throwIfNoEntry: false })?.uid,
      ];
      const isForeign = !deployers.includes(found.uid);
      const directory = found.isDirectory() ? directoryContent(absolute(path)) : undefined;
      const { uid, gid } = found;
      return { mode: found.mode & 0o777, uid, gid, text, bytes, isForeign, directory };
    },
  };
}

/**
 * Parses an env file with `format: raw`, in which quotes and dollar signs are part of the value. A bare name takes its
 * value from `known`.
 */
function rawVariables(
  { text, path }: { readonly text: string; readonly path: string },
  known: Variables,
  onUse?: (name: string) => void,
): Record<string, string> {
  const lines = text.matchAll(/^[ \t]*([^\s#=]+)(?:=(.*))?$/gm);
  return Object.fromEntries(
    lines.flatMap(([, name = '', given], at) => {
      checkVariableCount(at + 1, path);
      if (given === undefined) onUse?.(name);
      const value = given ?? (Object.hasOwn(known, name) ? known[name] : undefined);
      return value === undefined ? [] : [[name, value]];
    }),
  );
}

function readableBytes(path: string): Buffer | undefined {
  try {
    return readFileSync(path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EACCES') return undefined;
    throw error;
  }
}

/** Whether a file only keeps its directory in Git. */
export const isPlaceholder = (path: string): boolean => /(^|\/)\.(gitkeep|keep|gitignore)$/.test(path);

function directoryContent(path: string): 'empty' | 'filled' {
  try {
    return readdirSync(path).every(isPlaceholder) ? 'empty' : 'filled';
  } catch (error) {
    // A container has made it its own.
    if ((error as NodeJS.ErrnoException).code === 'EACCES') return 'filled';
    throw error;
  }
}
