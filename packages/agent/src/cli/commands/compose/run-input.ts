// SPDX-License-Identifier: MPL-2.0
// Lets `compose run` do without a session, but only if that loses no input.

import { AppError, poll } from '#base';
import type { CommandContext } from '../../command.ts';
import { NoSessionError } from '../../exec/attach.ts';
import type { LocalTerminal } from '../../terminal.ts';

/** Milliseconds for which a pipe must stay silent to count as unused. SSH and CI runners leave theirs open. */
const silentPipeMs = 2_000;

/**
 * Runs a one-off command attached to this terminal, or unattached if that is impossible. Throws if piped input would be
 * lost.
 */
export async function runWithInput(
  context: Pick<CommandContext, 'ui' | 'clock' | 'signal' | 'stdinIsPiped'>,
  { input, isTty }: Pick<LocalTerminal, 'input' | 'isTty'>,
  run: (attaches: boolean) => Promise<number>,
): Promise<number> {
  const { stdinIsPiped, ui } = context;
  let reason: string;
  try {
    return await run(true);
  } catch (error) {
    if (!(error instanceof NoSessionError)) throw error;
    reason = error.message;
  }

  const checkNoInput = (result: string): void => {
    if (stdinIsPiped && input.readableDidRead)
      throw new AppError(
        'unavailable',
        `${result}: ${reason}\nIf it needs no input, pass -interactive=false.`,
      );
  };
  if (stdinIsPiped) {
    input.on('error', () => {}).resume();
    await poll(
      context,
      { everyMs: 20, forMs: silentPipeMs },
      async () => input.readableDidRead || input.readableEnded,
    );
  }
  checkNoInput('the command was not run, because it cannot get its input');
  if (isTty || (stdinIsPiped && !input.readableEnded)) ui.warn(`The command gets no input: ${reason}`);

  const code = await run(false);
  checkNoInput(`the command exited with code ${code}, but did not get its input`);
  return code;
}
