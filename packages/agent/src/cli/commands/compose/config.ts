// SPDX-License-Identifier: MPL-2.0

import { writeFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import { UsageError } from '#base';
import { composeConfig } from '#compose';
import { defineCommand } from '../../command.ts';
import { composeGlobalFlags, composeProfileFlag, readWithProfiles } from './project.ts';

/** The `serai compose config` command. */
export const command = defineCommand({
  usage: 'compose config [options] [<service>...]',
  help: `
Checks that a project converts to a valid job, and prints its files as one, with the values of their variables. Keys
keep the form in which they are written. It does not contact the cluster: "compose up -dry-run" does.`,
  flags: {
    ...composeGlobalFlags,
    ...composeProfileFlag,
    quiet: { kind: 'bool', alias: 'q', help: 'Only validate.' },
    services: { kind: 'bool', help: 'Print only the names of the services.' },
    volumes: { kind: 'bool', help: 'Print only the names of the volumes.' },
    profiles: { kind: 'bool', help: 'Print only the names of the profiles.' },
    images: { kind: 'bool', help: 'Print only the names of the images.' },
    format: { kind: 'text', hint: 'yaml|json', default: 'yaml', help: 'Format of the output.' },
    output: { kind: 'text', alias: 'o', hint: 'path', help: 'Write to this file instead.' },
  },
  // A script passes the same global flags to every command.
  usesApi: true,
  flagsAnywhere: true,
  run: async (context, flags, args) => {
    const format = flags.text('format');
    if (format !== 'yaml' && format !== 'json') throw new UsageError('-format takes yaml or json');
    const config = composeConfig(await readWithProfiles(context, flags), args);
    for (const name of config.unset) context.ui.warn(`The variable ${name} has no value: it is empty`);
    const list = (['services', 'volumes', 'profiles', 'images'] as const).find((name) => flags.bool(name));
    const text = (list ? config.names[list] : [config[format]]).map((line) => `${line}\n`).join('');
    if (flags.bool('quiet')) return 0;
    if (flags.has('output'))
      await writeFile(resolve(context.cwd, flags.text('output')), text, { mode: 0o600 });
    else await context.ui.write(text);
    return 0;
  },
});
