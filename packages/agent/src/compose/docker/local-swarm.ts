// SPDX-License-Identifier: MPL-2.0
// The containers of the Swarm stacks on this machine.

import { bool, float, list, map, opt, type Static, str, struct } from '@serai/api';
import { AppError } from '#base';
import type { EngineClient } from '#drivers';
import { type ComposeContainer, composeContainerOf, ListedContainer } from './docker-containers.ts';

/** The fields of Docker's list of Swarm services that are used here. */
const ListedService = struct('ListedService', {
  ID: str,
  Spec: struct('Spec', {
    Name: str,
    Labels: opt(map(str)),
    Mode: opt(struct('Mode', { Replicated: opt(struct('Replicated', { Replicas: opt(float) })) })),
    TaskTemplate: opt(
      struct('TaskTemplate', {
        ContainerSpec: opt(
          struct('ContainerSpec', {
            Mounts: opt(
              list(struct('Mounts', { Type: str, Source: opt(str), Target: str, ReadOnly: opt(bool) })),
            ),
          }),
        ),
      }),
    ),
  }),
});
type ListedService = Static<typeof ListedService>;

/** The label with the name of the Swarm stack that a container, service or volume belongs to. */
export const stackLabel = 'com.docker.stack.namespace';

/** Returns the containers that Swarm stacks run or are about to run. Their `project` is the name of the stack. */
export async function swarmContainers(engine: EngineClient): Promise<ComposeContainer[]> {
  const listed = await engine.list(ListedContainer, '/containers/json', {
    what: 'listing the containers of Swarm stacks',
    query: { all: true, filters: JSON.stringify({ label: [stackLabel] }) },
  });
  // A service has no running container between two tasks. Only a manager can list services.
  const services = await engine
    .list(ListedService, '/services', {
      what: 'listing the services of Swarm stacks',
      query: { filters: JSON.stringify({ label: [stackLabel] }) },
    })
    .catch((error: unknown) => {
      // Docker answers 503 unless it is a manager, and Podman has no such route.
      if ([503, 404].includes(Number(AppError.from(error).context['status']))) return [];
      throw error;
    });
  return [
    ...listed.filter(({ State }) => State !== 'exited' && State !== 'dead'),
    ...services.filter(({ Spec }) => Spec.Mode?.Replicated?.Replicas !== 0).map(nextContainerOf),
  ].map((container) => {
    const project = container.Labels?.[stackLabel] ?? '';
    const service = container.Labels?.['com.docker.swarm.service.name']?.slice(project.length + 1) ?? '';
    return { ...composeContainerOf(container), project, service };
  });
}

/** Describes the container that Swarm would start for a service. */
function nextContainerOf({ ID, Spec }: ListedService): ListedContainer {
  return {
    Id: ID,
    State: 'created',
    Labels: { ...Spec.Labels, 'com.docker.swarm.service.name': Spec.Name },
    Mounts: (Spec.TaskTemplate?.ContainerSpec?.Mounts ?? []).map(
      ({ Type, Source = '', Target, ReadOnly }) => ({
        Type,
        Source,
        Destination: Target,
        RW: !ReadOnly,
      }),
    ),
  };
}
