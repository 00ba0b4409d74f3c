// SPDX-License-Identifier: MPL-2.0
// Stops the job of a Compose project.

import { routes } from '@serai/api';
import { AppError } from '#base';
import type { CommandContext } from '../../command.ts';
import type { Api } from '../../connection/api.ts';
import { attempting } from '../../failure.ts';

/** Stops a Compose project's job and waits until none of its tasks runs, so that its volumes and ports are free. */
export async function stopComposeJob(
  { client }: Api,
  { ui, signal }: CommandContext,
  id: string,
): Promise<void> {
  await attempting('Error stopping job', client.value(routes.jobs.deregister, { params: { id } }));
  ui.output(`==> Stopping job "${id}"`);
  for await (const { value } of client.follow(routes.jobs.allocations, { params: { id }, signal })) {
    const isActive = (value ?? []).some(
      ({ ClientStatus, TaskStates }) =>
        ['pending', 'running', 'unknown'].includes(ClientStatus) ||
        (ClientStatus !== 'lost' && Object.values(TaskStates ?? {}).some(({ State }) => State === 'running')),
    );
    if (!isActive) return;
  }
  throw new AppError(
    'unavailable',
    `the tasks of job "${id}" have not stopped yet: check "serai compose ps"`,
  );
}
