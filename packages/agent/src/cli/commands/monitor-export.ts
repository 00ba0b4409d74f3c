// SPDX-License-Identifier: MPL-2.0

import { routes } from '@serai/api';
import { UsageError } from '#base';
import { defineCommand } from '../command.ts';
import { exactArgs } from '../common-flags.ts';
import { connect } from '../connection/api.ts';
import { findNode } from '../connection/find.ts';
import { checkStreamEnd } from '../connection/stream-end.ts';
import { attempting, CommandFailure, isCanceled } from '../failure.ts';

/** The `serai monitor export` command. */
export const command = defineCommand({
  usage: 'monitor export [options]',
  help: `
Prints the past logs of an agent, from its log file (-on-disk) or from the systemd journal (-service-name). By default,
this is the agent that the CLI connects to. Requires agent:read.`,
  flags: {
    'on-disk': { kind: 'bool', help: "Export the agent's current log_file, without rotated files." },
    'service-name': {
      kind: 'text',
      hint: 'unit',
      help: 'Export the journal of this systemd service. Its name must include "serai" or "nomad".',
    },
    'logs-since': {
      kind: 'text',
      hint: 'duration',
      default: '72h',
      help: 'How far back to read the journal.',
    },
    follow: { kind: 'bool', help: 'Keep streaming the journal until interrupted.' },
    'node-id': { kind: 'text', hint: 'node', help: 'Export the logs of this client node.' },
    'server-id': {
      kind: 'text',
      hint: 'server',
      help: 'Export the logs of the server with this name, or of "leader".',
    },
  },
  usesApi: true,
  endsWithReader: true,
  run: async (context, flags, args) => {
    exactArgs(args, 0, '');
    if (flags.bool('on-disk') && flags.has('logs-since'))
      throw new UsageError('-logs-since applies to the journal: -on-disk exports the whole log file');
    const api = connect(context, flags);
    const node = flags.text('node-id');
    const query = {
      on_disk: flags.bool('on-disk'),
      service_name: flags.text('service-name'),
      logs_since: flags.text('logs-since'),
      follow: flags.bool('follow'),
      node_id: node === '' ? '' : (await findNode(api, node)).ID,
      server_id: flags.text('server-id'),
      plain: true,
    };
    const open = () => api.client.open(routes.agent.monitorExport, { query, signal: context.signal });
    const response = await attempting('Error exporting logs', open());
    try {
      for await (const piece of response.chunks()) await context.ui.write(piece);
    } catch (error) {
      if (isCanceled(error)) return 0;
      await checkStreamEnd(context, open);
      throw new CommandFailure('The export is incomplete', error);
    }
    await checkStreamEnd(context, open);
    return 0;
  },
});
