// SPDX-License-Identifier: MPL-2.0
// Converts a Compose service's configs and secrets. Pure.

import { AppError } from '#base';
import { isGitSource, mountsBinaryItem } from '#model';
import type { LocalFile } from '../read/file-access.ts';
import {
  type ComposeMount,
  declarationOf,
  isExternal,
  mappingOf,
  normalizedTarget,
  referenceTarget,
  scalarString,
  type YamlMapping,
} from '../read/values.ts';
import { isDataOnThisNode } from './bind-sources.ts';
import { addBind, addCopy } from './binds.ts';
import { earlierSourceOf, type ServiceContext } from './service-context.ts';
import {
  decodedItem,
  type FileTarget,
  type Mounts,
  mountItem,
  mountSecretFile,
  secretPermissions,
} from './task-mounts.ts';

/**
 * Reads a service's configs or secrets, in the short (name) or long (source and target) syntax. As in Compose, the last
 * reference to a target wins, and one of `volumes` takes precedence over it.
 */
export function references(
  section: YamlMapping,
  key: 'configs' | 'secrets',
  volumes: readonly ComposeMount[],
  { remark }: ServiceContext,
): (FileTarget & { readonly source: string })[] {
  const all = [section[key] ?? []].flat().map((item) => {
    const options = mappingOf(item);
    const source = scalarString(item) ?? scalarString(options['source']) ?? '';
    return { source, path: referenceTarget(key, source, scalarString(options['target'])), options };
  });
  const targets = [...all.map(({ path }) => path), ...volumes.map(({ target }) => target)].map(
    normalizedTarget,
  );
  return all.filter(({ source, path }, index) => {
    const isReplaced = targets.includes(normalizedTarget(path), index + 1);
    if (isReplaced) remark(`${source} of "${key}" is left out, since another mount replaces it at ${path}`);
    return !isReplaced;
  });
}

/** Whether the command runs on a node, from which a file is mounted at this path already, or is by a migration. */
const staysOnNode = (target: string, context: ServiceContext): boolean =>
  context.hostPaths === 'all' ||
  (context.hostPaths === 'data' && earlierSourceOf(target, context).startsWith('/'));

/** Mounts the file of a config or secret. It is a file of the project, wherever it is on this machine. */
function addFile(source: string, target: string, mounts: Mounts): void {
  const mount: ComposeMount = { type: 'bind', source, target, readOnly: true, options: [] };
  const { context } = mounts;
  if (!context.pushed || isDataOnThisNode(context)) addBind(mount, mounts);
  else addCopy(mount, mounts);
}

/** Adds an item whose value the user must supply, and returns its key. */
function suppliedItem(
  section: 'secrets' | 'configs',
  name: string,
  variable: string,
  { secrets, remark, job }: ServiceContext,
): string {
  const key = secrets.add(section, name, { variable });
  remark(`${name} has no value here: it is the item ${key} of the variable nomad/jobs/${job}`, 'detail');
  return key;
}

/** Mounts a top-level config. */
export function addConfig(name: string, target: FileTarget, mounts: Mounts): void {
  const { file, localFile, variable, secrets } = mounts.context;
  const config = declarationOf(file.configs, name, 'configs');
  if (isExternal(config)) {
    mountItem(suppliedItem('configs', name, name, mounts.context), target, mounts);
    return;
  }
  const path = scalarString(config['file']);
  if (path !== undefined) {
    if (!localFile(path))
      throw new AppError('invalid', `the config "${name}" is in ${path}, which does not exist`);
    addFile(path, target.path, mounts);
    return;
  }
  const content = scalarString(config['content']);
  const text = content ?? variable(scalarString(config['environment']) ?? '');
  if (text === undefined) throw new AppError('invalid', `the config "${name}" has neither content nor file`);
  mountItem(secrets.add('configs', name, { value: text }), target, mounts);
}

/**
 * Mounts a secret whose value only the cluster has. If it was released from a binary file, that value is in base64.
 * `variable` is its `environment`, or '' for an external one.
 */
function mountStoredSecret(name: string, variable: string, target: FileTarget, mounts: Mounts): void {
  const { earlier = new Map<string, never>(), remark } = mounts.context;
  const key = suppliedItem('secrets', name, variable, mounts.context);
  const isBinary = earlier.values().some(({ task }) => mountsBinaryItem(task, key));
  if (isBinary && variable !== '')
    throw new AppError(
      'invalid',
      `the secret "${name}" is binary, which the variable ${variable} can't hold: keep its "file", or use the stored value with "external: true"`,
    );
  if (isBinary) remark(`the secret ${name} is binary, so its item ${key} must stay in base64`);
  mountItem(isBinary ? decodedItem(key) : key, target, mounts);
}

/** Mounts a top-level secret. */
export function addSecret(name: string, target: FileTarget, mounts: Mounts): void {
  const { file, localFile, absolute, variable, secrets, pushed } = mounts.context;
  const secret = declarationOf(file.secrets, name, 'secrets');
  const path = isExternal(secret) ? undefined : scalarString(secret['file']);
  if (path === undefined) {
    const from = scalarString(secret['environment']) ?? '';
    if (from === '' && !isExternal(secret))
      throw new AppError(
        'invalid',
        `the secret "${name}" needs a "file", an "environment" or "external: true"`,
      );
    const value = variable(from);
    if (value === undefined) mountStoredSecret(name, from, target, mounts);
    else mountItem(secrets.add('secrets', name, { value }), target, mounts);
    return;
  }
  const found = localFile(path);
  if (!found && isGitSource(mounts.context.checkout))
    throw new AppError(
      'invalid',
      `the secret "${name}" is in ${path}, which the repository lacks. To keep it out of Git, replace its "file" with "environment: NAME", and store its value with "serai compose env set"`,
    );
  if (pushed && !found)
    throw new AppError(
      'invalid',
      `the secret "${name}" is in ${path}, which does not exist: create it, or use a value that the cluster stores with "external: true"`,
    );
  if (found && found.text === undefined) {
    addBinarySecret({ name, path, found }, target, mounts);
    return;
  }
  const options = found ? secretPermissions(found, target.path, mounts) : {};
  const source = pushed && found?.text !== undefined ? { value: found.text } : { file: absolute(path) };
  mountItem(secrets.add('secrets', name, source), { ...target, options }, mounts);
}

/** Mounts a secret that is not a small text file. */
function addBinarySecret(
  { name, path, found }: { readonly name: string; readonly path: string; readonly found: LocalFile },
  target: FileTarget,
  mounts: Mounts,
): void {
  const { context } = mounts;
  if (found.bytes?.length && context.pushed && !staysOnNode(target.path, context)) {
    const add = (value: string): string => context.secrets.add('secrets', name, { value });
    mountSecretFile({ ...found, bytes: found.bytes }, { add, target: target.path }, mounts);
    return;
  }
  if (found.bytes?.length === 0) context.secrets.addEmpty(name);
  addFile(path, target.path, mounts);
  const isUploaded = [...mounts.uploads.values()]
    .flat()
    .some(({ source }) => source === context.absolute(path));
  if (isUploaded && !found.bytes)
    context.remark(
      `the secret ${name} can't be encrypted, since it is a directory or too large: make a secret of each file, or mount ${path} in "volumes", which stores it unencrypted`,
      'error',
    );
}
