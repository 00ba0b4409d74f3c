// SPDX-License-Identifier: MPL-2.0

import type { Command } from '../../command.ts';
import { givenKey, otherSpelling, runChange } from './key-change.ts';

export const command: Command = {
  usage: 'operator gossip keyring install [options] <key>',
  help: `
Installs a gossip key on all servers. They keep encrypting with the primary key until "operator gossip keyring use"
changes it.`,
  flags: otherSpelling,
  usesApi: true,
  flagsAnywhere: true,
  run: (context, flags, args) =>
    runChange(context, flags, { operation: 'install', key: givenKey(flags, args) }),
};
