// SPDX-License-Identifier: MPL-2.0
// A container's mounts: its task's directories, those from the client's hooks, and those that the job requests. Pure.
// `mount-sources.ts` checks where the paths lead.

import { dirname, isAbsolute, join, normalize, relative, resolve } from 'node:path';
import { AppError } from '#base';
import {
  allowedPathEntry,
  allowPathsSetting,
  type DockerMount,
  type DockerTaskConfig,
  isAllowedPath,
  isTimeZonePath,
  restrictingBindOptions,
  safeBindOptions,
} from '#model';
import type { Mount, TaskStart } from '../../contract.ts';
import type { DockerPluginConfig } from '../config/plugin-config.ts';

/** A host path that is mounted into a container. */
export interface BindMount {
  readonly source: string;
  readonly target: string;
  /** `ro`, `rslave`, `z`, … */
  readonly options: readonly string[];
  /** The source relative to the allocation directory, where tasks can plant links. Undefined for other host paths. */
  readonly inside: string | undefined;
  /** Whether a missing source directory is created. */
  readonly create: boolean;
  /** Whether a source outside the allocation directory is another in each allocation. */
  readonly isOfAllocation?: boolean;
}

/** An entry of `Mounts` in the Engine API. */
export interface EngineMount {
  readonly Type: string;
  readonly Target: string;
  readonly Source?: string;
  readonly ReadOnly: boolean;
  readonly BindOptions?: object;
  readonly TmpfsOptions?: object;
  readonly VolumeOptions?: object;
}

/** A tmpfs with options that an entry of `Mounts` can't express. */
export interface TmpfsMount {
  readonly Target: string;
  readonly options: readonly string[];
}

/** A container's bind mounts, and its volume and tmpfs mounts. */
export interface ContainerMounts {
  readonly binds: readonly BindMount[];
  readonly others: readonly (EngineMount | TmpfsMount)[];
  /** The targets of mounts that asked for shared propagation and get host-to-task. */
  readonly unshared: readonly string[];
}

interface MountContext {
  readonly task: TaskStart;
  readonly plugin: DockerPluginConfig;
  /** Whether the engine confines containers with SELinux, so that they can only use files with their label. */
  readonly hasSelinux?: boolean;
}

const propagation: Readonly<Record<Mount['propagation'], string>> = {
  private: 'rprivate',
  'host-to-task': 'rslave',
  bidirectional: 'rshared',
};

/**
 * Returns all mounts of a task's container.
 * @throws AppError `denied` if this client does not allow one, or `invalid`
 */
export function containerMounts(config: DockerTaskConfig, context: MountContext): ContainerMounts {
  const { paths, mounts } = context.task;
  const label = context.plugin.volumes.selinuxlabel;
  const labels = label === '' ? [] : [label];
  // Volumes are left alone: relabeling a directory of the host could lock its own services out.
  const ownLabels = label === '' && context.hasSelinux ? ['z'] : labels;
  const own = [
    [paths.sharedDir, '/alloc'],
    [paths.localDir, '/local'],
    [paths.secretsDir, '/secrets'],
  ] as const;
  const binds: BindMount[] = [
    // A task that mounts its whole directory can replace `local` with a link.
    ...own.map(([source, target]) => {
      const inside = relative(dirname(paths.sharedDir), source);
      return { source, target, options: ownLabels, inside, create: false };
    }),
    ...mounts.map((mount) => ({
      source: mount.source,
      target: mount.target,
      options: [
        ...(mount.readOnly ? ['ro'] : []),
        propagation[mount.propagation],
        ...(mount.isGenerated ? ownLabels : labels),
      ],
      inside: undefined,
      create: false,
      isOfAllocation: Boolean(mount.isGenerated || mount.isOfAllocation),
    })),
  ];
  const others: (EngineMount | TmpfsMount)[] = [];
  for (const volume of config.volumes) {
    const added = volumeOf(volume, config.volume_driver, context);
    if ('Type' in added) others.push(added);
    else binds.push({ ...added, options: [...added.options, ...labels] });
  }
  for (const mount of [...config.mount, ...config.mounts]) {
    checkPaths(mount);
    if (mount.type === 'bind') binds.push(bindOf(mount, context));
    else others.push(mount.type === 'tmpfs' ? tmpfsOf(mount) : namedVolume(mount, context));
  }
  const kept = withoutReplaced(binds, others).map((bind) => withProtectedTimeZone(bind, context));
  if (mayMountOnHost(context)) return { binds: kept, others, unshared: [] };
  const shared = kept.filter(({ options }) => options.some((option) => option.endsWith('shared')));
  return { binds: kept.map(withoutSharing), others, unshared: shared.map(({ target }) => target) };
}

