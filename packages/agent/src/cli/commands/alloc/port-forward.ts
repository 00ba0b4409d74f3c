// SPDX-License-Identifier: MPL-2.0

import { routes } from '@serai/api';
import { UsageError } from '#base';
import { defineCommand } from '../../command.ts';
import { connect } from '../../connection/api.ts';
import { sessionTarget } from './exec.ts';
import { jobFlag, targetAlloc } from './target.ts';

/** The `serai alloc port-forward` command. */
export const command = defineCommand({
  usage: 'alloc port-forward [options] <allocation> [<local port>:]<port>',
  help: `
Listens on 127.0.0.1 and forwards each TCP connection through the API to a port of an allocation, until it is
interrupted. The port is a number, or a label of the group's network block. Without a local port, it uses the same
number, or a free port for a label; 0 also picks a free one.

Each connection needs the permissions of "alloc exec", and is audited like it.`,
  flags: jobFlag,
  usesApi: true,
  flagsAnywhere: true,
  run: async (context, flags, args) => {
    const [input, ports = '', ...rest] = args;
    const [, given, port] = /^(?:(\d{1,5}):)?([^:]+)$/.exec(ports) ?? [];
    if (input === undefined || port === undefined || rest.length > 0)
      throw new UsageError(
        'this command takes two arguments: the allocation and a port, such as 5432 or 15432:5432',
      );
    const local = Number(given ?? (/^\d+$/.test(port) ? port : 0));
    if (local > 65_535) throw new UsageError('a port is at most 65535');
    const api = connect(context, flags);
    const alloc = await targetAlloc(api, flags, input);
    const task = alloc.Job?.TaskGroups?.find(({ Name }) => Name === alloc.TaskGroup)?.Tasks?.[0]?.Name ?? '';
    const path = routes.client.allocPortForward.path.replace(':id', alloc.ID);
    const request = { api, path, query: { task, port }, namespace: alloc.Namespace };
    const { forwardPort } = await import('../../exec/port-forward.ts');
    return await forwardPort(context, {
      target: () => sessionTarget(context, flags, request),
      local,
      what: `port ${port} of allocation ${alloc.ID.slice(0, 8)}`,
    });
  },
});
