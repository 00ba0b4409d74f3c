// SPDX-License-Identifier: MPL-2.0

import { routes } from '@serai/api';
import { UsageError } from '#base';
import { defineCommand } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { connect } from '../../connection/api.ts';
import { confirmNamedLoss } from '../../guard.ts';
import { detachFlag, followBackup } from './operations.ts';

/** The `serai backup seed` command. */
export const command = defineCommand({
  usage: 'backup seed [options] -from=<project> <project>',
  help: `
Replaces the data of a Compose project or job with the newest backups of another, as from production to staging. Each
volume gets the backup of the volume that the same service of the other project has at the same path. Volumes that both
share, or whose counterpart has the backup mode "off", stay as they are.

A database must run, loads the dump as in "serai volume restore", and keeps its own passwords if it has a recipe. Each
other volume must be named with -as-is. What is replaced is kept for 7 days, and the output has the command that puts it
back.

It needs the permissions of "serai backup cp" for the source, and those of "serai volume restore" for the target.`,
  flags: {
    from: { kind: 'text', hint: 'project', help: 'The project or job whose backups are copied.' },
    'from-namespace': { kind: 'text', hint: 'name', help: "Its namespace. Default: the target's." },
    'as-is': {
      kind: 'list',
      hint: 'volume',
      help: 'A volume of the source to copy without a recipe, and so with any passwords in it.',
    },
    ...detachFlag,
    yes: { kind: 'bool', help: 'Do not ask before replacing the data.' },
  },
  usesApi: true,
  flagsAnywhere: true,
  run: async (context, flags, args) => {
    exactArgs(args, 1, 'the project that gets the data');
    const body = {
      JobID: args[0] ?? '',
      FromJobID: flags.text('from'),
      FromNamespace: flags.text('from-namespace'),
      AsIs: [...flags.list('as-is')],
    };
    if (body.FromJobID === '') throw new UsageError('-from must name the project whose backups are copied');

    const api = connect(context, flags);
    const loss = `The volumes of ${body.JobID} in namespace ${api.namespace || 'default'} get the data of ${body.FromJobID}, and their tasks restart. Their present data is kept for 7 days.`;
    await confirmNamedLoss(context, [loss], flags.bool('yes'));

    const codes: number[] = [];
    for (const operation of (await api.client.value(routes.backup.seed, { body })) ?? [])
      codes.push(await followBackup(context, api, { operation, detach: flags.bool('detach') }));
    return codes.includes(1) ? 1 : Math.max(0, ...codes);
  },
});
