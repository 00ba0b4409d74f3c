// SPDX-License-Identifier: MPL-2.0

import { parseDuration, routes } from '@serai/api';
import { UsageError } from '#base';
import { defineCommand } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { connect } from '../../connection/api.ts';
import { dataFlags, printData, schemaOf } from '../../output/data.ts';
import { formatTime } from '../../output/format.ts';
import { formatList } from '../../output/ui.ts';

/** The `serai operator changes` command. */
export const command = defineCommand({
  usage: 'operator changes [options]',
  help: `
Lists recent changes in the cluster, newest first: releases of Compose projects, job versions with their differences,
scaling, drains and other node events, variables, policies and tokens. The author is shown while the servers still
remember the request. "audit search" has the complete record.`,
  flags: {
    ...dataFlags,
    since: { kind: 'text', hint: 'duration', default: '24h', help: 'How far back to look.' },
    job: { kind: 'text', hint: 'id', help: 'Only changes of this job.' },
  },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 0, '');
    const back = parseDuration(flags.text('since'));
    if (back === undefined || back <= 0) throw new UsageError('-since takes a duration such as 2h');
    const query = { since: context.clock.nowNs() - back, job: flags.text('job') };
    const { value, meta } = await connect(context, flags).client.request(routes.overview.changes, { query });
    const changes = value ?? [];
    if (meta.NextToken)
      context.ui.warn(
        `Only the newest ${changes.length} changes are listed. Use -job, or "serai audit search".`,
      );
    if (await printData(context, flags, { value: changes, schema: schemaOf(routes.overview.changes) }))
      return 0;
    const rows = changes.map(({ Time, Kind, Namespace, Object: name, What, Who, Why }) => [
      formatTime(Date.parse(Time)),
      Kind,
      Namespace === '' || Namespace === 'default' ? name : `${Namespace}/${name}`,
      Why === '' ? What : `${What} (${Why})`,
      Who,
    ]);
    context.ui.output(
      rows.length === 0
        ? 'No changes found'
        : formatList([['Time', 'Kind', 'Name', 'Change', 'Who'], ...rows]),
    );
    return 0;
  },
});
