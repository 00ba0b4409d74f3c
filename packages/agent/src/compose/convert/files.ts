// SPDX-License-Identifier: MPL-2.0
// Converts a Compose service's bind mounts, configs and secrets, and collects them with its volumes.

import { AppError } from '#base';
import type { PushedPath } from '#images';
import { isSystemPath, pushedNameOf, pushedReference } from '#model';
import type { LocalFile } from '../read/file-access.ts';
import {
  type ComposeMount,
  declarationOf,
  fileMode,
  isExternal,
  mappingOf,
  normalizedTarget,
  referenceTarget,
  scalarString,
  tmpfsMounts,
  type YamlMapping,
} from '../read/values.ts';
import { bindSourceOf } from './bind-sources.ts';
import { attribute, block, type HclNode, isNormalized } from './hcl.ts';
import { isObviousSecret, obviousSecrets } from './secrets.ts';
import type { ComposeService, ServiceContext } from './service-context.ts';
import {
  carriedTmpfsOptions,
  declaredMounts,
  hostVolumeMount,
  mountBlock,
  pathVolumeMount,
} from './volumes.ts';

/** The directory of a task into which its pushed files are unpacked. */
const filesDirectory = 'local/files';

/** The HCL that mounts a Compose service's files. */
interface MountedFiles {
  /** Goes in the task's `config` block. */
  readonly config: readonly HclNode[];
  /** Goes in the task block. */
  readonly task: readonly HclNode[];
}

/** The mounts of one task, as they are collected. */
interface Mounts {
  readonly context: ServiceContext;
  /** The files that travel with the service. */
  readonly uploads: PushedPath[];
  readonly binds: string[];
  readonly blocks: HclNode[];
  /** Blocks of the task: templates and volume mounts. */
  readonly templates: HclNode[];
}

/** Converts a Compose service's volumes, configs and secrets into mounts and templates. */
export function mountedFiles(service: ComposeService, context: ServiceContext): MountedFiles {
  const { section } = service;
  const declared = mountsOf(service, context);
  const mounts: Mounts = { context, uploads: [], binds: [], blocks: [], templates: [] };
  for (const mount of declared) {
    for (const option of mount.options.filter((each) => !carriedOptions[mount.type].test(each)))
      context.remark(`the option "${option}" of ${mount.target} is left out`);
    const hostVolume = hostVolumeMount(mount, context);
    if (hostVolume) mounts.templates.push(hostVolume);
    else if (mount.type === 'bind') addBind(mount, mounts);
    else mounts.blocks.push(mountBlock(mount, context));
  }
  for (const { source, ...target } of references(section, 'configs', declared, context))
    addConfig(source, target, mounts);
  for (const { source, ...target } of references(section, 'secrets', declared, context))
    addSecret(source, target, mounts);
  return {
    config: [...attribute('volumes', mounts.binds), ...mounts.blocks],
    task: [...artifactOf(mounts), ...mounts.templates],
  };
}

/** Returns the `artifact` block that fetches a service's pushed files, if it has any. */
function artifactOf({ uploads, context }: Mounts): HclNode[] {
  const { job, serviceName, pushed } = context;
  if (uploads.length === 0) return [];
  context.uploads.set(serviceName, uploads);
  const source = pushed?.files.get(serviceName) ?? pushedReference(pushedNameOf(job, serviceName, 'files'));
  return [
    block('artifact', [], [...attribute('source', source), ...attribute('destination', filesDirectory)]),
  ];
}

const bindOptions = /^(z|Z|r?(shared|slave|private))$/;
const carriedOptions = { bind: bindOptions, volume: /^nocopy$/, tmpfs: carriedTmpfsOptions };

