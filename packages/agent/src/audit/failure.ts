// SPDX-License-Identifier: MPL-2.0
// Converts an error into an audit outcome.

import { AppError, type AppErrorOptions, type ErrorCode } from '#base';
import type { AuditedOutcome, AuditedSubject } from './call.ts';

/** The messages with which this agent or a server rejects a token. */
const badToken = /ACL token (not found|expired|is invalid)$/;
const codeOf: Readonly<Record<number, ErrorCode>> = {
  401: 'unauthenticated',
  403: 'denied',
  404: 'not-found',
  409: 'conflict',
  429: 'limit',
};

/** Builds the audit outcome of a failed call. `status` and `text` are what the caller receives. */
export function failedOutcome(
  error: unknown,
  { status, text }: { status: number; text: string },
): AuditedOutcome {
  const known = error instanceof AppError ? error : undefined;
  const requestId = known?.context['requestId'];
  const own = codeOf[status] ?? (status < 500 ? 'invalid' : (known?.code ?? 'internal'));
  const rule = known?.context['deniedBy'];
  // Nomad's status for a job that a policy refuses is 500.
  const failure = known?.reasonCode === 'rule-refused' ? 'denied' : own;
  return {
    status,
    failure: badToken.test(text) ? 'unauthenticated' : failure,
    ...(typeof rule === 'string' ? { deniedBy: rule } : {}),
    ...(typeof requestId === 'string' ? { explanation: requestId } : {}),
  };
}

/** A job that a rule of the cluster has refused. */
export interface RefusedJob extends AuditedSubject {
  readonly deniedBy: string;
}

/** Returns the options of an error with which a rule of the cluster refuses a call, so that it is audited as a denial. */
export const refusedBy = (deniedBy: string, job?: AuditedSubject): AppErrorOptions => ({
  reason: 'rule-refused',
  context: { deniedBy, ...(job && { refusedJobs: [{ ...job, deniedBy }] }) },
});

/** Returns the jobs that an error reports as refused. An error that stands for several others passes them on. */
export const refusedJobsOf = (error: unknown): readonly RefusedJob[] =>
  (AppError.from(error).context['refusedJobs'] as readonly RefusedJob[] | undefined) ?? [];
