// SPDX-License-Identifier: MPL-2.0
// Decides whether a job version is confined. Every path that stores one for a caller passes through here.

import type { Job } from '@serai/api';
import { confinedUid } from '#model';
import type { StateReader } from '#state';
import type { Submitter } from './rule.ts';

/**
 * Confines a job if its submitter lacks `alloc-node-exec`. A confined job stays so, and a management token that reverts,
 * restarts or dispatches it does not give its tasks more access.
 */
export function withConfinement(
  state: StateReader,
  submitted: Job,
  { controlsNodes }: Pick<Submitter, 'controlsNodes'>,
): Job {
  const { ConfinedAs, ...job } = submitted;
  const namespace = state.namespace(job.Namespace);
  if (!namespace || !state.schedulerConfig().ConfineTenants) return job;
  return !ConfinedAs && controlsNodes?.(job.Namespace) !== false
    ? job
    : { ...job, ConfinedAs: confinedUid(namespace) };
}
