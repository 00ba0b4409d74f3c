// SPDX-License-Identifier: MPL-2.0

import type { SetupStep } from '#vault';
import type { CommandContext } from './command.ts';
import { paint } from './output/ui.ts';

/** Prints the steps of a setup command, and applies them if `changes` is set. Returns the number of problems that remain. */
export async function performSetup(
  { ui }: CommandContext,
  steps: AsyncIterable<SetupStep>,
  changes: boolean,
): Promise<number> {
  let remaining = 0;
  for await (const { what, lacks, write, done = 'written', note, warning } of steps) {
    const writes = lacks !== '' && changes && write !== undefined;
    if (writes) await write();
    else if (lacks !== '') remaining += 1;
    const state =
      lacks === '' ? paint(ui, 'green', 'up to date') : writes ? done : paint(ui, 'yellow', lacks);
    ui.output(`${what}: ${state}`);
    if (writes && note !== undefined) ui.warn(note);
    if (warning !== undefined) ui.warn(warning);
  }
  return remaining;
}
