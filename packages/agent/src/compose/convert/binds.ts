// SPDX-License-Identifier: MPL-2.0
// Converts a Compose service's bind mounts. Pure.

import { AppError } from '#base';
import {
  everyCheckout,
  isSystemPath,
  isTimeZonePath,
  legacyFilesDirectory,
  mountedFileItemPrefix,
  mountModeKey,
  originTag,
} from '#model';
import type { ComposeMount } from '../read/values.ts';
import { bindSourceOf, earlierSeedOf, filesDirectory, filesSeedOf, recordSource } from './bind-sources.ts';
import { attribute, block, type HclNode } from './hcl.ts';
import { rejection } from './key-warnings.ts';
import { checkMayBecomeVolume, isLegacyCopy } from './legacy.ts';
import { checkEnvFilesStay, mountIfPrivate, withheldFrom } from './private-files.ts';
import type { ServiceContext } from './service-context.ts';
import {
  isOwnerChosen,
  type Mounts,
  mountItem,
  mountTaskFile,
  permissionsOf,
  seedsDirectory,
} from './task-mounts.ts';
import { dataKeyOf, hasPathVolume, pathLabel, pathVolumeMount, seededVolumeMount } from './volumes.ts';

/** Matches the options of a bind mount that have an effect on a path of the node. */
export const bindOptions = /^(z|Z|r?(shared|slave|private))$/;

/** Mounts a copy of a file or directory, which each instance has for itself. */
export function addCopy(mount: ComposeMount, mounts: Mounts): void {
  const { source, target, readOnly } = mount;
  const { absolute, remark } = mounts.context;
  // Another directory would restart the service.
  const directory = isLegacyCopy(target, mounts.context) ? legacyFilesDirectory : filesDirectory;
  const path = mountTaskFile(directory, { target, readOnly }, mounts);
  const upload = {
    source: absolute(source),
    target: path.slice(directory.length + 1),
    ...withheldFrom(mount, mounts),
  };
  mounts.uploads.set(directory, [...(mounts.uploads.get(directory) ?? []), upload]);
  remark(`${source} is copied to the cluster`, 'detail');
}

/** Rejects a per-instance copy of a bind mount that a service writes to, unless the mount declares that it holds no data. */
function checkMayBeCopy(mount: ComposeMount, context: ServiceContext): void {
  const { source, holds } = mount;
  if (holds === 'files' || !context.writers.has(dataKeyOf(mount, context))) return;
  const why = context.job.includes('--')
    ? 'the project has "--" in its name'
    : context.createsVolumes
      ? 'replicas with fixed ports run on different nodes'
      : 'the project is global, or your token may not list host volumes';
  context.remark(
    `${source} is writable, but can't be a volume, since ${why}. Each instance would have its own copy, and lose what it writes. If it is only read, add ":ro" to each mount of it. To accept the copies, add "${mountModeKey}: files" to the mount, in the long syntax`,
    'error',
  );
}

/** Uploads the files that fill a mount's volume, and returns where the task has them. */
function addSeed(mount: ComposeMount, mounts: Mounts): string {
  const { context, uploads, contents } = mounts;
  const destination = filesSeedOf(mount, context);
  const found = context.localFile(mount.source);
  // An empty directory may only lack what Git ignores, or what another checkout has uploaded.
  const hadAll = [everyCheckout, context.checkout].some(
    (origin) => origin && earlierSeedOf(mount, context)?.includes(`${originTag(origin)}-`),
  );
  const isHere = found !== undefined && (found.directory !== 'empty' || mount.holds === 'files' || hadAll);
  if (!isHere && mount.holds !== 'data')
    context.remark(`${mount.source} is ${found ? 'empty' : 'missing'} here, so its volume stays as it is`);

  const earlier = context.earlier?.get(context.serviceName)?.task?.VolumeMounts;
  const before = earlier?.find(({ Destination }) => Destination === mount.target);
  if (isHere && mount.holds === 'files' && before && before.SeedMode !== 'files')
    context.remark(
      `${mount.source} is first released as files, so undoing this release may not restore its old files: to get them back, release them again`,
      'risk',
    );

  // The service may change what the file declares as its data.
  const withheld = isHere && mount.holds !== 'data' && withheldFrom(mount, mounts);
  uploads.set(
    destination,
    isHere ? [{ source: context.absolute(mount.source), target: 'seed', ...withheld }] : [],
  );
  contents.set(destination, mount.holds);
  return `${destination}/seed`;
}

