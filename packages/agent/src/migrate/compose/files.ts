// SPDX-License-Identifier: MPL-2.0
// Converts a Compose service's volumes, bind mounts, configs and secrets.

import { AppError, shellQuote } from '#base';
import { attribute, block, type HclNode } from './hcl.ts';
import { containsCredential } from './secrets.ts';
import type { ServiceContext } from './service-context.ts';
import {
  type ComposeMount,
  isYamlMapping,
  isYamlTrue,
  mappingOf,
  scalarString,
  stringMap,
  tmpfsMounts,
  volumeMounts,
  type YamlMapping,
} from './values.ts';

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
  readonly binds: string[];
  readonly blocks: HclNode[];
  readonly templates: HclNode[];
}

/** Converts a Compose service's volumes, configs and secrets into mounts and templates. */
export function mountedFiles(service: YamlMapping, context: ServiceContext): MountedFiles {
  const mounts: Mounts = { context, binds: [], blocks: [], templates: [] };
  for (const mount of [...volumeMounts(service['volumes']), ...tmpfsMounts(service['tmpfs'])]) {
    const carried = mount.type === 'bind' ? bindOptions : mount.type === 'volume' ? /^nocopy$/ : /^$/;
    for (const option of mount.options.filter((each) => !carried.test(each)))
      context.remark(`the option "${option}" of ${mount.target} is left out`);
    if (mount.type === 'bind') addBind(mount, mounts);
    else mounts.blocks.push(mountBlock(mount, context));
  }
  for (const { source, target } of references(service['configs']))
    addConfig(source, target ?? `/${source}`, mounts);
  for (const { source, target } of references(service['secrets']))
    addSecret(source, target?.startsWith('/') ? target : `/run/secrets/${target ?? source}`, mounts);
  return { config: [...attribute('volumes', mounts.binds), ...mounts.blocks], task: mounts.templates };
}

const bindOptions = /^(z|Z|r?(shared|slave|private))$/;

/** Reads references in the short (name) or long (source and target) syntax. */
function references(value: unknown): { readonly source: string; readonly target: string | undefined }[] {
  const list = Array.isArray(value) ? (value as readonly unknown[]) : [];
  return list.map((item) => ({
    source: scalarString(item) ?? scalarString(mappingOf(item)['source']) ?? '',
    target: isYamlMapping(item) ? scalarString(item['target']) : undefined,
  }));
}

/** Mounts a file of the task's directory at `target`, and returns an unused path for it. */
function mountTaskFile(directory: 'local' | 'secrets', target: string, { binds }: Mounts): string {
  let path = `${directory}/${target.replace(/^[/.]+/, '').replaceAll('/', '_')}`;
  while (binds.some((bind) => bind.startsWith(`${path}:`))) path += '_';
  binds.push(`${path}:${target}:ro`);
  return path;
}

function embed(target: string, file: { readonly text: string; readonly mode: number }, mounts: Mounts): void {
  const { text, mode } = file;
  // Keep literal `{{` from being evaluated.
  const delimiters = text.includes('{{')
    ? [...attribute('left_delimiter', '[[[['), ...attribute('right_delimiter', ']]]]')]
    : [];
  const body: HclNode[] = [
    ...attribute('destination', mountTaskFile('local', target, mounts)),
    ...attribute('perms', mode === 0o644 ? undefined : mode.toString(8).padStart(4, '0')),
    ...delimiters,
    { kind: 'attribute', name: 'data', value: text },
  ];
  mounts.templates.push(block('template', [], body));
}

function mountItem(key: string, target: string, mounts: Mounts): void {
  const destination = mountTaskFile('secrets', target, mounts);
  mounts.templates.push(mounts.context.secrets.template(destination, `{{ .${key} }}`));
}

/** Embeds a small read-only file that everyone may read and that holds no secret. Anything else remains a bind mount. */
function addBind(
  mount: Pick<ComposeMount, 'source' | 'target' | 'readOnly' | 'options'>,
  mounts: Mounts,
): void {
  const { source, target, readOnly } = mount;
  const { context } = mounts;
  const { text, mode = 0 } = (readOnly ? context.localFile(source) : undefined) ?? {};
  const isPublic = (mode & 0o004) !== 0 && !/\.(key|env)$|htpasswd|secret|password|token/i.test(source);
  if (text && isPublic && !containsCredential(text)) {
    embed(target, { text, mode }, mounts);
    context.remark(`${source} is now in the job: change it there`);
    return;
  }
  const options = [...(readOnly ? ['ro'] : []), ...mount.options.filter((each) => bindOptions.test(each))];
  mounts.binds.push(
    [context.absolute(source), target, ...(options.length > 0 ? [options.join()] : [])].join(':'),
  );
  context.usesLocalData();
  context.remark(
    context.localFile(source)
      ? `${source} stays on this machine and is mounted from there`
      : `${source} does not exist on this machine: Docker creates an empty directory there`,
  );
}

