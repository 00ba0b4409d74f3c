// SPDX-License-Identifier: MPL-2.0
// What `compose up` does differently for a project that Serai 0.3.0 or 0.4.0 released.

import { type Job, routes, type Task } from '@serai/api';
import { hasSharedGroups, legacyVolumeName, type Mount, projectMounts, tasksOf } from '#model';
import type { ConvertedStack } from '../convert/stack.ts';
import type { Inspection } from './inspect.ts';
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

/** Whether a job of Serai 0.3.0 reads secrets from its variable. */
export const hasLegacySecrets = (job: Job | undefined): boolean =>
  hasSharedGroups(job) &&
  tasksOf(job).some(({ Templates }) => Templates?.some(({ EmbeddedTmpl }) => /nomadVar/.test(EmbeddedTmpl)));

/** Whether the name of pushed files is one of Serai 0.4.0, which stored them without their owners. */
export const isUploadWithoutOwners = (name: string): boolean => name.endsWith(':files');

/** Names the `build` keys that take effect for the first time. Serai 0.4.0 ignored them, and recorded no profiles. */
export function newBuildKeyNotes({ job, record }: Inspection, { builds }: ConvertedStack): string[] {
  return (record?.Profiles ? [] : tasksOf(job)).flatMap(({ Name }) => {
    const keys = Object.keys(builds.get(Name)?.definition?.flags ?? {}).map((key) => `"build.${key}"`);
    return keys.length > 0
      ? `${Name}: is now built with ${keys.join(', ')}, which Serai 0.4.0 ignored, and restarts if that changes its image`
      : [];
  });
}
