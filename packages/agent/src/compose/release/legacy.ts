// SPDX-License-Identifier: MPL-2.0
// What `compose up` does differently for a project that Serai 0.3.0 released.

import { type Job, routes, type Task } from '@serai/api';
import { hasSharedGroups, legacyVolumeName, type Mount, projectMounts } from '#model';
import type { ComposeSession } from './session.ts';
import { stopComposeJob } from './stop.ts';

/** Purges the batch job that Serai 0.3.0 made of services that all run once, since a job can't change its type. */
export async function purgeLegacyBatchJob(session: ComposeSession, job: Job | undefined): Promise<void> {
  if (job?.Type !== 'batch') return;
  await stopComposeJob(session, job.ID);
  await session.client.value(routes.jobs.deregister, { params: { id: job.ID }, query: { purge: true } });
}

/** Returns the names of the empty volumes that the CLI of 0.3.0 may have created before the servers rejected its job. */
export const strayVolumeNames = (job: Job | undefined): Set<string> =>
  new Set(projectMounts(job).flatMap(({ Source }) => (Source.includes('/') ? legacyVolumeName(Source) : [])));

/** Whether a mount is a read-only path in a job of Serai 0.3.0, which mounted even a laptop's files from the node. */
export function isLegacyReadOnlyBind(job: Job | undefined, task: Task, { source, target }: Mount): boolean {
  const binds = hasSharedGroups(job) ? [task.Config?.['volumes'] ?? []].flat().map(String) : [];
  return binds.some((bind) => /^\/.*[:,]ro(,|$)/.test(bind) && bind.startsWith(`${source}:${target}:`));
}
