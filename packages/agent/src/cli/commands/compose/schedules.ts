// SPDX-License-Identifier: MPL-2.0
// The scheduled services of a project, for `compose ps` and `compose logs`.

import { type Job, routes, type ServiceSchedule } from '@serai/api';
import { scheduledGroups } from '#model';
import type { Api } from '../../connection/api.ts';
import { formatUnixNano } from '../../output/format.ts';
import type { ServiceInstance } from './ps-formats.ts';

/** Returns one row for each scheduled service, with the allocation of its last run. */
export async function scheduledServices({ client }: Api, job: Job): Promise<ServiceInstance[]> {
  if (scheduledGroups(job).length === 0) return [];

  const { Services } = await client.value(routes.project.get, { params: { id: job.ID } });
  return (Services ?? []).flatMap(({ Name, IsStopped, Schedule }) => {
    if (!Schedule) return [];
    const { Allocation = '', Node = '', Status = '' } = Schedule.LastRun ?? {};
    const State = ['pending', 'running'].includes(Status) ? Status : IsStopped ? 'stopped' : 'scheduled';
    return { Service: Name, Allocation, Node, State, Health: '', Restarts: 0, Ports: [], Schedule };
  });
}

/** Describes a service's last and next run. */
export function describeSchedule({ Cron, TimeZone, LastRun, NextRun, Waiting }: ServiceSchedule): string {
  const last = LastRun ? `last run ${formatUnixNano(LastRun.Time)} (${LastRun.Status})` : 'no run yet';
  const next = NextRun > 0 ? `next run ${formatUnixNano(NextRun)}` : 'no next run';
  return `"${Cron}" in ${TimeZone}, ${last}, ${next}${Waiting && ` (waiting, because ${Waiting})`}`;
}
