// SPDX-License-Identifier: MPL-2.0
// Attention issues for connections that outbound rules have denied.

import type { EgressDenial } from '@serai/api';
import { joinHostPort } from '#base';
import { describePlace, groupLabel } from '#model';
import type { StateReader } from '#state';
import type { Issue } from './issue.ts';

/** Maximum number of one group's denied destinations that get an attention issue. `network explain` lists all. */
const maxIssuesPerGroup = 3;

/** Returns an issue for the most frequent denials of each group. They must be sorted that way. */
export function denialIssues(state: StateReader, denials: readonly EgressDenial[]): Issue[] {
  const byGroup = Map.groupBy(denials, ({ Namespace, JobID, Group }) =>
    JSON.stringify([Namespace, JobID, Group]),
  );
  return [...byGroup.values()]
    .flatMap((same) => same.slice(0, maxIssuesPerGroup))
    .flatMap(({ Namespace, JobID, Group, Address, Protocol, Port, Place, Count, First, Command = '' }) => {
      const job = state.job(Namespace, JobID);
      if (!job || job.Stop) return [];
      const target = `${joinHostPort(Address, Port)}/${Protocol}`;
      return {
        kind: 'connection-denied',
        // Libraries probe for a metadata service and send multicast on their own.
        severity: ['metadata', 'reserved'].includes(Place) ? 'low' : 'medium',
        object: 'job',
        namespace: Namespace,
        id: JobID,
        name: JobID,
        service: Group,
        // One notification for a group, however many addresses it tries.
        part: Group,
        what: `Connections from ${groupLabel(job, Group)} to ${target} are denied`,
        why: `${Address} is ${describePlace(Place)}, and the outbound rules of namespace "${Namespace}" have dropped ${Count} ${Count === 1 ? 'attempt' : 'attempts'}`,
        next: 'if the connection is intended, an operator can allow it',
        command: Command,
        sinceMs: Date.parse(First),
      } satisfies Issue;
    });
}
