// SPDX-License-Identifier: MPL-2.0
// Task hook for `volume_mount`. A mount is read-only if the node, the group's volume or the mount itself says so.

import { chown, opendir, realpath, stat } from 'node:fs/promises';
import { posix } from 'node:path';
import type { TaskGroup, VolumeMount, VolumeRequest } from '@serai/api';
import { AppError, parseMountInfo } from '#base';
import type { Mount, TaskSetup } from '#drivers';
import { allocIndex, startedEmpty } from '#model';
import { containerOwner } from '../../artifacts/container-owner.ts';
import type { HostReader } from '../../host/host-reader.ts';
import { taskEnv } from '../../task/env-builder.ts';
import { taskEvents } from '../../task/task-events.ts';
import type { TaskContext, TaskHook } from '../../task/task-hook.ts';
import type { CsiVolumes } from '../../volumes/open-csi.ts';
import { resolveTaskUser } from './task-user.ts';

/** Creates the task hook that translates `volume_mount` blocks into driver mounts. */
export const volumeMountsHook = ({
  host,
  csi,
}: {
  readonly host: Pick<HostReader, 'exists' | 'readText'>;
  readonly csi: { readonly mounts: Pick<CsiVolumes['mounts'], 'mounted'> };
}): TaskHook => ({
  name: 'volumes',
  prestart: async (context, { env }) => {
    const { task, driver } = context;
    if (!task.VolumeMounts?.length) return {};
    // The others are mounted once their seeds have been downloaded.
    const asked = task.VolumeMounts.filter(({ Seed }) => !Seed);
    if (!driver.capabilities.mounts)
      throw new AppError(
        'unsupported',
        `task driver "${driver.name}" does not support volume_mount: its tasks use the node's file system directly. Use a driver that isolates, such as exec or docker, or remove the block`,
      );
    const { replace } = taskEnv(env, context);
    // The servers authorized the volume and the propagation mode as they are written, so those are not interpolated.
    const mounts = asked.map((mount) =>
      mountOf(context, { ...mount, Destination: replace(mount.Destination) }, csi.mounts),
    );
    for (const { source } of mounts) {
      if (!(await host.exists(source)))
        throw new AppError('unavailable', `volume: ${source} does not exist on this node`);
    }
    await reportSubmounts(context, mounts, host);
    const requests = asked.map(({ Volume }) => requestOf(context.group, Volume));
    const prepared = mounts
      .map((mount, i): Mount => (startedEmpty(requests[i]) ? { ...mount, hidesImage: true } : mount))
      .map((mount, i) => (requests[i]?.Create ? initialized(context, mount, env) : mount));
    return { mounts: await Promise.all(prepared) };
  },
  checkAllowed: (context, { env, mounts }) => {
    for (const mount of context.task.VolumeMounts ?? []) {
      const { Type, Source } = requestOf(context.group, mount.Volume);
      if (Type === 'csi') continue;
      const Destination = taskEnv(env, context).replace(mount.Destination);
      const offered = mountOf(context, { ...mount, Destination }, csi.mounts);
      const held = mounts.find(({ target }) => target === offered.target);
      // A seeded file is mounted through a link.
      if (held && !mount.Seed && held.source !== offered.source)
        throw new AppError(
          'denied',
          `host volume "${Source}" is no longer ${held.source}, which the task has mounted`,
        );
      if (held && !held.readOnly && offered.readOnly)
        throw new AppError(
          'denied',
          `host volume "${Source}" is now read-only, but the task can write to it`,
        );
    }
  },
});

/** An empty volume with `create = true` goes to the first task that can write to it: to its user, or to its image. */
async function initialized(context: TaskContext, mount: Mount, env: TaskSetup['env']): Promise<Mount> {
  if (mount.readOnly) return mount;
  const jobVersion = `${context.alloc.Job?.CreateIndex} ${context.alloc.Job?.Version}`;
  if (!(await isEmptyDirectory(mount.source))) return { ...mount, jobVersion };
  const user = (await resolveTaskUser(context, env)) ?? (await numericOwner(context, mount));
  if (user) await chown(mount.source, user.uid, user.gid);
  return { ...mount, jobVersion, isNew: true };
}

