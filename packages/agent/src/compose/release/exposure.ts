// SPDX-License-Identifier: MPL-2.0
// Says which hosts and ports a release adds to a project, or takes away. Pure.

import type { IngressSettings, Job } from '@serai/api';
import { regularIngressRoutes } from '#ingress';
import { publishedClusterPorts } from '#model';

function exposureOf(job: Job, settings: IngressSettings): Set<string> {
  const ports = (job.TaskGroups ?? [])
    .flatMap(({ Networks }) => (Networks ?? []).flatMap(publishedClusterPorts))
    .map(({ Value, To, Protocol }) => {
      const protocol = Protocol && Protocol !== 'tcp' ? `/${Protocol}` : '';
      return Value ? `port ${Value}${protocol}` : `a random port for ${To}${protocol}`;
    });
  return new Set([...regularIngressRoutes(job, settings).keys(), ...ports]);
}

/** Returns a line for the routes and published ports that a running project gains, and one for those that it loses. */
export function exposureChanges(previous: Job | undefined, next: Job, settings: IngressSettings): string[] {
  if (!previous || previous.Stop) return [];
  const before = exposureOf(previous, settings);
  const after = exposureOf(next, settings);
  const line = (label: string, names: ReadonlySet<string>): string[] =>
    names.size > 0 ? [`${label} ${[...names].join(', ')}`] : [];
  return [
    ...line('this release no longer serves', before.difference(after)),
    ...line('this release adds', after.difference(before)),
  ];
}
