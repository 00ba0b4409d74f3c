// SPDX-License-Identifier: MPL-2.0
// Decides when a release warns that two instances of a service share its volumes. Pure.

import { isDeepStrictEqual } from 'node:util';
import type { Job } from '@serai/api';
import { findTaskGroup, handoverModes, projectMounts } from '#model';
import { sharedVolumesRisk } from '../convert/deploy.ts';
import type { Finding } from '../convert/findings.ts';

/** Makes the warning a detail for each service that already starts first, with data at the same paths. */
export function withAcceptedSharing(
  findings: readonly Finding[],
  previous: Job | undefined,
  job: Job,
): Finding[] {
  if (!previous) return [...findings];
  const accepted = (job.TaskGroups ?? [])
    .filter(({ Name, Tasks }) => {
      const mountsIn = (of: Job): unknown =>
        projectMounts(of)
          .filter(({ Service }) => Tasks?.some((task) => task.Name === Service))
          .map(({ Service, Target }) => `${Service}:${Target}`);
      return (
        findTaskGroup(previous, Name)?.Update?.Handover === handoverModes.withVolumes &&
        isDeepStrictEqual(mountsIn(previous), mountsIn(job))
      );
    })
    .map(({ Name }) => `${Name}: ${sharedVolumesRisk}`);
  return findings.map((each) => (accepted.includes(each.text) ? { ...each, kind: 'detail' } : each));
}
