// SPDX-License-Identifier: MPL-2.0
// Converts the volumes and tmpfs mounts of a Compose service. Pure.

import { createHash } from 'node:crypto';
import { posix } from 'node:path';
import { AppError } from '#base';
import {
  externalLabelPrefix,
  hostVolumePrefixes,
  mountModeKey,
  mountSources,
  multiWriterMode,
  type SeedMode,
  singleWriterMode,
} from '#model';
import type { ComposeFile } from '../read/document.ts';
import {
  type ComposeMount,
  declarationOf,
  fileMode,
  isExternal,
  mappingOf,
  normalizedTarget,
  scalarString,
  stringList,
  stringMap,
  tmpfsMounts,
  volumeMounts,
  type YamlMapping,
} from '../read/values.ts';
import { attribute, block, type HclNode } from './hcl.ts';
import { rejection } from './key-warnings.ts';
import { legacyHostVolume } from './legacy.ts';
import type { ComposeService, GroupVolume, ServiceContext } from './service-context.ts';
import { externalLabelOf, isBorrowed, sharedVolumeOf } from './shared-volumes.ts';

/** Matches the options of a tmpfs that have an effect in the job. */
export const carriedTmpfsOptions = /^(mode=[0-7]+|[ug]id=\d+|(no)?exec|nosuid|nodev)$/;

/** Returns the mounts that a service borrows with `volumes_from`, and then its own `volumes`. */
export function declaredMounts(service: YamlMapping, all: ComposeFile['services']): ComposeMount[] {
  const borrowed = stringList(service['volumes_from']).flatMap((entry) => {
    const [other = '', mode] = entry.replace(/^service:/, '').split(':');
    if (!Object.hasOwn(all, other))
      throw new AppError(
        'invalid',
        `"volumes_from" ${entry} is not a service of this file: name its volumes instead`,
      );
    return volumeMounts(all[other]?.['volumes'])
      .filter(({ source }) => source !== '')
      .map((mount) => ({ ...mount, readOnly: mount.readOnly || mode === 'ro' }));
  });
  return [...borrowed, ...volumeMounts(service['volumes'])];
}

type Project = Pick<ServiceContext, 'file' | 'project'>;

/** Returns the name that Docker has for a volume of the project. As in Compose, it identifies the data. */
function dockerNameOf(key: string, { file, project }: Project): string {
  const declared = mappingOf(file.volumes[key]);
  const given = scalarString(declared['name'] ?? mappingOf(declared['external'])['name']);
  return given || (isExternal(declared) ? key : `${project}_${key}`);
}

/** Returns a text that is equal for the mounts of the same volume or path. */
export function dataKeyOf({ type, source }: Pick<ComposeMount, 'type' | 'source'>, of: Project): string {
  return type === 'bind'
    ? `path ${normalizedTarget(source.replaceAll('\\', '/'))}`
    : `volume ${dockerNameOf(source, of)}`;
}

/** Returns what the mounts of services declare their paths to hold. @throws AppError `invalid` if they disagree */
export function declaredContents(services: readonly ComposeService[], of: Project): Map<string, SeedMode> {
  const contents = new Map<string, SeedMode>();
  for (const mount of services.flatMap(({ section }) => volumeMounts(section['volumes']))) {
    if (!mount.holds) continue;

    const key = dataKeyOf(mount, of);
    if ((contents.get(key) ?? mount.holds) !== mount.holds)
      throw new AppError(
        'invalid',
        `"${mountModeKey}" declares ${mount.source} as both files and data: choose one`,
      );
    contents.set(key, mount.holds);
  }
  return contents;
}

/** A volume has one writer unless the Compose file itself gives it several. */
const accessModeOf = (mount: ComposeMount, context: ServiceContext): string =>
  mount.holds === 'files' || (context.writers.get(dataKeyOf(mount, context)) ?? 0) > 1
    ? multiWriterMode
    : singleWriterMode;

/** Returns a readable part of a volume's name for a path. Its hash keeps similar paths apart. */
function labelOfPath(owner: string, path: string): string {
  const hash = createHash('sha256').update(`${owner} ${path}`).digest('hex').slice(0, 8);
  return `${owner.slice(0, 30)}.${posix
    .basename(path)
    .replace(/[^\w-]/g, '')
    .slice(0, 20)}-${hash}`;
}

/** A volume for a `path` started empty, and one for `files` with those of the project. */
type PathKind = 'path' | 'files';

/** Returns the label of the volume for a path of the project. */
export const pathLabel = (kind: PathKind, mount: ComposeMount, context: ServiceContext): string =>
  labelOfPath('path', dataKeyOf(mount, context).slice('path '.length)).replace('path', kind);

