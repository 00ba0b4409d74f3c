// SPDX-License-Identifier: MPL-2.0
// The host volumes of a Compose project.

import { type HostVolumeStub, type Job, routes, type Task, unlessStatus } from '@serai/api';
import { isProjectVolume, isPurgedVolume, volumeMountsOf } from '#model';
import type { ComposeSession } from './session.ts';

/** Describes the volumes that belong to a service by its name, such as an image's `VOLUME`, if the next job lacks it. Pure. */
export function abandonedVolumeNotes(
  previous: Job | undefined,
  next: readonly Pick<Task, 'Name'>[],
): string[] {
  return (previous?.TaskGroups ?? [])
    .flatMap(volumeMountsOf)
    .flatMap(({ service, volume, Destination }) =>
      volume?.PerAlloc && !next.some(({ Name }) => Name === service)
        ? `${service}: its data in ${Destination} stays behind in the volume ${volume.Source}[0]. A renamed service starts without it: to use it again, give the service its old name`
        : [],
    );
}

/** Returns the host volumes of the namespace, or undefined if the token may not list them. */
export async function listHostVolumes({
  client,
}: ComposeSession): Promise<readonly HostVolumeStub[] | undefined> {
  const all = await unlessStatus([403], client.value(routes.volumes.list, { query: { type: 'host' } }));
  return all === undefined ? undefined : ((all ?? []) as readonly HostVolumeStub[]);
}

/** Returns the host volumes that a purge may delete, or undefined if the token may not list volumes. */
export async function purgedHostVolumes(
  session: ComposeSession,
  id: string,
): Promise<HostVolumeStub[] | undefined> {
  const project = await unlessStatus([404], session.client.value(routes.project.get, { params: { id } }));
  const all = await listHostVolumes(session);
  if (project) return all?.filter(({ Name }) => isPurgedVolume(Name, project.OwnVolumes ?? []));
  return all?.filter(({ Name }) =>
    isProjectVolume(Name, { Namespace: session.namespace, ID: id }, undefined),
  );
}
