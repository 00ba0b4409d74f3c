// SPDX-License-Identifier: MPL-2.0
// Stops the job of a Compose project.

import { type AllocListStub, routes } from '@serai/api';
import { AppError, poll } from '#base';
import type { LocalComposeProject } from '../docker/local-docker.ts';
import type { ComposeSession } from './session.ts';

/** Stops a Compose project's job and waits until none of its tasks runs, so that its volumes and ports are free. */
export async function stopComposeJob(session: ComposeSession, id: string): Promise<void> {
  await session.client.value(routes.jobs.deregister, { params: { id } });
  session.step(`Stopping job "${id}"`);
  await awaitStopped(session, id);
}

/** How often, and how many times, Docker is asked again whether a stopped job's containers are gone. */
const teardownPoll = { everyMs: 250, retries: 80 };

/**
 * Throws if Docker keeps running a container of a stopped job. The servers count the job as stopped once its node is down,
 * and a healthy node removes the container that holds a group's network only after it has reported the tasks as dead.
 */
export async function checkNoTaskRuns(
  { client, clock }: Pick<ComposeSession, 'client' | 'clock'>,
  local: Pick<LocalComposeProject, 'jobContainers'>,
  id: string,
): Promise<void> {
  const allocs = await client.value(routes.jobs.allocations, { params: { id }, query: { all: true } });
  let running: Awaited<ReturnType<typeof local.jobContainers>> = [];
  await poll({ clock }, teardownPoll, async () => {
    running = (await local.jobContainers()).filter(({ project }) => allocs?.some(({ ID }) => ID === project));
    return running.length === 0;
  });
  if (running.length > 0)
    throw new AppError(
      'conflict',
      `the job's containers of ${running.map(({ service }) => service).join(', ')} are still running, so those of Docker Compose were not started. Start this machine's agent with "serai up", wait until it has stopped them, and run "serai compose down -rollback"`,
    );
}

/** Describes the nodes that went down while they ran tasks. The servers count those tasks as stopped. */
export function lostTaskWarnings(
  allocs: readonly Pick<AllocListStub, 'ClientStatus' | 'NodeName' | 'TaskStates'>[],
): string[] {
  const lost = allocs.filter(
    ({ ClientStatus, TaskStates }) => ClientStatus === 'lost' && hasRunningTask({ TaskStates }),
  );
  return [...new Set(lost.map(({ NodeName }) => NodeName))].map(
    (node) =>
      `Node ${node} went down while it ran this project. Its containers may keep running until its agent reconnects, so don't start anything else on their data before then.`,
  );
}

const hasRunningTask = ({ TaskStates }: Pick<AllocListStub, 'TaskStates'>): boolean =>
  Object.values(TaskStates ?? {}).some(({ State }) => State === 'running');

/** Waits until no task of a stopped job runs. */
export async function awaitStopped({ client, warn, signal }: ComposeSession, id: string): Promise<void> {
  for await (const { value } of client.follow(routes.jobs.allocations, { params: { id }, signal })) {
    const isActive = (value ?? []).some(
      ({ ClientStatus, TaskStates }) =>
        ['pending', 'running', 'unknown'].includes(ClientStatus) ||
        (ClientStatus !== 'lost' && hasRunningTask({ TaskStates })),
    );
    if (isActive) continue;
    for (const warning of lostTaskWarnings(value ?? [])) warn(warning);
    return;
  }
  throw new AppError(
    'unavailable',
    `the tasks of job "${id}" have not stopped yet: check "serai compose ps"`,
  );
}
