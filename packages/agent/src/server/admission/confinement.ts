// SPDX-License-Identifier: MPL-2.0
// Decides whether a job version is confined, once, when its text is submitted. Whatever runs a stored version again, such
// as a rollback or a dispatch, leaves that as it is.

import type { Job } from '@serai/api';
import { confinedUid, confinesTenants, findTaskGroup, jobSpecChanged, tasksOf, withCounts } from '#model';
import type { StateReader } from '#state';
import { withServerFields } from './requests.ts';
import type { Submitter } from './rule.ts';

/**
 * Confines a job, which has its defaults, if a submitter without `alloc-node-exec` has changed its text. A confined job
 * that is read and submitted again, as by `job start`, stays so with any token.
 */
export function withConfinement(
  state: StateReader,
  submitted: Job,
  { controlsNodes }: Pick<Submitter, 'controlsNodes'>,
): Job {
  const { ConfinedAs, ConfinedUsers: _, ...job } = submitted;
  const namespace = state.namespace(job.Namespace);
  if (!namespace || !confinesTenants(state.schedulerConfig(), job.Namespace)) return job;
  if (!ConfinedAs && (controlsNodes?.(job.Namespace) !== false || repeatsUnconfined(state, job))) return job;
  const named = tasksOf(job).flatMap(({ Driver, User }) => (Driver === 'raw_exec' ? User : []));
  const users = [...new Set(named)].filter((user) => namespace.Capabilities?.AllowedUsers?.includes(user));
  return { ...job, ConfinedAs: confinedUid(namespace), ...(users.length > 0 && { ConfinedUsers: users }) };
}

function repeatsUnconfined(state: StateReader, job: Job): boolean {
  const stored = state.job(job.Namespace, job.ID);
  if (!stored || stored.ConfinedAs) return false;
  // Scaling confines nothing, and the counts may still be replaced by the stored ones.
  const scaled = withCounts(job, ({ Name }) => findTaskGroup(stored, Name)?.Count);
  return !jobSpecChanged(stored, withServerFields({ ...scaled, Stop: stored.Stop }, stored));
}