function addConfig(name: string, target: string, mounts: Mounts): void {
  const { file, localFile, variable, secrets, secretVariables } = mounts.context;
  const config = mappingOf(file.configs[name]);
  const path = scalarString(config['file']);
  if (path !== undefined) {
    if (!localFile(path))
      throw new AppError('invalid', `the config "${name}" is in ${path}, which does not exist`);
    addBind({ source: path, target, readOnly: true, options: [] }, mounts);
    return;
  }
  const content = scalarString(config['content']);
  const text = content ?? variable(scalarString(config['environment']) ?? '');
  if (text === undefined) throw new AppError('invalid', `the config "${name}" has neither content nor file`);
  const hasSecret =
    containsCredential(text) || [...secretVariables.values()].some((each) => text.includes(each));
  if (content === undefined || hasSecret) mountItem(secrets.add(name, { value: text }), target, mounts);
  else embed(target, { text, mode: 0o644 }, mounts);
}

function addSecret(name: string, target: string, mounts: Mounts): void {
  const { file, localFile, absolute, variable, secrets, remark } = mounts.context;
  const secret = mappingOf(file.secrets[name]);
  const path = scalarString(secret['file']);
  if (path === undefined) {
    const from = scalarString(secret['environment']) ?? '';
    const value = variable(from);
    if (value === undefined) remark(`the secret ${name} has no value here: supply it to "serai var put"`);
    mountItem(secrets.add(name, value === undefined ? { variable: from } : { value }), target, mounts);
    return;
  }
  const found = localFile(path);
  // A variable holds only short text.
  if (found && found.text === undefined)
    addBind({ source: path, target, readOnly: true, options: [] }, mounts);
  else mountItem(secrets.add(name, { file: absolute(path) }), target, mounts);
}

function mountBlock(mount: ComposeMount, context: ServiceContext): HclNode {
  const { type, source, target, readOnly, size } = mount;
  if (type === 'volume' && source === '')
    context.remark(`the anonymous volume at ${target} starts empty: name it to keep its data`);
  const named = type === 'volume' && source !== '' ? namedVolume(source, context) : undefined;
  const options = [
    ...attribute('no_copy', mount.options.includes('nocopy') ? true : undefined),
    ...(named?.options ?? []),
  ];
  return block(
    'mount',
    [],
    [
      ...attribute('type', type),
      ...attribute('source', named?.source),
      ...attribute('target', target),
      ...attribute('readonly', readOnly ? true : undefined),
      ...(size === undefined ? [] : [block('tmpfs_options', [], attribute('size', size))]),
      ...(options.length === 0 ? [] : [block('volume_options', [], options)]),
    ],
  );
}

/** Resolves a named volume to the Docker volume that Compose uses, which holds its data. */
function namedVolume(
  name: string,
  { file, project, before, remark, usesLocalData }: ServiceContext,
): { readonly source: string; readonly options: readonly HclNode[] } {
  const declared = mappingOf(file.volumes[name]);
  const { external } = declared;
  const isExternal = isYamlTrue(external) || isYamlMapping(external);
  const source =
    scalarString(declared['name'] ?? mappingOf(external)['name']) ??
    (isExternal ? name : `${project}_${name}`);
  usesLocalData();
  remark(`${name} is the Docker volume ${source}, with the data that it has on this machine`);
  const options = stringMap(declared['driver_opts']);
  const hasSecret = Object.entries(options).some(([key, value]) => containsCredential(`${key}=${value}`));
  if (hasSecret) remark(`the "driver_opts" of ${name} hold a secret and are left out: the volume must exist`);
  if (isExternal || hasSecret) {
    // Docker would create a missing volume empty.
    before(`docker volume inspect ${shellQuote(source)} >/dev/null`);
    return { source, options: [] };
  }
  const driver = [...attribute('name', scalarString(declared['driver'])), ...attribute('options', options)];
  return {
    source,
    options: [
      ...attribute('labels', stringMap(declared['labels'])),
      ...(driver.length === 0 ? [] : [block('driver_config', [], driver)]),
    ],
  };
}
