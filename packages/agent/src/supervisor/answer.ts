// SPDX-License-Identifier: MPL-2.0
// What a helper says when it has started a program, or could not.

import { AppError } from '#base';
import { type Started, startFailure } from './start-failure.ts';
import type { ProcessRecord } from './state-files.ts';

/** Name of helpers in the list of processes. */
export const helperArgv0 = 'serai-supervisor';
/**
 * Maximum size in bytes of a supervisor's reply. Further input is dropped, since a real supervisor never sends that
 * much.
 */
export const maxAnswerBytes = 512;

/** `ok <pid> <start> <supervisor> <its start>` or `error <step> <errno>` */
export function parseAnswer(answer: string, spec: Started): Omit<ProcessRecord, 'bootId'> {
  const ok = /^ok (\d+) (\d+) (\d+) (\d+)\n$/.exec(answer);
  if (ok) {
    const [pid = 0, startTicks = 0, supervisorPid = 0, supervisorStartTicks = 0] = ok.slice(1).map(Number);
    return { pid, startTicks, supervisorPid, supervisorStartTicks };
  }
  const failed = /^error (.+) (\d+)\n$/.exec(answer);
  if (failed) throw startFailure({ step: failed[1] ?? '', errno: Number(failed[2]) }, spec);
  throw new AppError('internal', 'the supervisor gave an answer that makes no sense');
}

/** A program that hangs on its way to a start, e.g. on a dead network mount. */
export function notStarted({ command }: Started, timeoutMs: number): AppError {
  return new AppError(
    'timeout',
    `${JSON.stringify([command].flat()[0])} did not start within ${timeoutMs / 1000} s`,
  );
}
