// SPDX-License-Identifier: MPL-2.0
// Decides whether `compose run` takes a service from the current release or from the files, and what it starts first. Pure.

import type { Job, Project, TaskGroup } from '@serai/api';
import { findServiceGroup, findServiceTask, isStoppedGroup, withDependencies, withStop } from '#model';
import { type ComposeProject, resolveCompose } from '../convert/convert.ts';
import { scalarString } from '../read/values.ts';
import { checkoutOf } from './checkout.ts';
import { selectServices } from './declared-services.ts';
import { standsFor } from './image-sources.ts';

interface RunBasis {
  readonly service: string;
  readonly job: Job | undefined;
  readonly record: Pick<Project, 'NewImages' | 'Variables' | 'Release'> | undefined;
  /** Undefined on a machine without the project's files. */
  readonly source: ComposeProject | undefined;
}

/** Returns why a run has to come from the files, or undefined if it comes from the release. */
export function whyRunFromFiles({ service, job, record, source }: RunBasis): string | undefined {
  const task = findServiceTask(job, service);
  if (!source) return undefined;
  if (!task || record?.Release === 0) return 'it is in no release';
  const own = record?.NewImages?.find(
    ({ Service, Checkout }) => Service === service && Checkout === checkoutOf(source),
  );
  return own && `"compose ${own.Source}" came after its release`;
}

/** Returns the image that the files name for a service, if its release has another. */
export function unreleasedImage({ service, job, record, source }: RunBasis): string | undefined {
  const task = findServiceTask(job, service);
  if (!source || !task) return undefined;
  const tag = imageInFiles(source, service, record?.Variables ?? []);
  const released = String(task.Config?.['image']);
  if (tag === undefined || tag === released || standsFor(released, tag)) return undefined;
  return tag;
}

/**
 * Returns a service's `image` in the files. Undefined if it is built, or if this machine lacks variables that a release
 * has.
 */
function imageInFiles(
  source: ComposeProject,
  service: string,
  needed: readonly string[],
): string | undefined {
  try {
    const { file, missing } = resolveCompose({ ...source, named: [service] });
    const { image, build } = file.services[service] ?? {};
    const tag = scalarString(image);
    const values = new Set(Object.values(source.variables ?? {}));
    const hasDefault = file.interpolated.get(tag ?? '')?.isSubsetOf(values) === false;
    return build || hasDefault || needed.some((name) => missing.has(name)) ? undefined : tag;
  } catch {
    // A required variable is missing. The release needs none.
    return undefined;
  }
}

/** Returns the services that a run depends on: all, those that are stopped, and those that only a release can start. */
export function runDependencies({ service, job, source }: RunBasis, isFromFiles: boolean) {
  const groupOf = (name: string): TaskGroup | undefined => {
    const group = findServiceGroup(job, name);
    if (!group || !job?.Stop) return group;
    // In a stopped job, a group with a count of 0 has nothing to start. It may never have been released.
    const stopped = withStop(group, true);
    return isStoppedGroup(stopped) ? stopped : undefined;
  };
  const inRelease = job ? [...withDependencies(job, [service])] : [];
  const names =
    source && isFromFiles ? selectServices(source, [service], { withDependencies: true }) : inRelease;
  const all = names.filter((name) => name !== service);
  return {
    all,
    stopped: all.filter((name) => isStoppedGroup(groupOf(name))),
    missing: all.filter((name) => isFromFiles && !groupOf(name)),
  };
}
