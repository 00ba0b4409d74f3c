// SPDX-License-Identifier: MPL-2.0
// Selects the containers of Docker Compose that `compose down -rollback` starts.

import type { Task } from '@serai/api';

/**
 * Splits containers into those of the long-running services among `tasks`, and the rest. The rest belong to run-once
 * services, inactive profiles or removed services; starting one, such as a restore tool, could overwrite data.
 */
export function containersToRestart<Container extends { readonly service: string }>(
  containers: readonly Container[],
  tasks: readonly Pick<Task, 'Name' | 'Lifecycle'>[],
): { readonly start: Container[]; readonly skip: Container[] } {
  const services = new Set(
    tasks.filter(({ Lifecycle }) => !Lifecycle || Lifecycle.Sidecar).map(({ Name }) => Name),
  );
  return {
    start: containers.filter(({ service }) => services.has(service)),
    skip: containers.filter(({ service }) => !services.has(service)),
  };
}