/** A new volume gets the owner and mode that were chosen for its directory. Later releases keep that seed. */
function addEmptyVolume(mount: ComposeMount, { context, user, uploads, templates }: Mounts): void {
  const destination = `${seedsDirectory}/${pathLabel('path', mount, context)}`;
  const seed = `${destination}/seed`;
  const found = context.localFile(mount.source);
  if (context.earlier?.get(context.serviceName)?.task?.VolumeMounts?.some(({ Seed }) => Seed === seed))
    uploads.set(destination, []);
  else if (found && isOwnerChosen(found, user) && !hasPathVolume('path', mount, context))
    uploads.set(destination, [{ source: context.absolute(mount.source), target: 'seed' }]);
  templates.push(pathVolumeMount(mount, uploads.has(destination) ? seed : undefined, context));
}

/** Adds a bind mount, wherever its source is in the cluster. */
export function addBind(given: ComposeMount, mounts: Mounts): void {
  const { context, templates } = mounts;
  const mount = { ...given, holds: context.contents.get(dataKeyOf(given, context)) };
  const place = bindSourceOf(mount, context);
  checkEnvFilesStay(mount, mounts);
  const isUploaded = ['seeded', 'late', 'copy'].includes(place.kind);
  if (isUploaded && mount.holds !== 'data' && mountIfPrivate(mount, mounts)) return;

  recordSource(mount, place, context);
  if (['volume', 'seeded', 'late'].includes(place.kind)) checkMayBecomeVolume(mount, context);
  if (place.kind === 'copy') checkMayBeCopy(mount, context);
  if (context.localData?.includes(filesSeedOf(mount, context)))
    context.remark(
      `${mount.source} has this machine's data, so it is not uploaded. To say so, add "${mountModeKey}: data" to the mount, or "${mountModeKey}: files" to upload it`,
      'risk',
    );

  if (place.kind === 'path') addHostPath({ ...mount, source: place.path }, mounts);
  else if (place.kind === 'volume') addEmptyVolume(mount, mounts);
  else if (place.kind === 'seeded') templates.push(seededVolumeMount(mount, addSeed(mount, mounts), context));
  else if (place.kind === 'late') templates.push(pathVolumeMount(mount, addSeed(mount, mounts), context));
  else if (place.kind === 'copy') addCopy(mount, mounts);
  else if (place.kind === 'empty') {
    mountTaskFile('local/empty', mount, mounts);
    context.remark(
      `${mount.source} does not exist, so ${mount.target} is an empty directory, as in Compose`,
      'risk',
    );
  } else {
    const file = context.absolute(mount.source);
    const key = context.secrets.addOwn(context.serviceName, `${mountedFileItemPrefix}${mount.target}`, {
      file,
    });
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
  if (isTimeZonePath(source) && !readOnly)
    context.remark(`${source} is read-only, unless the node allows host paths`);
  if (isSystemPath(source) || isTimeZonePath(source)) return;
  context.data.isLocal = true;
  context.data.isWritten ||= !readOnly && mount.holds !== 'files';
  context.data.hasOwnData ||= !readOnly && mount.holds !== 'files';
  if (mount.mustExist && !isStrict)
    context.findings.push(
      rejection(
        context,
        'create_host_path',
        `"create_host_path: false" of ${target} is not supported with "selinux": label the path on the node instead`,
      ),
    );
  context.remark(`${source} is mounted from the node`, 'detail');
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
