// SPDX-License-Identifier: MPL-2.0
// Makes `compose up` replace a service whose image was rebuilt under the same tag. The image's ID is recorded in the
// task's metadata, so that a new ID changes the job.

import { type Job, routes, type Task } from '@serai/api';
import type { LocalComposeProject } from '#migrate';
import type { Api } from '../../connection/api.ts';
import { tasksOf } from './converted-job.ts';

type Service = Pick<Task, 'Name' | 'Config'>;

interface ImageFacts {
  /** The tasks of the registered job. */
  readonly previous: readonly (Service & Pick<Task, 'Meta'>)[];
  /** The running containers of that job on this machine. */
  readonly containers: readonly { readonly service: string; readonly imageId: string }[];
  readonly imageIdOf: (image: string) => Promise<string | undefined>;
}

/** Returns the image ID to record for each service. It changes only if the service must be replaced. */
export async function imageIdsToRecord(
  tasks: readonly Service[],
  { previous, containers, imageIdOf }: ImageFacts,
): Promise<Map<string, string>> {
  const ids = new Map<string, string>();
  for (const { Name, Config } of tasks) {
    const image = String(Config?.['image']);
    const before = previous.find((task) => task.Name === Name && task.Config?.['image'] === image);
    const recorded = before?.Meta?.['compose_image'];
    const current = await imageIdOf(image);
    const running = containers.filter(({ service }) => service === Name);
    // An image that the node pulled after the last `compose up` has no record, and is no reason for an update.
    const isOutdated =
      running.length > 0 ? running.some(({ imageId }) => imageId !== current) : recorded !== undefined;
    const id = !before || isOutdated ? (current ?? recorded) : recorded;
    if (id !== undefined) ids.set(Name, id);
  }
  return ids;
}

/** Reads the registered job's containers and the images of this machine. */
export async function readImageFacts(
  { client }: Api,
  job: Job | undefined,
  local: LocalComposeProject | undefined,
): Promise<ImageFacts> {
  const allocations =
    job && local ? await client.value(routes.jobs.allocations, { params: { id: job.ID } }) : [];
  const containers = allocations?.length ? ((await local?.jobContainers()) ?? []) : [];
  return {
    previous: tasksOf(job),
    containers: containers.filter(({ project }) => allocations?.some(({ ID }) => ID === project)),
    imageIdOf: async (image) => (await local?.image(image))?.id,
  };
}
