// SPDX-License-Identifier: MPL-2.0

import { type ProjectStub, routes } from '@serai/api';
import { UsageError } from '#base';
import { defineCommand } from '../../command.ts';
import { connect } from '../../connection/api.ts';
import { formatList } from '../../output/ui.ts';
import { composeGlobalFlags } from './project.ts';

/** The `serai compose ls` command. */
export const command = defineCommand({
  usage: 'compose ls [options]',
  help: 'Lists the Compose projects of a namespace, with the number of their running containers.',
  flags: {
    ...composeGlobalFlags,
    all: { kind: 'bool', alias: 'a', help: 'Include stopped projects.' },
    quiet: { kind: 'bool', alias: 'q', help: 'Print only the names.' },
    format: { kind: 'text', hint: 'table|json', default: 'table', help: 'Format of the output.' },
  },
  usesApi: true,
  run: async (context, flags, args) => {
    if (args.length > 0) throw new UsageError('this command takes no arguments');
    if (!['table', 'json'].includes(flags.text('format')))
      throw new UsageError('-format takes table or json');
    const api = connect(context, flags);
    const all = (await api.client.value(routes.project.list, {})) ?? [];
    const rows = all.filter(({ Status }) => flags.bool('all') || Status !== 'stopped').map(rowOf);
    if (flags.bool('quiet')) for (const { Name } of rows) context.ui.output(Name);
    else if (flags.text('format') === 'json') context.ui.output(JSON.stringify(rows));
    else
      context.ui.output(formatList([['Name', 'Status', 'Health', 'Namespace'], ...rows.map(Object.values)]));
    return 0;
  },
});

function rowOf({ ID, Status, Services, Namespace }: ProjectStub) {
  const running = (Services ?? []).reduce((sum, { Running }) => sum + Running, 0);
  return { Name: ID, Status: running > 0 ? `running(${running})` : 'exited', Health: Status, Namespace };
}
