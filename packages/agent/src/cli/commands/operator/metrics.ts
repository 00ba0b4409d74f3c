// SPDX-License-Identifier: MPL-2.0

import { routes } from '@serai/api';
import { UsageError } from '#base';
import { defineCommand } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { connect } from '../../connection/api.ts';
import { printData, templateFlag } from '../../output/data.ts';

/** The `serai operator metrics` command. */
export const command = defineCommand({
  usage: 'operator metrics [options]',
  help: 'Prints the metrics of the agent as JSON or in Prometheus format.',
  flags: {
    ...templateFlag,
    json: { kind: 'bool', help: 'Print JSON. This is the default.' },
    pretty: { kind: 'bool', help: 'Print indented JSON.' },
    format: { kind: 'text', hint: 'json|prometheus', help: 'Output format.' },
  },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 0, '');
    const format = flags.text('format');
    if (!['', 'json', 'prometheus'].includes(format))
      throw new UsageError(`-format must be json or prometheus, not ${JSON.stringify(format)}`);
    if (format === 'prometheus' && (flags.bool('json') || flags.bool('pretty')))
      throw new UsageError('-json and -pretty cannot be used with -format=prometheus');
    if (format === 'prometheus' && flags.has('t'))
      throw new UsageError('-t cannot be used with -format=prometheus');
    const response = await connect(context, flags).client.open(routes.agent.metrics, {
      query: format === 'prometheus' ? { format } : {},
      options: { pretty: flags.bool('pretty') },
    });
    const text = await response.text();
    if (flags.has('t') && (await printData(context, flags, { value: JSON.parse(text) }))) return 0;
    await context.ui.write(text.endsWith('\n') ? text : `${text}\n`);
    return 0;
  },
});
