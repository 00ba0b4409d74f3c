// SPDX-License-Identifier: MPL-2.0
// Task hook for each `volume_mount` with a `seed`: brings the seed's changes into the volume, and mounts it.

import { createHash } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { VolumeMount } from '@serai/api';
import { KeyedSemaphore, SafeDir } from '#base';
import type { Mount } from '#drivers';
import { withheldDetail } from '#model';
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

/** Reports the files that seeding has deleted or withheld. */
function report(
  context: TaskContext,
  { isFile, skipped, deleted }: Awaited<ReturnType<typeof seedVolume>>,
  { target, readOnly, mode, isInUse }: Mount & { readonly mode: string; readonly isInUse: boolean },
): void {
  if (deleted.length > 0)
    context.emit(
      taskEvents.unseeded(`deleted ${named(deleted)} in ${target}, which your files no longer have`),
    );

  const awaitsWriter = isInUse && mode !== 'files';
  // The writer applies or reports them when it is replaced.
  if (skipped.length === 0 || (readOnly && awaitsWriter)) return;

  const what = isFile ? target : `${named(skipped)} in ${target}`;
  const why = awaitsWriter
    ? 'since another instance can write there: stop all its writers and start them again, or mount it read-only'
    : "to keep the service's data there: make them in the container";
  context.emit(
    taskEvents.unseeded(`your changes to ${what} are not applied, ${why}`, {
      [withheldDetail]: what,
      seed_mode: mode,
    }),
  );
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
          const mode = asked.SeedMode ?? '';
          const outcome = await seedVolume(new SafeDir(mount.source), seed, {
            job,
            mode,
            isRestart: !first,
            isInUse,
            signal,
          });
          report(context, outcome, { ...mount, mode, isInUse });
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
