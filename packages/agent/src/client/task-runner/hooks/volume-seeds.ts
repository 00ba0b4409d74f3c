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

/** Creates the task hook that fills and mounts seeded volumes. */
export const volumeSeedsHook = ({ csi }: { readonly csi: Pick<CsiVolumes, 'mounts'> }): TaskHook => {
  const locks = new KeyedSemaphore({ total: Number.POSITIVE_INFINITY, perKey: 1 });
  return {
    name: 'volume_seeds',
    prestart: async (context, { env }) => {
      const mounts: Mount[] = [];
      for (const asked of seededMounts(context)) {
        const Destination = taskEnv(env, context).replace(asked.Destination);
        const mount = mountOf(context, { ...asked, Destination }, csi.mounts);
        const seed = { dir: new SafeDir(context.allocDir.path), path: `${context.task.Name}/${asked.Seed}` };
        const { isFile, held } = await locks
          .for(mount.source)
          .run(context.signal, () => seedVolume(new SafeDir(mount.source), seed));
        const names = `${held.slice(0, namedFiles).join(', ')}${held.length > namedFiles ? ', …' : ''}`;
        if (held.length > 0)
          context.emit(
            taskEvents.unseeded(
              `your changes to ${isFile ? '' : `${names} in `}${mount.target} are not applied, to keep what the service has written there: make them in the container`,
            ),
          );
        const source = isFile ? linkPath(context, mount.source) : mount.source;
        if (isFile) await linkSeededFile(mount.source, source);
        mounts.push({ ...mount, source });
      }
      return mounts.length > 0 ? { mounts } : {};
    },
    stop: async (context) => {
      for (const asked of seededMounts(context))
        await rm(linkPath(context, mountOf(context, asked, csi.mounts).source), { force: true });
    },
  };
};