/** Without the permission for host paths, a task can't change, relabel or create the node's time zone files. */
function withProtectedTimeZone(bind: BindMount, { plugin }: MountContext): BindMount {
  return isTimeZonePath(bind.source) && !plugin.volumes.enabled
    ? { ...bind, options: ['ro'], create: false }
    : bind;
}

/** Drops the client's mounts of the network files and `/secrets` if the job mounts its own. The client's come first. */
function withoutReplaced(
  binds: readonly BindMount[],
  others: ContainerMounts['others'],
): readonly BindMount[] {
  const replaced = ['/etc/hosts', '/etc/resolv.conf', '/secrets'].flatMap((path) => {
    const isThere = (target: string): boolean => resolve('/', target) === path;
    const there = binds.filter(({ target }) => isThere(target));
    return there.slice(0, others.some(({ Target }) => isThere(Target)) ? 1 : -1);
  });
  return binds.filter((bind) => !replaced.includes(bind));
}

/** Whether the operator lets tasks change the host's mounts, by a setting that amounts to root access. */
function mayMountOnHost({ plugin }: MountContext): boolean {
  const mounts = plugin.allow_caps.some((name) => name === 'ALL' || name === 'SYS_ADMIN');
  return plugin.allow_privileged || plugin.volumes.enabled || mounts;
}

/**
 * Turns shared propagation into host-to-task. Otherwise a mount below this one would appear on the host, writable even
 * if it is read-only. A container that can't mount anything itself loses nothing.
 */
function withoutSharing(bind: BindMount): BindMount {
  return { ...bind, options: bind.options.map((option) => option.replace(/^(r?)shared$/, '$1slave')) };
}

/** An unresolved variable would count as a relative path, and the data would be deleted with the allocation. */
function checkPaths({ source, target }: Pick<DockerMount, 'source' | 'target'>): void {
  const [variable] = /\$\{[^{}]*\}/.exec(`${source} ${target}`) ?? [];
  if (variable !== undefined)
    throw new AppError(
      'invalid',
      `the mount of ${JSON.stringify(source)} at ${JSON.stringify(target)} uses ${variable}, which is not set on this node; set it, or add a constraint that requires it`,
    );
  // The schema lets a target with `${` pass.
  if (!isAbsolute(target))
    throw new AppError('invalid', `the mount target ${JSON.stringify(target)} must be an absolute path`);
}

/** Parses a `volumes` entry: `source:target[:options]`. */
function volumeOf(text: string, driver: string, context: MountContext): BindMount | EngineMount {
  const [source = '', target = '', mode = ''] = text.split(':');
  checkPaths({ source, target });
  const options = mode.split(',').filter((option) => option !== '');
  if (driver === '' || isAbsolute(source)) {
    const safe = [...safeBindOptions, ...(context.plugin.driver === 'podman' ? restrictingBindOptions : [])];
    for (const option of options)
      if (!safe.includes(option)) allowVolumes(`the mount option ${JSON.stringify(option)}`, context);
    return { ...bindSource(source, options, context), target, options, create: true };
  }
  allowVolumes(`the volume driver ${JSON.stringify(driver)}`, context);
  return {
    Type: 'volume',
    Source: source,
    Target: target,
    ReadOnly: options.includes('ro'),
    VolumeOptions: { DriverConfig: { Name: driver } },
  };
}

