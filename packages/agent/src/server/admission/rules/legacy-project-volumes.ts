// SPDX-License-Identifier: MPL-2.0

import { posix } from 'node:path';
import type { Job } from '@serai/api';
import {
  changedMounts,
  hasSharedGroups,
  isComposeJob,
  isProjectJob,
  legacyFilesDirectory,
  mountsOf,
  sharedVolumePrefix,
  tasksOf,
} from '#model';
import type { AdmissionRule } from '../rule.ts';

/** Admission rule: the CLI of an earlier release must not start a Compose project on empty volumes. */
export const projectVolumesRule: AdmissionRule = {
  name: 'project volumes',
  skipForDerivedJobs: true,
  check: (job, { state }) => {
    const current = state.job(job.Namespace, job.ID);
    return current && isProjectJob(current) ? { errors: lostVolumeErrors(current, job) } : {};
  },
};

/** Returns an error for each mount that an earlier CLI would move off its data, because it names volumes differently. */
function lostVolumeErrors(current: Job, next: Job): string[] {
  const isOlder = isComposeJob(next) && hasSharedGroups(next) && !hasSharedGroups(current);
  const services = new Set(tasksOf(next).map(({ Name }) => Name));
  return changedMounts(current, next).flatMap(({ from: { Service, Target, Kind, Source }, to }) => {
    const olderNames = [
      Source.replace('/', '--'),
      Source.replace('--files.', '--path.'),
      Source.replace(`/${sharedVolumePrefix}`, `/${next.ID}--name.`),
    ];
    const isRenamed = to
      ? olderNames.includes(to.Source)
      : Source.includes('--files.') && isLegacyCopy(next, Service, Target);
    return Kind === 'host' && services.has(Service) && (isOlder || isRenamed)
      ? `${Service} has its data for ${Target} in the volume ${Source}, and would start ${to ? `on ${to.Source} instead` : 'without it'}: release the project with the current Serai CLI`
      : [];
  });
}

const isLegacyCopy = (job: Job, service: string, path: string): boolean =>
  tasksOf(job)
    .filter(({ Name }) => Name === service)
    .flatMap(mountsOf)
    .some(
      ({ source, target }) =>
        posix.resolve('/', target) === path && source.startsWith(`${legacyFilesDirectory}/`),
    );
