// SPDX-License-Identifier: MPL-2.0
// A machine that is short of something for a while: processes, files, memory, room on a disk. What fails for that is no
// verdict on what was tried.

import type { Clock } from './clock.ts';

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

/** Whether the system refused for lack of something; also as the cause of another error. */
export function isShortage(error: unknown): boolean {
  let at = error;
  for (let depth = 0; depth < maxCauses && at instanceof Error; depth++, at = at.cause)
    if ('code' in at && shortages.has(at.code)) return true;
  return false;
}

/** Does it again while the machine is short of something; after the last attempt its error is the caller's. */
export async function throughShortage<T>(
  { clock, attempts, pauseMs, signal }: ShortageOptions,
  work: () => T | Promise<T>,
): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await work();
    } catch (error) {
      if (attempt >= attempts || !isShortage(error)) throw error;
      await clock.sleep(pauseMs, signal);
    }
  }
}

export interface ShortageOptions {
  readonly clock: Clock;
  readonly attempts: number;
  readonly pauseMs: number;
  readonly signal?: AbortSignal;
}
