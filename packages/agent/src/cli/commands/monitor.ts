// SPDX-License-Identifier: MPL-2.0

import { routes } from '@serai/api';
import { defineCommand } from '../command.ts';
import { exactArgs } from '../common-flags.ts';
import { connect } from '../connection/api.ts';
import { findNode } from '../connection/find.ts';
import { checkStreamEnd } from '../connection/stream-end.ts';
import { isCanceled } from '../failure.ts';

/** The `serai monitor` command. */
export const command = defineCommand({
  usage: 'monitor [options]',
  help: 'Streams the logs of an agent until interrupted. By default, this is the agent that the CLI connects to.',
  flags: {
    json: { kind: 'bool', help: 'Print log entries as JSON.' },
    'log-level': { kind: 'text', hint: 'level', default: 'INFO', help: 'Minimum log level to show.' },
    'log-include-location': { kind: 'bool', help: 'Include the source location of each entry.' },
    'node-id': { kind: 'text', hint: 'node', help: 'Stream the logs of this client node.' },
    'server-id': {
      kind: 'text',
      hint: 'server',
      help: 'Stream the logs of the server with this name, or of "leader".',
    },
  },
  usesApi: true,
  endsWithReader: true,
  run: async (context, flags, args) => {
    exactArgs(args, 0, '');
    const api = connect(context, flags);
    const node = flags.text('node-id');
    const input = {
      query: {
        log_level: flags.text('log-level'),
        log_json: flags.bool('json'),
        log_include_location: flags.bool('log-include-location'),
        node_id: node === '' ? '' : (await findNode(api, node)).ID,
        server_id: flags.text('server-id'),
        plain: true,
      },
      signal: context.signal,
    };
    const response = await api.client.open(routes.agent.monitor, input);
    try {
      for await (const piece of response.chunks()) await context.ui.write(piece);
    } catch (error) {
      if (!isCanceled(error)) throw error;
    }
    await checkStreamEnd(context, () => api.client.open(routes.agent.monitor, input));
    return 0;
  },
});
