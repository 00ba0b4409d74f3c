// SPDX-License-Identifier: MPL-2.0
// Converts a Compose service's configs and secrets. Pure.

import { AppError } from '#base';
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
import { isDataOnThisNode, isOwnerChosen } from './bind-sources.ts';
import { addBind, addCopy } from './binds.ts';
import { isNormalized } from './hcl.ts';
import { isObviousSecret, obviousSecrets } from './secrets.ts';
import { earlierSourceOf, type ServiceContext } from './service-context.ts';
import { type FileTarget, type Mounts, mountItem, mountText, permissionsOf } from './task-mounts.ts';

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
  const { withoutVariable, variables = {} } = mounts.context;
  const isInJob =
    withoutVariable &&
    isNormalized(text) &&
    !isObviousSecret('', text) &&
    !obviousSecrets(Object.entries(variables)).some((secret) => text.includes(secret));
  if (isInJob) mountText(text, target, mounts);
  else mountItem(secrets.add('configs', name, { value: text }), target, mounts);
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
    const key =
      value === undefined
        ? suppliedItem('secrets', name, from, mounts.context)
        : secrets.add('secrets', name, { value });
    mountItem(key, target, mounts);
    return;
  }
  const found = localFile(path);
  if (pushed && !found)
    throw new AppError('invalid', `the secret "${name}" is in ${path}, which does not exist`);
  if (found && found.text === undefined) {
    addBinarySecret({ name, path, found }, target, mounts);
    return;
  }
  const options = found ? secretPermissions(found, target, mounts) : {};
  const source = pushed && found?.text !== undefined ? { value: found.text } : { file: absolute(path) };
  mountItem(secrets.add('secrets', name, source), { ...target, options }, mounts);
}

/** A variable holds only text, so this secret is stored in base64. */
function addBinarySecret(
  { name, path, found }: { readonly name: string; readonly path: string; readonly found: LocalFile },
  target: FileTarget,
  mounts: Mounts,
): void {
  const { context } = mounts;
  const fits =
    found.bytes !== undefined &&
    found.bytes.length <= (context.binarySecretBytes ?? Infinity) &&
    !context.withoutVariable;
  if (fits && context.pushed && !staysOnNode(target.path, context)) {
    const key = context.secrets.add('secrets', name, { value: found.bytes.toString('base64') });
    mountItem(
      `${key}.Value | base64Decode`,
      { ...target, options: secretPermissions(found, target, mounts) },
      mounts,
    );
    return;
  }
  addFile(path, target.path, mounts);
  const isUploaded = [...mounts.uploads.values()]
    .flat()
    .some(({ source }) => source === context.absolute(path));
  if (!isUploaded || found.bytes?.length === 0) return;
  const lack = context.withoutVariable
    ? "the token can't use the job's variable"
    : "it is a directory, or too large for the job's variable";
  context.remark(`the secret ${name} is stored without encryption, since ${lack}`, 'risk');
}

/** A secret keeps its owner if that was chosen for the service. */
function secretPermissions(found: LocalFile, { path }: FileTarget, { context, user }: Mounts): YamlMapping {
  const { pushed, hostPaths = 'none', earlier, serviceName, stored } = context;
  if (!pushed || hostPaths !== 'none') return permissionsOf(found);
  const before = earlier
    ?.get(serviceName)
    ?.task?.Templates?.find(({ DestPath }) => DestPath === earlierSourceOf(path, context));
  // Another owner alone is no reason to restart a service that can read its secret.
  const isUnchanged =
    before?.Perms === '0644' && [...(stored?.values() ?? [])].some((value) => value === found.text);
  const isChosen = isOwnerChosen(found, user);
  return isChosen && (!isUnchanged || context.isRecreated?.(serviceName)) ? permissionsOf(found) : {};
}
