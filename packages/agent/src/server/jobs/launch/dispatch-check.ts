// SPDX-License-Identifier: MPL-2.0
// Validates dispatch requests against a parameterized job, with Nomad's error messages.

import type { Job } from '@serai/api';
import { rejected500 } from '#base';
import { isParameterized } from '#model';
import type { DispatchRequest } from './child-job.ts';

/** Maximum decoded size of a dispatch payload, in bytes. */
export const maxPayloadBytes = 16_384;
/** Maximum length of a dispatched job's ID prefix, in characters. */
export const maxIdPrefixLength = 128;
/** Maximum length of a job dispatch request's idempotency token, in characters. */
export const maxIdempotencyTokenLength = 256;

/** Returns the job if it exists, is parameterized and is not stopped. Throws otherwise. */
export function requireDispatchable(job: Job | undefined, jobId: string): Job {
  if (!job) throw rejected500('parameterized job not found', 'not-found');
  if (!isParameterized(job)) {
    throw rejected500(`Specified job ${JSON.stringify(jobId)} is not a parameterized job`);
  }
  if (job.Stop) throw rejected500(`Specified job ${JSON.stringify(jobId)} is stopped`);
  return job;
}

/** Throws if a dispatch request's payload, metadata, ID prefix or idempotency token is invalid for the job. */
export function checkDispatch(job: Job, dispatch: DispatchRequest): void {
  checkPayload(job, dispatch.payload ?? '');
  checkMeta(job, Object.keys(dispatch.meta ?? {}));
  if (dispatch.idPrefix.length > maxIdPrefixLength) {
    throw rejected500(`ID prefix is longer than ${maxIdPrefixLength} characters`);
  }
  if (dispatch.idPrefix.includes(' ')) throw rejected500('ID prefix contains a space');
  if (dispatch.idPrefix.includes('\0')) throw rejected500('ID prefix contains a null character');
  if (dispatch.idempotencyToken.length > maxIdempotencyTokenLength) {
    throw rejected500(`idempotency token is longer than ${maxIdempotencyTokenLength} characters`);
  }
}

function checkPayload(job: Job, payload: string): void {
  const wanted = job.ParameterizedJob?.Payload ?? 'optional';
  if (wanted === 'required' && payload === '') {
    throw rejected500('Payload is not provided but required by parameterized job');
  }
  if (wanted === 'forbidden' && payload !== '') {
    throw rejected500('Payload provided but forbidden by parameterized job');
  }
  const bytes = Buffer.from(payload, 'base64').length;
  if (bytes > maxPayloadBytes) {
    throw rejected500(`Payload exceeds maximum size; ${bytes} > ${maxPayloadBytes}`);
  }
}

function checkMeta(job: Job, given: readonly string[]): void {
  const required = job.ParameterizedJob?.MetaRequired ?? [];
  const allowed = new Set([...required, ...(job.ParameterizedJob?.MetaOptional ?? [])]);
  const unpermitted = given.filter((key) => !allowed.has(key)).sort();
  if (unpermitted.length > 0) {
    throw rejected500(`Dispatch request included unpermitted metadata keys: [${unpermitted.join(' ')}]`);
  }
  const missing = required.filter((key) => !given.includes(key)).sort();
  if (missing.length > 0) {
    throw rejected500(`Dispatch did not provide required meta keys: [${missing.join(' ')}]`);
  }
}
