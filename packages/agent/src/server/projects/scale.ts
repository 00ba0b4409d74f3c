// SPDX-License-Identifier: MPL-2.0
// A scaling: changes the counts of a project's services in one job version.

import { isDeepStrictEqual } from 'node:util';
import { make, Project_Scale, ScalingEvent } from '@serai/api';
import { AppError, must } from '#base';
import { findTaskGroup, scalingProblem, withCounts, withRelease } from '#model';
import { addScalingEvent, type StateReader } from '#state';
import { checkCount } from '../jobs/scaling.ts';
import type { ProjectName } from './context.ts';
import { checkJobAdmission, storeVersion } from './job-steps.ts';
import { type Change, checkNotPaused, projectJob, rolloutKind } from './rollout.ts';
import type { Rollout } from './rollout-data.ts';

interface ScaleArgs extends ProjectName {
  readonly Counts: readonly (readonly [service: string, count: number])[];
}

/** The operation behind `compose scale`. */
export const scaleKind = rolloutKind('project-scale', Project_Scale.access.capability, planScaling);

function planScaling(state: StateReader, run: Rollout<ScaleArgs>): Change {
  const { args } = run;
  // No file or commit declares the new counts.
  const { Origin: _, ...current } = projectJob(state, args);
  checkNotPaused(state, current);
  const changes = args.Counts.map(([service, count]) => {
    const problem = scalingProblem(current, service, count);
    if (problem) throw new AppError('invalid', problem);
    const group = must(findTaskGroup(current, service), 'group');
    checkCount(state, { job: current, group, count });
    return { group, count };
  });

  const counts = new Map(args.Counts);
  const scaled = withCounts(current, ({ Name }) => counts.get(Name));
  const job = withRelease(scaled, current);
  checkJobAdmission(state, run, job);
  return {
    job,
    notes: changes.flatMap(({ group, count }) => [
      `${group.Name}: scaling from ${group.Count} to ${count}`,
      ...(isDeepStrictEqual(group.Volumes, findTaskGroup(job, group.Name)?.Volumes)
        ? []
        : [
            `${group.Name}: restarts, so that its instances share its writable files, which corrupts a database. If it only reads them, add ":ro"`,
          ]),
    ]),
    store: (tx, stamp) => {
      for (const { group, count } of changes) {
        const event = make(ScalingEvent, {
          Time: stamp.nowNs,
          Count: count,
          PreviousCount: group.Count,
          Message: 'serai compose scale',
        });
        addScalingEvent(tx, { namespace: job.Namespace, jobId: job.ID, group: group.Name, event });
      }
      return storeVersion(tx, run, { job, stamp });
    },
  };
}
