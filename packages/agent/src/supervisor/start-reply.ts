// SPDX-License-Identifier: MPL-2.0
// Parses a supervisor's reply to a start request.

import { AppError } from '#base';
import { type StartingProcess, startFailure } from './start-failure.ts';
import type { ProcessRecord } from './state-files.ts';

/** The process name that `ps` shows for the native supervisor processes that run and monitor tasks. */
export const helperArgv0 = 'serai-supervisor';
/**
 * Maximum size in bytes of a supervisor's reply. Further input is dropped, since a real supervisor never sends that
 * much.
 */
export const maxSupervisorReplyBytes = 512;

/**
 * Parses a task supervisor's reply to a start request: `ok <pid> <start> <supervisor pid> <supervisor start>`.
 * @throws AppError for `error <step> <errno>`
 */
export function parseStartReply(answer: string, spec: StartingProcess): Omit<ProcessRecord, 'bootId'> {
  const ok = /^ok (\d+) (\d+) (\d+) (\d+)\n$/.exec(answer);
  if (ok) {
    const [pid = 0, startTicks = 0, supervisorPid = 0, supervisorStartTicks = 0] = ok.slice(1).map(Number);
    return { pid, startTicks, supervisorPid, supervisorStartTicks };
  }
  const failed = /^error (.+) (\d+)\n$/.exec(answer);
  if (failed) throw startFailure({ step: failed[1] ?? '', errno: Number(failed[2]) }, spec);
  throw new AppError('internal', 'the supervisor sent an invalid reply');
}

/** Returns the error for a process that hangs while starting, such as on a dead network mount. */
export function startTimeoutError({ command }: StartingProcess, timeoutMs: number): AppError {
  return new AppError(
    'timeout',
    `${JSON.stringify([command].flat()[0])} did not start within ${timeoutMs / 1000} s`,
  );
}
