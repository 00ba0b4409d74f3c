// SPDX-License-Identifier: MPL-2.0
// The host volumes of a Compose project.

import { type HostVolumeStub, type Job, routes, type Task, unlessStatus } from '@serai/api';
import { hostVolumePrefixes } from '../convert/volumes.ts';
import type { ComposeSession } from './session.ts';

/** Returns a host volume's name without the index of its replica. */
export const withoutReplicaIndex = (name: string): string => name.replace(/\[\d+\]$/, '');

/** Returns the names of the volumes that stand for a job's anonymous volumes. */
export const anonymousHostVolumes = (job: Job | undefined): string[] =>
  (job?.TaskGroups ?? [])
    .flatMap(({ Volumes }) => Object.values(Volumes ?? {}))
    .flatMap(({ PerAlloc, Source }) => (PerAlloc ? Source : []));

/** Describes the volumes that belong to a service by its name, such as an image's `VOLUME`, if the next job lacks it. Pure. */
export function abandonedVolumeNotes(
  previous: Job | undefined,
  next: readonly Pick<Task, 'Name'>[],
): string[] {
  return (previous?.TaskGroups ?? []).flatMap(({ Tasks, Volumes }) =>
    (Tasks ?? [])
      .filter(({ Name }) => !next.some((task) => task.Name === Name))
      .flatMap(({ Name, VolumeMounts }) =>
        (VolumeMounts ?? []).flatMap(({ Volume, Destination }) => {
          const volume = Volumes?.[Volume];
          return volume?.PerAlloc
            ? `${Name}: its data in ${Destination} stays behind in the volume ${volume.Source}[0]. A renamed service starts without it: to use it again, give the service its old name`
            : [];
        }),
      ),
  );
}

/** Returns the host volumes of a Compose project, or undefined if the token may not list volumes. */
export async function composeHostVolumes(
  { client, namespace }: ComposeSession,
  { id, job }: { readonly id: string; readonly job: Job | undefined },
): Promise<HostVolumeStub[] | undefined> {
  const all = await unlessStatus([403], client.value(routes.volumes.list, { query: { type: 'host' } }));
  if (all === undefined) return undefined;
  const [prefixes, anonymous] = [hostVolumePrefixes(namespace, id), anonymousHostVolumes(job)];
  return ((all ?? []) as readonly HostVolumeStub[]).filter(
    ({ Name }) =>
      prefixes.some((prefix) => Name.startsWith(prefix)) || anonymous.includes(withoutReplicaIndex(Name)),
  );
}
