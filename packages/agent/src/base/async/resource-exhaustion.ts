// SPDX-License-Identifier: MPL-2.0
// Detects and retries temporary resource exhaustion (processes, file descriptors, memory, disk space). Such failures do
// not mean that the operation itself is invalid.

import type { Clock } from '../time/clock.ts';

const shortages: ReadonlySet<unknown> = new Set([
  'EAGAIN',
  'ENOMEM',
  'EMFILE',
  'ENFILE',
  'ENOBUFS',
  'ENOSPC',
  'EDQUOT',
]);
/** Maximum number of nested error causes inspected to detect resource exhaustion. Deeper causes are ignored. */
const maxCauses = 10;

/** Whether an error, or one of its causes, reports that the system ran out of a resource. */
export function isResourceExhaustion(error: unknown): boolean {
  let at = error;
  for (let depth = 0; depth < maxCauses && at instanceof Error; depth++, at = at.cause)
    if ('code' in at && shortages.has(at.code)) return true;
  return false;
}

/** Runs `work` and retries it while it fails from resource exhaustion. Rethrows the error of the last attempt. */
export async function retryOnResourceExhaustion<T>(
  { clock, attempts, pauseMs, signal }: ExhaustionRetryOptions,
  work: () => T | Promise<T>,
): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await work();
    } catch (error) {
      if (attempt >= attempts || !isResourceExhaustion(error)) throw error;
      await clock.sleep(pauseMs, signal);
    }
  }
}

/** Options for retrying an operation that failed for lack of system resources. */
export interface ExhaustionRetryOptions {
  readonly clock: Clock;
  readonly attempts: number;
  readonly pauseMs: number;
  readonly signal?: AbortSignal;
}
