// SPDX-License-Identifier: MPL-2.0
// Collects a Compose service's volumes, bind mounts, configs and secrets.

import { AppError } from '#base';
import { type ComposeMount, normalizedTarget, scalarString, tmpfsMounts } from '../read/values.ts';
import { addBind, bindOptions } from './binds.ts';
import { attribute, type HclNode } from './hcl.ts';
import { rejection } from './key-warnings.ts';
import { addConfig, addSecret, references } from './secret-files.ts';
import type { ComposeService, ServiceContext } from './service-context.ts';
import { artifactsOf, type Mounts } from './task-mounts.ts';
import { carriedTmpfsOptions, declaredMounts, hostVolumeMount, mountBlock, withOwnTmpfs } from './volumes.ts';

/** The HCL that mounts a Compose service's files. */
interface MountedFiles {
  /** Goes in the task's `config` block. */
  readonly config: readonly HclNode[];
  /** Goes in the task block. */
  readonly task: readonly HclNode[];
}

/** Converts a Compose service's volumes, configs and secrets into mounts and templates. */
export function mountedFiles(service: ComposeService, context: ServiceContext): MountedFiles {
  const { section } = service;
  const declared = mountsOf(service, context);
  const user = scalarString(section['user']) ?? '';
  const configs = references(section, 'configs', declared, context);
  const secrets = references(section, 'secrets', declared, context);
  const targets = [
    ...declared.map(({ target }) => target),
    ...[...configs, ...secrets].map(({ path }) => path),
  ];
  const mounts: Mounts = {
    context,
    user,
    uploads: new Map(),
    contents: new Map(),
    targets: new Set(targets.map(normalizedTarget)),
    binds: [],
    blocks: [],
    templates: [],
  };
  for (const mount of declared) {
    for (const option of mount.options.filter((each) => !carriedOptions[mount.type].test(each)))
      if (mount.type === 'tmpfs' && !harmlessTmpfsOption.test(option)) {
        const problem = `the option "${option}" of ${mount.target} is not supported: a tmpfs takes a size in bytes, mode, uid, gid and exec`;
        context.findings.push(rejection(context, option.replace(/=.*/, ''), problem));
      } else context.remark(`the option "${option}" of ${mount.target} is left out`);
    const hostVolume = hostVolumeMount(mount, context);
    if (hostVolume) mounts.templates.push(hostVolume);
    else if (mount.type === 'bind') addBind(mount, mounts);
    else mounts.blocks.push(mountBlock(mount, context));
  }
  for (const { source, ...target } of configs) addConfig(source, target, mounts);
  for (const { source, ...target } of secrets) addSecret(source, target, mounts);
  return {
    config: [...attribute('volumes', mounts.binds), ...mounts.blocks],
    task: [...artifactsOf(mounts), ...mounts.templates],
  };
}

/** Half of the memory is the default size. */
const harmlessTmpfsOption = /^(size=50%|defaults|no(dir)?atime|relatime|a?sync|r?private)$/;
const carriedOptions = { bind: bindOptions, volume: /^nocopy$/, tmpfs: carriedTmpfsOptions };

/** Returns a service's mounts, one per target: its existing anonymous volumes, those of `volumes_from`, and its own. */
function mountsOf({ name, section }: ComposeService, context: ServiceContext): ComposeMount[] {
  const anonymous = (target: string): ComposeMount => ({
    type: 'volume',
    source: '',
    target,
    readOnly: false,
    options: [],
  });
  const volumes = declaredMounts(section, context.file.services);
  const tmpfs = tmpfsMounts(section['tmpfs']);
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
  return [...byTarget.values()].map((mount) => withOwnTmpfs(mount, context));
}
