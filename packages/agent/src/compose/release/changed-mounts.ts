// SPDX-License-Identifier: MPL-2.0
// Tells the user of a running service where its bind mounts don't behave like the files on this machine.

import type { Job } from '@serai/api';
import { composeCommand, projectMounts, tasksOf } from '#model';
import { type ComposeProject, convertCompose } from '../convert/convert.ts';
import { earlierServices } from './plan.ts';
import type { ComposeSession } from './session.ts';
import { lastEditOf } from './uploads.ts';

/** Returns a warning for each upload of these services, or of all, that differs from the release. It makes no request. */
export async function changedMountWarnings(
  job: Job,
  services: readonly string[],
  { read, suggested }: Pick<ComposeSession, 'suggested'> & { readonly read: () => Promise<ComposeProject> },
): Promise<string[]> {
  const named = tasksOf(job)
    .filter(({ Name, Artifacts }) => Artifacts?.length && (services.length === 0 || services.includes(Name)))
    .map(({ Name }) => Name);
  if (named.length === 0) return [];

  const earlier = earlierServices(job);
  const { uploads } = convertCompose({
    ...(await read()),
    earlier,
    named: [...earlier.keys()],
    namespace: job.Namespace,
    volumes: job.Meta?.['compose_volumes'] === 'host' ? 'host' : 'docker',
    ingress: job.Meta?.['compose_ingress'] !== 'false',
    allowEgress: true,
    createsVolumes: true,
    existingVolumes: new Set(projectMounts(job).map(({ Source }) => Source)),
    pushed: { images: new Map(), files: new Map() },
  });

  const warnings = [];
  for (const service of named)
    for (const upload of uploads.get(service) ?? []) {
      const file = await lastEditOf(upload);
      if (file)
        warnings.push(
          `${service} has the files of its release, which differ from yours (last edited: ${file}). Apply yours with "${suggested(`up ${service}`)}"`,
        );
    }
  return warnings;
}

/** Returns a warning for each directory that a command names, and that is the project's in Compose but a volume here. */
export function remotePathWarnings(job: Job, service: string, words: readonly string[]): string[] {
  const paths = words.flatMap((word) => word.split(/[\s=>'"]/));
  return projectMounts(job)
    .filter(({ Service, Source }) => Service === service && /--(path|files)\./.test(Source))
    .filter(({ Target }) => paths.some((path) => path.startsWith(`${Target}/`)))
    .map(
      ({ Target }) =>
        `What is written to ${Target} stays in the cluster: fetch it with "${composeCommand(job, `cp ${service}:${Target}/FILE .`)}"`,
    );
}
