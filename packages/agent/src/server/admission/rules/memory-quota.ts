// SPDX-License-Identifier: MPL-2.0
// A quota's `memory` counts only what tasks reserve. Unless the quota also limits `memory_max`, a task that may use more
// than it reserves would escape it.

import { isDeepStrictEqual } from 'node:util';
import type { Task } from '@serai/api';
import { isComposeJob, noMemoryLimit, quotaLimitOf, tasksOf, uncountedMemoryWarning } from '#model';
import type { AdmissionRule } from '../rule.ts';
import { storedJobOf } from '../stored-tasks.ts';
import { allowsOversubscription } from './specification.ts';

/**
 * Admission rule: under a quota that limits `memory` but not `memory_max`, a task may use only what it reserves. A task from
 * before the quota is exempt until its limits or its driver's settings change, so that the job's other tasks can be updated.
 */
export const memoryQuotaRule: AdmissionRule = {
  name: 'memory quota',
  skipForDerivedJobs: true,
  check: (job, { state, options }) => {
    const quota = state.quotaOf(job.Namespace)?.spec;
    const limit = quota && quotaLimitOf(quota, options.region)?.RegionLimit;
    if (!quota || !limit?.MemoryMB || limit.MemoryMaxMB) return {};
    const escaping = tasksOf(job).filter(mayExceedReservation);
    if (escaping.length === 0 || !allowsOversubscription(state, job.NodePool)) return {};

    const storedJob = storedJobOf(state, job);
    const stored = Map.groupBy(tasksOf(storedJob), ({ Name }) => Name);
    // A one-off run of a stored task has a command of its own.
    const isRun = storedJob?.ID === job.ParentID;
    const isExempt = (task: Task): boolean =>
      (stored.get(task.Name) ?? []).some(
        (before) => hasSameLimits(before, task) && (isRun || isDeepStrictEqual(before.Config, task.Config)),
      );
    const added = escaping.filter((task) => !isExempt(task));

    const fix = isComposeJob(job)
      ? 'Set "mem_limit" for each in the Compose file'
      : 'Remove memory_max from each, or have it set in the quota';
    const refusal = `quota "${quota.Name}" limits memory but not memory_max, so these may not use more memory than they reserve: ${namesOf(added)}. ${fix}`;
    return {
      errors: added.length > 0 ? [refusal] : [],
      warnings: [`${uncountedMemoryWarning} ${namesOf(escaping)}. ${fix}`],
    };
  },
};

const mayExceedReservation = ({ Resources }: Task): boolean =>
  Resources?.MemoryMaxMB === noMemoryLimit || (Resources?.MemoryMaxMB ?? 0) > (Resources?.MemoryMB ?? 0);

const hasSameLimits = ({ Resources: a }: Task, { Resources: b }: Task): boolean =>
  a?.MemoryMB === b?.MemoryMB && a?.MemoryMaxMB === b?.MemoryMaxMB;

const namesOf = (tasks: readonly Task[]): string => tasks.map(({ Name }) => `"${Name}"`).join(', ');