/** Whether an earlier release has made a volume of a project's path. */
export function hasPathVolume(kind: PathKind, mount: ComposeMount, context: ServiceContext): boolean {
  const [prefix] = hostVolumePrefixes(context.namespace, context.job);
  return context.existingVolumes?.has(prefix + pathLabel(kind, mount, context)) === true;
}

interface VolumeUse extends Pick<GroupVolume, 'accessMode' | 'perAlloc'> {
  readonly label: string;
  /** Its name in the namespace, if it is not the project's alone. */
  readonly shared?: string | undefined;
  readonly seed?: string | undefined;
  /** Whether an old and a new instance may both have it. */
  readonly mayOverlap?: boolean;
}

/** Adds a host volume of the project to the group, and returns the task's `volume_mount` block. */
function mountHostVolume(
  { target, readOnly, options, holds }: ComposeMount,
  { label, shared, seed, mayOverlap, ...volume }: VolumeUse,
  context: ServiceContext,
): HclNode {
  const { job, namespace, data } = context;
  // Its volumes could be mistaken for those of another project.
  if (job.includes('--'))
    throw new AppError('invalid', `a project with host volumes cannot have "--" in its name: rename ${job}`);
  if (options.includes('nocopy'))
    context.findings.push(
      rejection(
        context,
        'nocopy',
        `"nocopy" of ${target} is not supported: a new host volume starts with the image's files, so remove those from the image`,
      ),
    );
  const source = shared ?? `${job}--${label}`;
  const created = { name: `${namespace}/${source}`, source, isCreated: true };
  const place = legacyHostVolume(label, context) ?? created;
  const isRead = readOnly && (data.volumes.get(label)?.readOnly ?? true);
  data.volumes.set(label, { ...volume, ...place, readOnly: isRead });
  const mayBeData = !readOnly && !volume.perAlloc && holds !== 'files';
  data.isWritten ||= mayBeData && !mayOverlap;
  data.hasOwnData ||= mayBeData && (holds === 'data' || !(seed && label.startsWith('files.')));
  return block(
    'volume_mount',
    [],
    [
      ...attribute('volume', label),
      ...attribute('destination', target),
      ...attribute('read_only', readOnly ? true : undefined),
      ...attribute('seed', seed),
      ...attribute('seed_mode', seed && holds),
    ],
  );
}

/** Returns the `volume_mount` block for a directory of the project that starts empty and is written to. */
export function pathVolumeMount(
  mount: ComposeMount,
  seed: string | undefined,
  context: ServiceContext,
): HclNode {
  const label = pathLabel('path', mount, context);
  context.remark(`${mount.source} is the volume ${context.job}--${label} in the cluster`, 'detail');
  return mountHostVolume(
    mount,
    { label, seed, accessMode: accessModeOf(mount, context), perAlloc: false },
    context,
  );
}

/** Matches the names of files that hold no data, and so are no reason to stop a service before its update. */
const configFile = /(\.(conf|cnf|cfg|ini|toml|ya?ml|env|properties|template|sh)|\bCaddyfile)$/;

/** Returns the `volume_mount` block for writable files of the project, which the task has at `seed`. */
export function seededVolumeMount(mount: ComposeMount, seed: string, context: ServiceContext): HclNode {
  const mayOverlap =
    !mount.holds && configFile.test(mount.source) && !context.localFile(mount.source)?.directory;
  const label = pathLabel('files', mount, context);
  return mountHostVolume(
    mount,
    {
      label,
      seed,
      mayOverlap,
      accessMode: mayOverlap ? multiWriterMode : accessModeOf(mount, context),
      perAlloc: false,
    },
    context,
  );
}

/** Returns the `volume_mount` block for a volume that a host volume stands for, or undefined if it stays in Docker. */
export function hostVolumeMount(mount: ComposeMount, context: ServiceContext): HclNode | undefined {
  const { type, source, target } = mount;
  if (type !== 'volume') return undefined;
  if (source === '') {
    // As in Compose, each replica has its own, and it outlives the container.
    const label = labelOfPath(context.serviceName, normalizedTarget(target));
    const own = { label, accessMode: singleWriterMode, perAlloc: true };
    return context.createsVolumes ? mountHostVolume(mount, own, context) : undefined;
  }
  const label = hostLabelOf(source, context);
  const accessMode = accessModeOf(mount, context);
  if (mount.subpath && !context.isSurvey)
    return mountHostVolume(
      mount,
      { label: subpathLabel(label, mount, context), accessMode, perAlloc: false },
      context,
    );
  if (label === undefined) return undefined;
  const name = dockerNameOf(source, context);
  reportParts(label, mount, context);
  const shared = [`name.${name}`, externalLabelPrefix + name].includes(label)
    ? sharedVolumeOf(name, { label, writers: writersOf(mount, context) }, context)
    : undefined;
  return mountHostVolume(
    mount,
    { label, shared, accessMode: shared ? multiWriterMode : accessMode, perAlloc: false },
    context,
  );
}

