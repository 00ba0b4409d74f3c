// SPDX-License-Identifier: MPL-2.0
// Task hook for each `volume_mount` with a `seed`: brings the seed's changes into the volume, and mounts it.

import { createHash } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { VolumeMount } from '@serai/api';
import { AppError, KeyedSemaphore, SafeDir, shellQuote } from '#base';
import type { Mount } from '#drivers';
import { composeCommand, isReleasingSeeds, mountModeKey, startedEmpty, taskDirName } from '#model';
import { taskEnv } from '../../task/env-builder.ts';
import { taskEvents } from '../../task/task-events.ts';
import type { TaskContext, TaskHook } from '../../task/task-hook.ts';
import type { CsiVolumes } from '../../volumes/open-csi.ts';
import { linkSeededFile, type SeedOutcome, seedVolume, unseedVolume } from '../../volumes/seed.ts';
import { mountOf } from './volume-mounts.ts';

/** Number of files that an event names. */
const namedFiles = 3;

const seededMounts = ({ task }: TaskContext): VolumeMount[] =>
  (task.VolumeMounts ?? []).filter(({ Seed }) => Seed);

/** Returns the mounts of volumes that started empty, and that only another version of the job may have seeded. */
const unseededMounts = ({ task, group }: TaskContext): VolumeMount[] =>
  (task.VolumeMounts ?? []).filter(({ Seed, Volume }) => !Seed && startedEmpty(group.Volumes?.[Volume]));

/** Returns a path on a volume's file system that no task can reach. */
function linkPath({ alloc, task }: TaskContext, volume: string): string {
  const name = createHash('sha256').update(`${alloc.ID} ${task.Name} ${volume}`).digest('hex');
  return join(dirname(volume), '.mounted-files', name);
}

const named = (paths: readonly string[]): string =>
  `${paths.slice(0, namedFiles).join(', ')}${paths.length > namedFiles ? ', …' : ''}`;

const doubts = {
  database: 'could damage a database of the service',
  open: 'could replace a database that another instance has open',
  size: 'cannot be checked, since the volume is too large to compare',
};

type Outcome = SeedOutcome & { readonly isFile: boolean };

/** Describes the changes of a seed that a volume can't get. */
const conflictText = ({ isFile, conflicts, doubt }: Outcome, target: string): string =>
  `your changes to ${isFile ? target : `${named(conflicts)} in ${target}`} ${doubt ? doubts[doubt] : 'conflict with what the service has written'}`;

/** Returns the error for uploaded files that conflict with a volume's, with fixes. `doubt` says why overwriting is unsafe. */
function conflictError({ job, task }: TaskContext, outcome: Outcome, target: string): AppError {
  const { isFile, doubt } = outcome;
  const ways = [
    `To keep the service's files, undo yours, or add "${mountModeKey}: data" to the mount, in the long syntax`,
  ];
  // A mounted file can be rewritten, but not replaced.
  const words = isFile
    ? `exec -T ${task.Name} sh -c ${shellQuote(`cat >${shellQuote(target)}`)} <FILE`
    : `cp FILE ${task.Name}:${target}/FILE`;
  const copy = composeCommand(job, words);
  if (!doubt) ways.push(`To replace them, first run "${copy}"`);
  else if (doubt !== 'size') ways.push(`If it holds no database, add "${mountModeKey}: files"`);
  return new AppError('conflict', [conflictText(outcome, target), ...ways].join('. '));
}

/** Reports the files that seeding has deleted, kept or left out. */
function report({ emit }: TaskContext, outcome: Outcome, target: string): void {
  const { skipped, conflicts, deleted } = outcome;
  const gone = (paths: readonly string[]): string =>
    `${named(paths)} in ${target}, which your files no longer have`;
  if (deleted.length > 0) emit(taskEvents.unseeded(`deleted ${gone(deleted)}`));
  if (conflicts.length > 0)
    emit(taskEvents.unseeded(`${conflictText(outcome, target)}, so they are not applied`));
  else if (skipped.length > 0)
    emit(taskEvents.unseeded(`kept ${gone(skipped)}, as it may be the service's data`));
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
      for (const asked of unseededMounts(context)) {
        const { source, target } = mountOf(context, asked, csi.mounts);
        const start = { job, isRestart: !first, isInUse: false, signal };
        const outcome = await locks.for(source).run(signal, () => unseedVolume(new SafeDir(source), start));
        report(context, { ...outcome, isFile: false }, target);
      }
      for (const asked of seededMounts(context)) {
        const Destination = taskEnv(env, context).replace(asked.Destination);
        const mount = mountOf(context, { ...asked, Destination }, csi.mounts);
        const seed = {
          dir: new SafeDir(context.allocDir.path),
          path: `${taskDirName(context.task.Name)}/${asked.Seed}`,
        };
        const isFile = await locks.for(mount.source).run(signal, async () => {
          const isInUse = [...writers].some(
            ([key, paths]) => key !== taskKey(context) && paths.includes(mount.source),
          );
          const isRelease = isReleasingSeeds(context.alloc, job);
          const outcome = await seedVolume(new SafeDir(mount.source), seed, {
            job,
            mode: asked.SeedMode,
            isRestart: !first,
            isRelease,
            keepsOwner: startedEmpty(context.group.Volumes?.[asked.Volume]),
            isInUse,
            signal,
          });
          // The writer applies them when it is replaced.
          const awaitsWriter = mount.readOnly && outcome.doubt === 'open';
          if (isRelease && outcome.conflicts.length > 0 && !awaitsWriter)
            throw conflictError(context, outcome, mount.target);
          if (!awaitsWriter) report(context, outcome, mount.target);
          return outcome.isFile;
        });
        const source = isFile ? linkPath(context, mount.source) : mount.source;
        if (isFile) await linkSeededFile(mount.source, source);
        mounts.push({ ...mount, source, ...(isFile && { isOfAllocation: true }) });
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
