// SPDX-License-Identifier: MPL-2.0

import type { Command } from '../../command.ts';
import { givenKey, otherSpelling, runChange } from './key-change.ts';

export const command: Command = {
  usage: 'operator gossip keyring use [options] <key>',
  help: 'Makes a gossip key the primary key on all servers. It must already be installed on all of them.',
  flags: otherSpelling,
  usesApi: true,
  flagsAnywhere: true,
  run: (context, flags, args) => runChange(context, flags, { operation: 'use', key: givenKey(flags, args) }),
};
