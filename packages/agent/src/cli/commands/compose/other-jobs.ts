// SPDX-License-Identifier: MPL-2.0
// Finds another Compose project in the cluster that runs a service on the same data.

import { ApiError, type Job, routes } from '@serai/api';
import type { Api } from '../../connection/api.ts';
import { undefinedIfNotFound } from '../../connection/find.ts';
import { canonicalSource } from './container-checks.ts';
import { dataHosts } from './data-mounts.ts';

function undefinedIfDenied(error: unknown): undefined {
  if (error instanceof ApiError && error.status === 403) return undefined;
  throw error;
}

/** Finds a Compose project, among those that the token may read, with a service of `job` on the same host and data. */
export async function otherJobOnData(
  { client, namespace }: Api,
  job: Job,
): Promise<{ readonly owner: string; readonly service: string; readonly source: string } | undefined> {
  const keyOf = ({ service, source, host }: ReturnType<typeof dataHosts>[number]): string =>
    JSON.stringify([service, canonicalSource(source), host]);
  const own = new Set(dataHosts(job.TaskGroups ?? []).map(keyOf));
  const listed = await client
    .value(routes.jobs.list, { query: { meta: true }, options: { namespace: '*' } })
    .catch(undefinedIfDenied);
  for (const { ID, Namespace = namespace, Meta, Status } of listed ?? []) {
    const isOwn = ID === job.ID && Namespace === namespace;
    if (isOwn || Status === 'dead' || Meta?.['compose_project'] === undefined) continue;
    const other = await undefinedIfNotFound(
      client.value(routes.jobs.get, { params: { id: ID }, options: { namespace: Namespace } }),
    ).catch(undefinedIfDenied);
    const running = (other?.TaskGroups ?? []).filter(({ Count }) => Count > 0);
    const shared = dataHosts(running).find((mount) => own.has(keyOf(mount)));
    if (shared) return { ...shared, owner: `job "${ID}" in namespace "${Namespace}"` };
  }
  return undefined;
}
