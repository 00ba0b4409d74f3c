// SPDX-License-Identifier: MPL-2.0
// Selects the containers of Docker Compose that `compose down -rollback` starts.

import type { AllocListStub, Task } from '@serai/api';
import { isSystemPath } from '#model';
import type { ComposeContainer } from '../docker/docker-containers.ts';

type Writer = Pick<ComposeContainer, 'project' | 'service' | 'writableMounts' | 'anonymousVolumes'>;

/**
 * Finds a container of another Serai job that runs a service on the same data as Docker Compose's container for it. Its
 * `project` is an allocation ID. `canonical` maps all names of a host path to the same one.
 */
export function conflictingContainer(
  dockerComposeContainers: readonly Writer[],
  otherJobContainers: readonly Writer[],
  canonical: (source: string) => string,
): { readonly project: string; readonly service: string; readonly source: string } | undefined {
  const dataOf = ({ writableMounts, anonymousVolumes }: Writer): string[] =>
    [...writableMounts.map(({ source }) => source), ...anonymousVolumes.map(({ name }) => name)]
      .filter((source) => !isSystemPath(source))
      .map(canonical);
  for (const other of otherJobContainers) {
    const { project, service } = other;
    const own = dockerComposeContainers.filter((each) => each.service === service).flatMap(dataOf);
    const source = dataOf(other).find((each) => own.includes(each));
    if (source !== undefined) return { project, service, source };
  }
  return undefined;
}

/**
 * Splits containers into those of the long-running services among `tasks`, and the rest. The rest belong to run-once
 * services, inactive profiles or removed services; starting one, such as a restore tool, could overwrite data. A
 * service that may exit counts as long-running if its task in the latest of `allocs` ran until it was stopped.
 */
export function containersToRestart<Container extends { readonly service: string }>(
  containers: readonly Container[],
  job: {
    readonly mayFinish?: readonly string[];
    readonly tasks: readonly Pick<Task, 'Name' | 'Lifecycle'>[];
    readonly isBatch: boolean;
  },
  allocs: readonly Pick<AllocListStub, 'CreateIndex' | 'TaskStates'>[],
): { readonly start: Container[]; readonly skip: Container[] } {
  const { tasks, isBatch, mayFinish = [] } = job;
  const byAge = allocs.toSorted((a, b) => a.CreateIndex - b.CreateIndex);
  const latest = new Map(byAge.flatMap(({ TaskStates }) => Object.entries(TaskStates ?? {})));
  const wasStopped = (name: string): boolean =>
    latest.get(name)?.Events?.some(({ Type }) => Type === 'Killed') === true;

  const services = new Set(
    tasks
      .filter(({ Name, Lifecycle }) => {
        if (!Lifecycle) return !(isBatch || mayFinish.includes(Name)) || wasStopped(Name);
        return Lifecycle.Sidecar || (Lifecycle.Hook === 'poststart' && wasStopped(Name));
      })
      .map(({ Name }) => Name),
  );
  return {
    start: containers.filter(({ service }) => services.has(service)),
    skip: containers.filter(({ service }) => !services.has(service)),
  };
}