/** Returns a service's mounts, one per target: its existing anonymous volumes, those of `volumes_from`, and its own. */
function mountsOf({ name, section }: ComposeService, context: ServiceContext): ComposeMount[] {
  if (section['volumes_from']) context.remark('"volumes_from" shares only named volumes and paths');
  const anonymous = (target: string): ComposeMount => ({
    type: 'volume',
    source: '',
    target,
    readOnly: false,
    options: [],
  });
  const [volumes, tmpfs] = [declaredMounts(section, context.file.services), tmpfsMounts(section['tmpfs'])];
  const hidden = volumes.find(({ target }) =>
    tmpfs.some((each) => normalizedTarget(each.target) === normalizedTarget(target)),
  );
  if (hidden)
    throw new AppError('invalid', `both "volumes" and "tmpfs" mount ${hidden.target}: remove one of them`);
  const all = [...volumes, ...tmpfs];
  const byTarget = new Map(all.map((mount) => [normalizedTarget(mount.target), mount]));
  for (const { service, name: source, target } of context.anonymousVolumes ?? []) {
    const declared = byTarget.get(target) ?? anonymous(target);
    if (service === name && declared.type === 'volume' && declared.source === '')
      byTarget.set(target, { ...declared, source });
  }
  return [...byTarget.values()];
}

/** Where a config or secret is mounted. `options` is its reference, which may set `mode`, `uid` and `gid`. */
interface FileTarget {
  readonly path: string;
  readonly options: YamlMapping;
}

/**
 * Reads a service's configs or secrets, in the short (name) or long (source and target) syntax. As in Compose, the last
 * reference to a target wins, and one of `volumes` takes precedence over it.
 */
