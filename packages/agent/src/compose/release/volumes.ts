// SPDX-License-Identifier: MPL-2.0
// The host volumes of a Compose project.

import { type HostVolumeStub, routes, unlessStatus } from '@serai/api';
import { isImageVolumeOf, isProjectVolume, isPurgedVolume } from '#model';
import type { ComposeSession } from './session.ts';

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
  const gone = { Namespace: session.namespace, ID: id };
  return all?.filter(({ Name }) => isProjectVolume(Name, gone, undefined) || isImageVolumeOf(Name, gone));
}