const writersOf = (mount: ComposeMount, context: ServiceContext): string[] =>
  context.services
    .filter(({ section }) =>
      declaredMounts(section, context.file.services).some(
        (each) => !each.readOnly && dataKeyOf(each, context) === dataKeyOf(mount, context),
      ),
    )
    .map(({ name }) => name);

/** Warns if a volume is new as a whole, and its data is in the volumes of its parts. */
function reportParts(
  label: string,
  { source }: ComposeMount,
  { namespace, job, existingVolumes, remark }: ServiceContext,
): void {
  const [prefix] = hostVolumePrefixes(namespace, job);
  const parts = [...(existingVolumes ?? [])].filter(
    (name) => name.replace(/\.[\w-]*-[\da-f]{8}$/, '.') === `${prefix}${label.slice(0, 30)}.`,
  );
  if (parts.length > 0 && !existingVolumes?.has(prefix + label))
    remark(
      `${source} starts empty without "subpath", and its data stays behind in ${parts.join(', ')}`,
      'risk',
    );
}

/** A part of a volume becomes a volume of its own, unless something else has the whole. */
function subpathLabel(
  label: string | undefined,
  { source, subpath = '' }: ComposeMount,
  context: ServiceContext,
): string {
  const { services, file, namespace, job, existingVolumes } = context;
  const overlaps = services
    .flatMap(({ section }) => declaredMounts(section, file.services))
    .some((each) => each.source === source && (!each.subpath || subpath.startsWith(`${each.subpath}/`)));
  const exists = hostVolumePrefixes(namespace, job).some((prefix) => existingVolumes?.has(prefix + label));
  if (
    label === undefined ||
    label.startsWith('name.') ||
    label.startsWith(externalLabelPrefix) ||
    overlaps ||
    exists
  )
    throw new AppError(
      'invalid',
      `"subpath" is not supported for ${source}, which is also used as a whole: use a volume of its own`,
    );
  return labelOfPath(label, subpath);
}

/** Whether a tmpfs volume can become a container's own tmpfs: nothing else mounts it, and it is not a Docker volume already. */
function isOwnTmpfs(key: string, context: ServiceContext): boolean {
  const declared = mappingOf(context.file.volumes[key]);
  if (mappingOf(declared['driver_opts'])['type'] !== 'tmpfs') return false;
  const counts = context.services.flatMap(({ section, count }) =>
    declaredMounts(section, context.file.services)
      .filter((each) => each.source === key)
      .map(() => count),
  );
  const isShared = Boolean(declared['name']) || counts.length > 1 || counts.some((count) => count > 1);
  return (
    context.volumes === 'host' &&
    !isShared &&
    !isExternal(declared) &&
    (declared['driver'] ?? 'local') === 'local' &&
    ![...(context.earlier?.values() ?? [])].some(
      ({ task }) => task && mountSources(task).includes(dockerNameOf(key, context)),
    )
  );
}

/** Turns the only mount of a tmpfs volume into a tmpfs of the container, which needs no permission. A shared one stays in Docker. */
export function withOwnTmpfs(mount: ComposeMount, context: ServiceContext): ComposeMount {
  const { type, source, target, readOnly } = mount;
  if (type !== 'volume' || !isOwnTmpfs(source, context)) return mount;
  const declared = mappingOf(context.file.volumes[source]);
  // A volume has the kernel's defaults.
  const [tmpfs] = tmpfsMounts(`/:exec,mode=1777,${stringMap(declared['driver_opts'])['o'] ?? ''}`);
  return tmpfs ? { ...tmpfs, target, readOnly: readOnly || tmpfs.readOnly } : mount;
}

/** Returns the label of the `volume` block for a named volume, or undefined if it stays in Docker. */
function hostLabelOf(key: string, context: ServiceContext): string | undefined {
  if (context.volumes !== 'host' || !Object.hasOwn(context.file.volumes, key)) return undefined;
  const declared = mappingOf(context.file.volumes[key]);
  if ((declared['driver'] ?? 'local') !== 'local' || declared['driver_opts']) return undefined;
  const name = dockerNameOf(key, context);
  if (isExternal(declared)) return externalLabelOf(name, context);
  if (!/^[\w.-]+$/.test(name))
    throw new AppError('invalid', `${JSON.stringify(name)} is not a valid volume name`);
  if (name.startsWith(`${context.project}_`)) return name.slice(context.project.length + 1);
  return isBorrowed(name, context) ? externalLabelPrefix + name : `name.${name}`;
}