function bindOf(mount: DockerMount, context: MountContext): BindMount {
  const { propagation: wanted } = mount.bind_options;
  return {
    ...bindSource(mount.source, mount.readonly ? ['ro'] : [], context),
    target: mount.target,
    options: [...(mount.readonly ? ['ro'] : []), ...(wanted === '' ? [] : [wanted])],
    create: false,
  };
}

/** Resolves a mount source. Relative paths, such as `local/x` or `../alloc/x`, start at the task directory. */
function bindSource(
  source: string,
  options: readonly string[],
  context: MountContext,
): Pick<BindMount, 'source' | 'inside'> {
  const { taskDir, sharedDir } = context.task.paths;
  const path = normalize(isAbsolute(source) ? source : join(taskDir, source)).replace(/(?<=.)\/$/, '');
  const allocDir = dirname(sharedDir);
  if (path.startsWith(`${sharedDir}/`) && context.task.siblings > 0)
    allowVolumes(
      `${JSON.stringify(source)}, which other tasks of the group could replace with a symbolic link; the container has it at /alloc`,
      context,
    );
  if ([taskDir, sharedDir].some((dir) => path === dir || path.startsWith(`${dir}/`)))
    return { source: path, inside: path.slice(allocDir.length + 1) };
  const use = { namespace: context.task.owner.namespace, path, options };
  if (!isTimeZonePath(path) && !isAllowedPath(context.plugin.volumes.allow_paths, use))
    allowVolumes(
      `the host path ${JSON.stringify(source)}`,
      context,
      isAbsolute(source) ? allowedPathEntry(use) : undefined,
    );
  return { source: path, inside: undefined };
}

function tmpfsOf({ target, readonly, tmpfs_options }: DockerMount): EngineMount | TmpfsMount {
  const { size, mode, uid, gid, exec } = tmpfs_options;
  if (uid > 0 || gid > 0 || exec) {
    const numbers = Object.entries({ size, mode: mode > 0 ? mode.toString(8) : 0, uid, gid });
    const flags = [readonly ? 'ro' : 'rw', exec ? 'exec' : 'noexec', 'nosuid', 'nodev'];
    return {
      Target: target,
      options: [...flags, ...numbers.flatMap((pair) => (pair[1] ? [pair.join('=')] : []))],
    };
  }
  const options = { ...(size > 0 ? { SizeBytes: size } : {}), ...(mode > 0 ? { Mode: mode } : {}) };
  return { Type: 'tmpfs', Target: target, ReadOnly: readonly, TmpfsOptions: options };
}

/** Builds a volume mount. An anonymous volume is private to the container, so it needs no permission. */
function namedVolume(mount: DockerMount, context: MountContext): EngineMount {
  const { driver_config: driver, no_copy, labels, external } = mount.volume_options;
  if (external && mount.source === '')
    throw new AppError('invalid', `the external volume at ${JSON.stringify(mount.target)} needs a "source"`);
  if (mount.source !== '') allowVolumes(`the volume ${JSON.stringify(mount.source)}`, context);
  const hasDriver = driver.name !== '' || Object.keys(driver.options).length > 0;
  if (hasDriver) allowVolumes(`a volume with "driver_config"`, context);
  return {
    Type: 'volume',
    Target: mount.target,
    ReadOnly: mount.readonly,
    ...(mount.source === '' ? {} : { Source: mount.source }),
    VolumeOptions: {
      NoCopy: no_copy,
      Labels: labels,
      ...(hasDriver ? { DriverConfig: { Name: driver.name, Options: driver.options } } : {}),
    },
  };
}

/** Requires `volumes.enabled`. Like host paths, named volumes outlive the allocation and are shared between jobs. */
function allowVolumes(asked: string, { plugin }: MountContext, pathEntry?: string): void {
  if (plugin.volumes.enabled) return;
  const narrow = pathEntry ? `${allowPathsSetting([pathEntry])}, or all paths with ` : '';
  throw new AppError(
    'denied',
    `volumes are not enabled; this client does not allow ${asked}: its operator can allow it with ${narrow}volumes { enabled = true } in the config of plugin "${plugin.driver}"`,
  );
}