/** Returns a Docker task's numeric user, for a volume that is still root's. The image may lack the directory. */
async function numericOwner(
  { driver, task }: TaskContext,
  { source }: Mount,
): ReturnType<typeof containerOwner> {
  if (driver.name !== 'docker' || !/^\d+(:\d+)?$/.test(task.User) || process.getuid?.() !== 0)
    return undefined;
  return (await stat(source)).uid === 0 ? await containerOwner(task.User) : undefined;
}

/** A directory that the agent can't read already belongs to a task. */
async function isEmptyDirectory(path: string): Promise<boolean> {
  const directory = await opendir(path).catch(() => undefined);
  try {
    return (await directory?.read()) === null;
  } finally {
    await directory?.close();
  }
}

/** Emits a task event for each volume with a submount that the task won't get as the job describes it. */
async function reportSubmounts(
  context: TaskContext,
  mounts: readonly Mount[],
  host: Pick<HostReader, 'readText'>,
): Promise<void> {
  const table = parseMountInfo((await host.readText('/proc/self/mountinfo')) ?? '');
  for (const mount of mounts) {
    const problem = submountProblem(context.driver.name, mount);
    if (problem === undefined) continue;
    const prefix = posix.join(await realpath(mount.source).catch(() => mount.source), '/');
    const below = table.find(({ mountPoint }) => mountPoint !== prefix && mountPoint.startsWith(prefix));
    if (!below) continue;
    const path = posix.join(mount.target, below.mountPoint.slice(prefix.length));
    context.emit(taskEvents.driver(`${path} is a separate file system on the node, ${problem}`));
  }
}

/** Container engines bind a volume recursively, and the sandbox does so only for a mount with propagation. */
function submountProblem(driver: string, { readOnly, propagation }: Mount): string | undefined {
  if (driver === 'docker' || driver === 'podman')
    return readOnly
      ? 'and may be writable although its volume is read-only. Mount it read-only on the node'
      : undefined;
  return propagation === 'private'
    ? `so the task can't see its files. Set propagation_mode = "host-to-task" in the volume_mount`
    : undefined;
}

/** Returns where a task's `volume_mount` is on the node. */
export function mountOf(
  { alloc, group, node }: TaskContext,
  mount: VolumeMount,
  csi: Pick<CsiVolumes['mounts'], 'mounted'>,
): Mount {
  const request = requestOf(group, mount.Volume);
  if (request.Type === 'csi') {
    const { path, readOnly } = csi.mounted(alloc.ID, mount.Volume);
    return {
      source: path,
      isOfAllocation: true,
      target: targetOf(mount),
      readOnly: readOnly || mount.ReadOnly,
      propagation: propagationOf(mount.PropagationMode),
    };
  }
  const name = request.PerAlloc ? `${request.Source}[${allocIndex(alloc.Name)}]` : request.Source;
  const volume = node.HostVolumes && Object.hasOwn(node.HostVolumes, name) && node.HostVolumes[name];
  if (!volume) throw new AppError('unavailable', `this node offers no host volume named "${name}"`);
  return {
    source: volume.Path,
    target: targetOf(mount),
    readOnly: volume.ReadOnly || request.ReadOnly || mount.ReadOnly,
    propagation: propagationOf(mount.PropagationMode),
  };
}

function requestOf(group: TaskGroup, name: string): VolumeRequest {
  const request = group.Volumes && Object.hasOwn(group.Volumes, name) && group.Volumes[name];
  if (!request) throw new AppError('invalid', `volume_mount: the group has no volume "${name}"`);
  return request;
}

/** Relative paths start at the task's root, because its working directory is not known here. */
function targetOf({ Destination, Volume }: VolumeMount): string {
  const target = posix.resolve('/', Destination);
  if (Destination.includes('\0') || target === '/')
    throw new AppError(
      'invalid',
      `volume_mount of "${Volume}": ${JSON.stringify(Destination)} is not a valid destination: use a path inside the task, such as /data`,
    );
  return target;
}

function propagationOf(mode: string): Mount['propagation'] {
  if (mode === '' || mode === 'private') return 'private';
  if (mode === 'host-to-task' || mode === 'bidirectional') return mode;
  throw new AppError(
    'invalid',
    `volume_mount: propagation_mode ${JSON.stringify(mode)} must be private, host-to-task or bidirectional`,
  );
}
