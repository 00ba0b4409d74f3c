// SPDX-License-Identifier: MPL-2.0
// Handles Ctrl-C during monitoring: the operation continues, and the user learns how to resume monitoring it.

import type { CommandContext } from '../command.ts';
import { isCanceled } from '../failure.ts';

/** Exit code of an interrupted monitor, since the outcome is unknown. */
const interruptedExit = 1;

/**
 * Awaits the exit code of a CLI monitor that follows an operation, such as a deployment. If the user interrupts it,
 * prints `hint` and returns 1.
 */
export async function hintIfInterrupted(
  { ui, signal }: CommandContext,
  hint: string,
  following: Promise<number>,
): Promise<number> {
  try {
    return await following;
  } catch (error) {
    if (!isCanceled(error) || !signal.aborted) throw error;
    ui.error(`Stopped monitoring; ${hint}`);
    return interruptedExit;
  }
}
