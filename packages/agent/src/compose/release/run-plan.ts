// SPDX-License-Identifier: MPL-2.0
// Decides whether `compose run` takes a service from the current release or from the files, and what it starts first. Pure.

import type { Job, Project } from '@serai/api';
import { findTaskGroup, isStoppedGroup, tasksOf, withDependencies } from '#model';
import { type ComposeProject, resolveCompose } from '../convert/convert.ts';
import { scalarString } from '../read/values.ts';
import { standsFor } from './image-sources.ts';
import { selectServices } from './selection.ts';

interface RunBasis {
  readonly service: string;
  readonly job: Job | undefined;
  readonly record: Pick<Project, 'NewImages' | 'Variables' | 'Release'> | undefined;
  /** Undefined on a machine without the project's files. */
  readonly source: ComposeProject | undefined;
}

/** Returns why a run has to come from the files, or undefined if the release has what they ask for. */
export function whyRunFromFiles({ service, job, record, source }: RunBasis): string | undefined {
  const task = tasksOf(job).find(({ Name }) => Name === service);
  if (!source) return undefined;
  if (!task || record?.Release === 0) return 'it is in no release';
  const command = record?.NewImages?.[service];
  if (command) return `"compose ${command}" came after its release`;
  const [tag, released] = [
    chosenImage(source, service, record?.Variables ?? []),
    String(task.Config?.['image']),
  ];
  if (tag === undefined || tag === released || standsFor(released, tag)) return undefined;
  return `they name the image ${tag}`;
}

/** Returns the `image` of a service, unless this machine lacks variables, and so is not the one that releases. */
function chosenImage(source: ComposeProject, service: string, needed: readonly string[]): string | undefined {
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
  const running = job?.Stop ? undefined : job;
  const names =
    source && isFromFiles
      ? selectServices(source, [service], { withDependencies: true })
      : job
        ? [...withDependencies(job, [service])]
        : [];
  const all = names.filter((name) => name !== service);
  return {
    all,
    stopped: all.filter((name) => isStoppedGroup(findTaskGroup(running, name))),
    missing: all.filter((name) => !tasksOf(running).some(({ Name }) => Name === name)),
  };
}
