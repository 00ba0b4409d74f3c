// SPDX-License-Identifier: MPL-2.0
// Which services of a project a command selects if it names none. Pure.

import type { Job } from '@serai/api';
import { AppError } from '#base';
import { findServiceGroup, isGitSource, isStoppedGroup, runsOnce, serviceNames } from '#model';
import { type ComposeProject, resolveCompose } from '../convert/convert.ts';
import { selectServices } from './declared-services.ts';
import type { ServiceSelection, UpRequest } from './existing-project.ts';

const runningServices = (job: Job): string[] =>
  serviceNames(job).filter((name) => {
    const group = findServiceGroup(job, name);
    return !job.Stop && group !== undefined && !isStoppedGroup(group) && !runsOnce(group);
  });

/** Returns those of the services that the files still have, with all that they depend on, such as a migration. */
function withDependencies(source: ComposeProject, names: readonly string[]): readonly string[] {
  const { allServices } = resolveCompose(source).file;
  const declared = names.filter((name) => Object.hasOwn(allServices, name));
  return selectServices(source, declared, { withDependencies: true });
}

/**
 * Selects the services of the chosen profiles, and those without one. A Git source also selects those that keep running,
 * so that they get the new commit too. The others stay if the files still declare them. Undefined if the job has no others.
 */
export function profileSelection(
  source: ComposeProject,
  { profiles }: Pick<UpRequest, 'profiles'>,
  job: Job | undefined,
): ServiceSelection | undefined {
  if (!job) return undefined;
  const named = isGitSource(source.checkout) ? withDependencies(source, runningServices(job)) : [];
  const { services, leftOut } = resolveCompose({ ...source, profiles, named }).file;
  const hasOthers = serviceNames(job).some((name) => leftOut.includes(name));
  if (!hasOthers) return undefined;
  if (Object.keys(services).length === 0)
    throw new AppError('invalid', 'all services belong to profiles: select one with -profile');
  return { services: Object.keys(services), keeps: 'declared' };
}

/** Returns the services that `start` and `restart` act on if profiles are chosen, except those that run once per release. */
export function servicesOfProfiles(source: ComposeProject, job: Job): string[] {
  if (!source.profiles?.length && !source.variables?.['COMPOSE_PROFILES']) return [];
  const { services } = resolveCompose(source).file;
  return serviceNames(job).filter(
    (name) => Object.hasOwn(services, name) && !runsOnce(findServiceGroup(job, name)),
  );
}
