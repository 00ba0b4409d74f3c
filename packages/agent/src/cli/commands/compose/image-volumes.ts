// SPDX-License-Identifier: MPL-2.0
// Finds the volumes that an image declares and the Compose file does not. Compose keeps their data when it replaces a
// container, and the docker driver does not.

import { posix } from 'node:path';
import type { Task } from '@serai/api';
import { mountTargets } from './data-mounts.ts';

type Service = Pick<Task, 'Name' | 'Config' | 'VolumeMounts'>;

/** Returns notes on data that an update would delete. `volumesOf` returns undefined for an image that it does not know. */
export async function imageVolumeNotes(
  tasks: readonly Service[],
  volumesOf: (image: string) => Promise<readonly string[] | undefined>,
): Promise<string[]> {
  const lost = 'is deleted whenever the service restarts or its group is updated: mount a named volume there';
  const notes: string[] = [];
  const unknown: string[] = [];
  for (const task of tasks) {
    const declared = await volumesOf(String(task.Config?.['image']));
    if (!declared) unknown.push(task.Name);
    const mounted = mountTargets(task);
    for (const path of declared ?? [])
      if (!mounted.includes(posix.resolve('/', path)))
        notes.push(`${task.Name}: the image's volume ${path} ${lost}`);
  }
  if (unknown.length > 0)
    notes.push(
      `${unknown.join(', ')}: if the image declares a VOLUME that the file does not list, its data ${lost}`,
    );
  return notes;
}
