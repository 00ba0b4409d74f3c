// SPDX-License-Identifier: MPL-2.0

import { readBuildInfo } from '#base';
import { defineCommand } from '../../command.ts';
import { versionText } from '../../version.ts';
import { composeGlobalFlags } from './project.ts';

/** The `serai compose version` command. */
export const command = defineCommand({
  usage: 'compose version [options]',
  help: 'Prints the version of Serai.',
  flags: { ...composeGlobalFlags, short: { kind: 'bool', help: 'Print only the number.' } },
  usesApi: false,
  run: async ({ ui }, flags) => {
    ui.output(flags.bool('short') ? readBuildInfo().version : versionText());
    return 0;
  },
});