/** Returns how the job refers to a named volume of the project. */
export const volumeLabelOf = (key: string, context: ServiceContext): string =>
  hostLabelOf(key, context) ?? dockerNameOf(key, context);

/** Returns a group's `volume` block. */
export function volumeBlock([label, volume]: readonly [string, GroupVolume]): HclNode {
  return block(
    'volume',
    [label],
    [
      ...attribute('type', 'host'),
      ...attribute('source', volume.source),
      ...attribute('create', volume.isCreated || undefined),
      ...attribute('per_alloc', volume.perAlloc || undefined),
      ...attribute('read_only', volume.readOnly || undefined),
      ...attribute('access_mode', volume.accessMode),
      ...attribute('attachment_mode', volume.isCreated ? undefined : 'file-system'),
    ],
  );
}

/** Returns the Docker driver's `mount` block for a volume or tmpfs. */
export function mountBlock(mount: ComposeMount, context: ServiceContext): HclNode {
  const { type, source, target, readOnly } = mount;
  if (type === 'volume' && source === '')
    context.remark(
      `the anonymous volume at ${target} is deleted with its container: name it to keep its data`,
      'risk',
    );
  const named = type === 'volume' && source !== '' ? dockerVolume(mount, context) : undefined;
  const tmpfs = type === 'tmpfs' ? tmpfsOptions(mount) : [];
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
      ...(tmpfs.length === 0 ? [] : [block('tmpfs_options', [], tmpfs)]),
      ...(options.length === 0 ? [] : [block('volume_options', [], options)]),
    ],
  );
}

function tmpfsOptions({ size, options }: ComposeMount): HclNode[] {
  const carried = options.filter((each) => carriedTmpfsOptions.test(each));
  const value = (key: string): string | undefined =>
    carried.findLast((each) => each.startsWith(`${key}=`))?.slice(key.length + 1);
  return [
    ...attribute('size', size),
    ...attribute('mode', fileMode(value('mode'))),
    ...['uid', 'gid'].flatMap((key) => attribute(key, Number(value(key)) || undefined)),
    ...attribute('exec', carried.findLast((each) => each.endsWith('exec')) === 'exec' || undefined),
  ];
}

interface DockerVolume {
  readonly source: string;
  /** The body of `volume_options`. */
  readonly options: readonly HclNode[];
}

/** A volume's options can't come from the job's variable, because the container would get them too. */
const loginOption = /(^|,|o=)[\w.-]*(pass|password|secret|token|key)=/i;

/** Resolves a named volume to the Docker volume that Compose uses, which holds its data. */
function dockerVolume(mount: ComposeMount, context: ServiceContext): DockerVolume {
  const { file, project, data, absolute, remark } = context;
  const { source: key, target, readOnly } = mount;
  data.isLocal = true;
  data.isWritten ||= !readOnly;
  data.hasOwnData ||= !readOnly;
  const isAnonymous = context.anonymousVolumes?.some((each) => each.name === key) === true;
  const declared = isAnonymous ? {} : declarationOf(file.volumes, key, 'volumes');
  const source = isAnonymous ? key : dockerNameOf(key, context);
  // Other projects may use a volume that is not named after this one.
  const isPrivate = isAnonymous || (!isExternal(declared) && source.startsWith(`${project}_`));
  const mode = isPrivate && !context.sharesData ? accessModeOf(mount, context) : multiWriterMode;
  const access = attribute('access_mode', readOnly ? undefined : mode);
  if (isAnonymous)
    remark(
      `${target} stays on the anonymous volume ${key}: declare it as an external volume, so that it is not forgotten`,
      'risk',
    );
  else
    remark(`${key} is the Docker volume ${source}, which keeps its data if it exists on the node`, 'detail');
  const options = stringMap(declared['driver_opts']);
  const hasLogin = Object.entries(options).some(([name, value]) => loginOption.test(`${name}=${value}`));
  if (hasLogin) remark(`the "driver_opts" of ${key} hold a secret and are left out: the volume must exist`);
  if (isAnonymous || isExternal(declared) || hasLogin) {
    // Docker would create a missing volume empty.
    context.requiredVolumes.add(source);
    return { source, options: [...attribute('external', true), ...access] };
  }
  // Docker would resolve a relative device against its own working directory.
  const isBind = (declared['driver'] ?? 'local') === 'local' && options['o'] === 'bind';
  const given = options['device'];
  const device = isBind && given && !given.startsWith('/') ? { device: absolute(given) } : {};
  const driver = [
    ...attribute('name', scalarString(declared['driver'])),
    ...attribute('options', { ...options, ...device }),
  ];
  return {
    source,
    options: [
      ...access,
      ...attribute('labels', stringMap(declared['labels'])),
      ...(driver.length === 0 ? [] : [block('driver_config', [], driver)]),
    ],
  };
}
