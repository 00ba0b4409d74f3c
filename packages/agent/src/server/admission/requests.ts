// SPDX-License-Identifier: MPL-2.0
// Checks on job registration requests that don't depend on the job.

import type { Job } from '@serai/api';
import { AppError } from '#base';
import { withRelease } from '#model';
import type { StateReader } from '#state';

/** Throws `denied` if the scheduler configuration has `RejectJobRegistration` set. */
export function checkRegistrationAllowed(state: StateReader): void {
  if (!state.schedulerConfig().RejectJobRegistration) return;
  const text = 'Job registration, dispatch, and scale are disabled by the scheduler configuration';
  throw new AppError('denied', text);
}

/** Throws unless an evaluation priority is 1 to 100, or 0 for the job's priority. */
export function checkEvalPriority(priority: number): void {
  if (priority === 0 || (priority >= 1 && priority <= 100)) return;
  throw new AppError('invalid', `eval priority must be between 1 and 100 inclusively; got ${priority}`);
}

/**
 * Replaces the server-controlled fields of a submitted job with the stored job's values or their defaults. The `pulled`
 * groups lose their pinned images.
 */
export function withServerFields(
  { Origin: _origin, OneOff: _oneOff, OneOffMode: _mode, ...job }: Job,
  existing: Job | undefined,
  pulled: readonly string[] = [],
): Job {
  return {
    ...withRelease(job, existing, pulled),
    ParentID: existing?.ParentID ?? '',
    ...(existing?.OneOff && { OneOff: true }),
    Dispatched: existing?.Dispatched ?? false,
    DispatchIdempotencyToken: existing?.DispatchIdempotencyToken ?? '',
    Status: '',
    StatusDescription: '',
    Stable: false,
    VersionTag: null,
  };
}
