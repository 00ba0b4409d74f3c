// SPDX-License-Identifier: MPL-2.0
// Finds the other jobs that could run a service on a Compose project's data.

import { type Job, routes, unlessStatus } from '@serai/api';
import { hostVolumePrefixes, isSharedVolume, type SharedWriter, sharedWriters } from '#model';
import type { ComposeContainer } from '../docker/docker-containers.ts';
import type { LocalComposeProject } from '../docker/local-docker.ts';
import { canonicalSource } from './container-checks.ts';
import { dataHosts } from './data-mounts.ts';
import type { ComposeSession } from './session.ts';

/** Returns the running containers on this machine of all jobs other than `own`. */
export async function otherJobContainers(
  { client }: ComposeSession,
  local: LocalComposeProject | undefined,
  own: Job | undefined,
): Promise<ComposeContainer[]> {
  // Listed first, so that an allocation that starts in between is known as this job's.
  const containers = (await local?.jobContainers()) ?? [];
  const allocs =
    own && (await client.value(routes.jobs.allocations, { params: { id: own.ID }, query: { all: true } }));
  return containers.filter(({ project }) => !allocs?.some(({ ID }) => ID === project));
}

/** Finds a Compose project, among those that the token may read, with a service of `job` on the same host and data. */
export async function otherJobOnData(
  { client, namespace }: ComposeSession,
  job: Job,
): Promise<{ readonly owner: string; readonly service: string; readonly source: string } | undefined> {
  const keyOf = ({ service, source, host }: ReturnType<typeof dataHosts>[number]): string =>
    JSON.stringify([service, canonicalSource(source), host]);
  const own = new Set(dataHosts(job.TaskGroups ?? []).map(keyOf));
  const listed = await unlessStatus(
    [403],
    client.value(routes.jobs.list, { query: { meta: true }, options: { namespace: '*' } }),
  );
  for (const { ID, Namespace = namespace, Meta, Status } of listed ?? []) {
    const isOwn = ID === job.ID && Namespace === namespace;
    if (isOwn || Status === 'dead' || Meta?.['compose_project'] === undefined) continue;
    const other = await unlessStatus(
      [403, 404],
      client.value(routes.jobs.get, { params: { id: ID }, options: { namespace: Namespace } }),
    );
    const running = (other?.TaskGroups ?? []).filter(({ Count }) => Count > 0);
    const shared = dataHosts(running).find((mount) => own.has(keyOf(mount)));
    if (shared) return { ...shared, owner: `job "${ID}" in namespace "${Namespace}"` };
  }
  return undefined;
}

/** Lists the services of the namespace's other projects, stopped or not, that write to one of its shared `volumes`. */
export async function otherSharedWriters(
  { client }: ComposeSession,
  own: string,
  volumes: readonly { readonly Name: string }[] = [],
): Promise<SharedWriter[]> {
  if (!volumes.some(({ Name }) => isSharedVolume(Name))) return [];
  const listed = await unlessStatus([403], client.value(routes.jobs.list, { query: { meta: true } }));
  const writers: SharedWriter[] = [];
  for (const { ID: id, ParentID, Meta } of listed ?? []) {
    if (id === own || ParentID || Meta?.['compose_project'] === undefined) continue;
    const other = await unlessStatus([403, 404], client.value(routes.jobs.get, { params: { id } }));
    if (other) writers.push(...sharedWriters(other));
  }
  return writers;
}

/** Returns a note if a new project may be a stopped one under a new name, judging by the names of their volumes. */
export async function renamedProjectNotes(
  { client, namespace }: ComposeSession,
  id: string,
  volumes: { readonly used: readonly string[]; readonly existing: readonly string[] | undefined },
): Promise<string[]> {
  const existing = new Set(volumes.existing);
  const [prefix] = hostVolumePrefixes(namespace, id);
  const created = volumes.used
    .filter((name) => name.startsWith(prefix) && !existing.has(name))
    .map((name) => name.slice(prefix.length));
  if (created.length === 0 || existing.size === 0) return [];

  const listed = await unlessStatus([403], client.value(routes.jobs.list, { query: { meta: true } }));
  for (const { ID, Stop, Meta } of (listed ?? []).toSorted((a, b) => b.SubmitTime - a.SubmitTime)) {
    const project = Meta?.['compose_project'];
    const prefixes = hostVolumePrefixes(namespace, ID);
    const volume = created.find((name) => prefixes.some((each) => existing.has(each + name)));
    if (Stop && project && volume)
      return [
        `The volume ${volume} would start empty, and the stopped project "${project}" has one of that name. If you renamed that project or its directory, get the data back with "name: ${project}" at the top of the Compose file`,
      ];
  }
  return [];
}
