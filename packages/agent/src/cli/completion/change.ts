// SPDX-License-Identifier: MPL-2.0
// Implements -autocomplete-install and -autocomplete-uninstall.

import { homedir } from 'node:os';
import { join } from 'node:path';
import type { CommandContext } from '../command.ts';
import { describeFailure } from '../failure.ts';
import { installCompletion, uninstallCompletion } from './install.ts';

/** Installs or uninstalls shell completion and prints the result. Resolves with the exit code. */
export async function changeCompletion(
  { ui, env, program }: CommandContext,
  installs: boolean,
): Promise<number> {
  const home = env['HOME'] || homedir();
  const where = { home, configHome: env['XDG_CONFIG_HOME'] || join(home, '.config') };
  try {
    const changes = installs
      ? await installCompletion({ ...where, program: program ?? 'serai' })
      : await uninstallCompletion(where);
    for (const { shell, path, changed } of changes) {
      const done = installs ? 'installed' : 'removed';
      ui.output(`${shell}: ${changed ? `completion ${done}` : 'completion is already installed'} (${path})`);
    }
    if (changes.length > 0) return 0;
    if (!installs) {
      ui.output('No completion was installed');
      return 0;
    }
    ui.error(`No bash, zsh or fish startup file found in ${home}`);
    ui.error('Create .bashrc or .zshrc first, or see "serai completion -help".');
    return 1;
  } catch (error) {
    ui.error(
      `The completion could not be ${installs ? 'installed' : 'removed'}: ${describeFailure(error).message}`,
    );
    return 1;
  }
}