function references(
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

/** Returns the attributes of a template for the `mode`, `uid` and `gid` of a config or secret. */
function ownership({ mode, uid, gid }: YamlMapping): HclNode[] {
  const id = (value: unknown): number | undefined => (scalarString(value) ? Number(value) : undefined);
  return [
    ...attribute('perms', fileMode(mode)?.toString(8).padStart(4, '0')),
    ...attribute('uid', id(uid)),
    ...attribute('gid', id(gid)),
  ];
}

/** Mounts a file of the task's directory at `target`, and returns an unused path for it. */
function mountTaskFile(directory: string, target: string, { binds }: Mounts): string {
  let path = `${directory}/${target.replace(/^[/.]+/, '').replace(/[^\w.-]/g, '_')}`;
  while (binds.some((bind) => bind.startsWith(`${path}:`))) path += '_';
  binds.push(`${path}:${target}:ro`);
  return path;
}

/** Mounts an item of the job's variable. Nothing in the secrets directory can be executed. */
function mountItem(key: string, { path, options }: FileTarget, mounts: Mounts): void {
  const isExecutable = ((fileMode(options['mode']) ?? 0) & 0o111) !== 0;
  const destination = mountTaskFile(isExecutable ? 'local' : 'secrets', path, mounts);
  mounts.templates.push(mounts.context.secrets.template(destination, `{{ .${key} }}`, ownership(options)));
}

/** Mounts a text that the job itself holds, as a string that the template does not evaluate. */
function mountText(text: string, { path, options }: FileTarget, mounts: Mounts): void {
  const body = [
    ...attribute('destination', mountTaskFile('local', path, mounts)),
    ...ownership(options),
    ...attribute('data', `{{ ${JSON.stringify(text)} }}`),
  ];
  mounts.templates.push(block('template', [], body));
}

/** Mounts a copy of a file or directory. It is read-only, because what a service wrote there would be lost with it. */
function addCopy({ source, target, readOnly }: ComposeMount, mounts: Mounts): void {
  const { absolute, remark } = mounts.context;
  const path = mountTaskFile(filesDirectory, target, mounts);
  mounts.uploads.push({ source: absolute(source), target: path.slice(filesDirectory.length + 1) });
  if (readOnly) remark(`${source} is copied to the cluster`, 'detail');
  else
    remark(
      `${source} is copied to the cluster, and is read-only there: add ":ro", or use a named volume for data`,
    );
}

function addBind(mount: ComposeMount, mounts: Mounts): void {
  const { context } = mounts;
  const place = bindSourceOf(mount, context);
  if (place.kind === 'path') addHostPath({ ...mount, source: place.path }, mounts);
  else if (place.kind === 'volume') mounts.templates.push(pathVolumeMount(mount, context));
  else if (place.kind === 'copy') addCopy(mount, mounts);
  else {
    const file = context.absolute(mount.source);
    const key = context.secrets.addOwn(context.serviceName, `file${mount.target}`, { file });
    const options = permissionsOf(context.localFile(mount.source) ?? { mode: 0o644, text: '' });
    mountItem(key, { path: mount.target, options }, mounts);
  }
}

function addHostPath(mount: ComposeMount, { context, binds, blocks }: Mounts): void {
  const { source, target, readOnly } = mount;
  if (source.includes('${'))
    throw new AppError(
      'invalid',
      `a job would read "\${" in the path ${source} as a variable: use a symbolic link with another name`,
    );
  const options = mount.options.filter((each) => bindOptions.test(each));
  // Only the short form can relabel, and only a mount block fails if its source is missing.
  const isStrict = mount.mustExist === true && !options.some((each) => /^z$/i.test(each));
  if (isStrict) blocks.push(strictBind({ ...mount, options }));
  else {
    const mode = [...(readOnly ? ['ro'] : []), ...options].join();
    binds.push([source, target, ...(mode === '' ? [] : [mode])].join(':'));
  }
  if (isSystemPath(source)) return;
  context.data.isLocal = true;
  context.data.isWritten ||= !readOnly;
  if (mount.mustExist && !isStrict)
    context.remark(
      `"create_host_path: false" of ${target} is left out: it cannot be combined with "selinux"`,
    );
  context.remark(`${source} is mounted from the node`, 'detail');
}

/** Mounts the file of a config or secret. It is a file of the project, wherever it is on this machine. */
function addFile(source: string, target: string, mounts: Mounts): void {
  const mount: ComposeMount = { type: 'bind', source, target, readOnly: true, options: [] };
  const { pushed, hostPaths = 'none' } = mounts.context;
  if (pushed && hostPaths === 'none') addCopy(mount, mounts);
  else addBind(mount, mounts);
}

/** Returns a bind mount whose source Docker does not create, so that an unmounted disk is not replaced by an empty directory. */
function strictBind({
  source,
  target,
  readOnly,
  options: [propagation],
}: Pick<ComposeMount, 'source' | 'target' | 'readOnly' | 'options'>): HclNode {
  return block(
    'mount',
    [],
    [
      ...attribute('type', 'bind'),
      ...attribute('source', source),
      ...attribute('target', target),
      ...attribute('readonly', readOnly ? true : undefined),
      ...(propagation ? [block('bind_options', [], attribute('propagation', propagation))] : []),
    ],
  );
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

function addConfig(name: string, target: FileTarget, mounts: Mounts): void {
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

function addSecret(name: string, target: FileTarget, mounts: Mounts): void {
  const { file, localFile, absolute, variable, secrets, pushed, hostPaths = 'none' } = mounts.context;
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
  // A variable holds only short text.
  if (found && found.text === undefined) {
    addFile(path, target.path, mounts);
    return;
  }
  // The users of another machine mean nothing on the node.
  const options = found && (!pushed || hostPaths !== 'none') ? permissionsOf(found) : {};
  const source = pushed && found?.text !== undefined ? { value: found.text } : { file: absolute(path) };
  mountItem(secrets.add('secrets', name, source), { ...target, options }, mounts);
}

/** Compose bind-mounts a file, so its own mode and owner apply, not those in the service's reference. */
function permissionsOf({ mode, uid, gid }: LocalFile): YamlMapping {
  const isPublic = (mode & 0o004) !== 0 && ((mode & 0o110) === 0 || (mode & 0o001) !== 0);
  if (isPublic) return (mode & 0o111) === 0 ? {} : { mode };
  return { mode, uid, gid };
}
