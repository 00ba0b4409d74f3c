// SPDX-License-Identifier: MPL-2.0
// Stops the job of a Compose project.

import { routes } from '@serai/api';
import { AppError, poll } from '#base';
import type { LocalComposeProject } from '../docker/local-docker.ts';
import type { ComposeSession } from './session.ts';

/**
 * Stops a Compose project's job and waits until none of its tasks runs, so that its volumes and ports are free.
 * Returns false if some may still run on a node that is down.
 */
export async function stopComposeJob(
  { client, follow, signal }: ComposeSession,
  id: string,
  { Purge = false, Volumes = false, KeptVolumes = [] as readonly string[] } = {},
): Promise<boolean> {
  const body = { Purge, Volumes, KeptVolumes };
  const ended = await follow(
    await client.value(routes.project.down, { params: { id }, body, signal }),
    signal,
  );
  if (ended.Status !== 'succeeded')
    throw new AppError('unavailable', `the ${ended.Description} did not finish: ${ended.Error}`);
  return !ended.IsPartial;
}

/** How often, and how many times, Docker is asked again whether a stopped job's containers are gone. */
const teardownPoll = { everyMs: 250, retries: 80 };

/**
 * Throws if Docker keeps running a container of a stopped job. The servers count the job as stopped once its node is down,
 * and a healthy node removes the container that holds a group's network only after it has reported the tasks as dead.
 */
export async function checkNoTaskRuns(
  { client, clock, suggested }: Pick<ComposeSession, 'client' | 'clock' | 'suggested'>,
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
      `the job's containers of ${running.map(({ service }) => service).join(', ')} are still running, so those of Docker Compose were not started. Start this machine's agent with "serai up", wait until it has stopped them, and run "${suggested('down -rollback')}"`,
    );
}

/** Waits a while until Docker has no container of a stopped job left, which would keep its Docker volumes in use. */
export async function awaitContainersRemoved(
  { clock }: Pick<ComposeSession, 'clock'>,
  local: Pick<LocalComposeProject, 'jobContainers'>,
  allocIds: readonly string[],
): Promise<void> {
  await poll({ clock }, teardownPoll, async () => {
    const left = await local.jobContainers({ all: true });
    return !left.some(({ project: allocId }) => allocIds.includes(allocId));
  });
}
