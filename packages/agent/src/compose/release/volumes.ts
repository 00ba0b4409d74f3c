// SPDX-License-Identifier: MPL-2.0
// The host volumes of a Compose project.

import { type HostVolumeStub, type Job, routes, unlessStatus } from '@serai/api';
import { isImageVolumeOf, isProjectVolume, isPurgedIfUnwritten, isPurgedVolume } from '#model';
import type { ExistingProject } from './existing-project.ts';
import { dataLeftBehind, type ReleaseLoss } from './losses.ts';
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

/** Whether a volume's node confirms that no task has written to it. */
export async function isUnwritten(
  { client, signal }: ComposeSession,
  { ID }: HostVolumeStub,
): Promise<boolean> {
  const check = client.value(routes.volumes.checkSeed, { params: { id: ID } });
  return (await check.catch(() => signal.throwIfAborted()))?.IsUnwritten === true;
}

/** Returns the data that a release leaves behind. A directory's volume that holds only uploaded files has none. */
export async function writtenDataLeftBehind(
  session: ComposeSession,
  { job: previous, hostVolumes }: ExistingProject,
  next: Job,
): Promise<ReleaseLoss[]> {
  const losses = [];
  for (const loss of dataLeftBehind(previous, next)) {
    const volume = hostVolumes?.find(({ Name }) => Name === loss.volume);
    const isUploaded = previous && volume && isPurgedIfUnwritten(volume.Name, [previous]);
    if (!isUploaded || !(await isUnwritten(session, volume))) losses.push(loss);
  }
  return losses;
}
