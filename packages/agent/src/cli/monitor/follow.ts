// SPDX-License-Identifier: MPL-2.0
// Implements -detach for commands that create an evaluation.

import { ApiError } from '@serai/api';
import { isPartlyInEffect } from '#model';
import { type CommandContext, incompleteExitCode } from '../command.ts';
import type { Api } from '../connection/api.ts';
import type { Flags } from '../flags.ts';

interface FollowOptions {
  readonly flags: Flags<'detach' | 'verbose'>;
  /** '' when nothing had to be evaluated */
  readonly evalId: string;
  /** Message to print with -detach, or if there is no evaluation. By default, only the ID is printed. */
  readonly done?: string;
  /** Warnings already printed, which are not repeated as advice. */
  readonly printedWarnings?: string;
}

const unmonitored =
  'The change was accepted, but this token cannot follow it. That needs read-job; -detach skips it.';

/** Monitors an evaluation, or just prints its ID with `-detach`. Resolves with the exit code. */
export async function followUnlessDetached(
  api: Api,
  context: CommandContext,
  options: FollowOptions,
): Promise<number> {
  const { flags, evalId, done, printedWarnings } = options;
  const whenDone = isPartlyInEffect(printedWarnings ?? '') ? incompleteExitCode : 0;
  if (evalId !== '' && !flags.bool('detach')) {
    const { EvaluationMonitor } = await import('./evaluation-monitor.ts');
    const monitor = new EvaluationMonitor(api, context, { verbose: flags.bool('verbose'), printedWarnings });
    const code = await monitor.follow(evalId).catch((error: unknown) => {
      if (error instanceof ApiError && error.status === 403) context.ui.warn(unmonitored);
      throw error;
    });
    return code || whenDone;
  }
  if (done !== undefined) context.ui.output(done);
  if (evalId !== '') context.ui.output(done === undefined ? evalId : `Evaluation ID: ${evalId}`);
  return whenDone;
}
