// SPDX-License-Identifier: MPL-2.0
// Task hook for each `volume_mount` with a `seed`: brings the seed's changes into the volume, and mounts it.

import { createHash } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { VolumeMount } from '@serai/api';
import { KeyedSemaphore, SafeDir } from '#base';
import type { Mount } from '#drivers';
import { taskEnv } from '../../task/env-builder.ts';
import { taskEvents } from '../../task/task-events.ts';
import type { TaskContext, TaskHook } from '../../task/task-hook.ts';
import type { CsiVolumes } from '../../volumes/open-csi.ts';
import { linkSeededFile, seedVolume } from '../../volumes/seed.ts';
import { mountOf } from './volume-mounts.ts';

/** Number of files that an event names. */
const namedFiles = 5;

const seededMounts = ({ task }: TaskContext): VolumeMount[] =>
  (task.VolumeMounts ?? []).filter(({ Seed }) => Seed);

/** Returns a path on a volume's file system that no task can reach. */
function linkPath({ alloc, task }: TaskContext, volume: string): string {
  const name = createHash('sha256').update(`${alloc.ID} ${task.Name} ${volume}`).digest('hex');
  return join(dirname(volume), '.mounted-files', name);
}

const named = (paths: readonly string[]): string =>
  `${paths.slice(0, namedFiles).join(', ')}${paths.length > namedFiles ? ', …' : ''}`;

function notesOf(
  { isFile, held, deleted }: Awaited<ReturnType<typeof seedVolume>>,
  { target, readOnly }: Mount,
  isInUse: boolean,
): string[] {
  const notes =
    deleted.length > 0 ? [`deleted ${named(deleted)} in ${target}, which your files no longer have`] : [];
  // The writer applies or reports them when it is replaced.
  if (held.length === 0 || (readOnly && isInUse)) return notes;
  const why = isInUse
    ? 'since another instance can write there: stop all its writers and start them again, or mount it read-only'
    : "to keep the service's data there: make them in the container";
  return [...notes, `your changes to ${isFile ? '' : `${named(held)} in `}${target} are not applied, ${why}`];
}

const taskKey = ({ alloc, task }: TaskContext): string => `${alloc.ID} ${task.Name}`;

/** Creates the task hook that fills and mounts seeded volumes. */
export const volumeSeedsHook = ({ csi }: { readonly csi: Pick<CsiVolumes, 'mounts'> }): TaskHook => {
  const locks = new KeyedSemaphore({ total: Number.POSITIVE_INFINITY, perKey: 1 });
  /** The seeded volumes that each starting or running task can write to. */
  const writers = new Map<string, readonly string[]>();
  const addWriter = (context: TaskContext): void => {
    const written = seededMounts(context)
      .map((each) => mountOf(context, each, csi.mounts))
      .filter(({ readOnly }) => !readOnly);
    if (written.length > 0)
      writers.set(
        taskKey(context),
        written.map(({ source }) => source),
      );
  };
  return {
    name: 'volume_seeds',
    prestart: async (context, { env }) => {
      const { job, first, signal } = context;
      const mounts: Mount[] = [];
      for (const asked of seededMounts(context)) {
        const Destination = taskEnv(env, context).replace(asked.Destination);
        const mount = mountOf(context, { ...asked, Destination }, csi.mounts);
        const seed = { dir: new SafeDir(context.allocDir.path), path: `${context.task.Name}/${asked.Seed}` };
        const isFile = await locks.for(mount.source).run(signal, async () => {
          const isInUse = [...writers].some(
            ([key, paths]) => key !== taskKey(context) && paths.includes(mount.source),
          );
          const outcome = await seedVolume(new SafeDir(mount.source), seed, {
            job,
            isRestart: !first,
            isInUse,
            signal,
          });
          for (const note of notesOf(outcome, mount, isInUse)) context.emit(taskEvents.unseeded(note));
          return outcome.isFile;
        });
        const source = isFile ? linkPath(context, mount.source) : mount.source;
        if (isFile) await linkSeededFile(mount.source, source);
        mounts.push({ ...mount, source });
      }
      addWriter(context);
      return mounts.length > 0 ? { mounts } : {};
    },
    whileRunning: (context) => {
      // A recovered task has had no `prestart`.
      addWriter(context);
      context.signal.addEventListener('abort', () => writers.delete(taskKey(context)), { once: true });
      return Promise.resolve();
    },
    stop: async (context) => {
      writers.delete(taskKey(context));
      for (const asked of seededMounts(context))
        await rm(linkPath(context, mountOf(context, asked, csi.mounts).source), { force: true });
    },
  };
};
