// SPDX-License-Identifier: MPL-2.0

import { routes } from '@serai/api';
import { UsageError } from '#base';
import type { ApiFlag } from '../../api-flags.ts';
import { type CommandContext, defineCommand } from '../../command.ts';
import { type Api, connect } from '../../connection/api.ts';
import { apiSettings } from '../../connection/settings.ts';
import { transportTls } from '../../connection/tls-files.ts';
import type { SocketTarget } from '../../exec/socket.ts';
import type { FlagSpecs, Flags } from '../../flags.ts';
import { jobFlag, targetAlloc, targetTask, taskFlag } from './target.ts';

/** Flags of the commands that run a process in a task: `alloc exec` and `job action`. */
export const execSessionFlags = {
  i: { kind: 'bool', default: true, help: 'Forward standard input to the command.' },
  t: {
    kind: 'bool',
    help: 'Allocate a pseudo-terminal. Default: true if standard input and output are terminals.',
  },
  it: { kind: 'bool', help: 'Same as -i -t.' },
  e: {
    kind: 'text',
    hint: 'character',
    default: '~',
    help: 'Escape character. At the start of a line and followed by a dot, it ends the session. "none" disables it.',
  },
} satisfies FlagSpecs;

/** The `serai alloc exec` command. */
export const command = defineCommand({
  usage: 'alloc exec [options] <allocation> <command> [arguments]',
  help: `
Runs a command in a task, with the task's working directory, environment and user.

Input and output are connected to this terminal. Exits with the command's exit code, or with 1 if the command could
not be started.`,
  flags: { ...execSessionFlags, ...taskFlag, ...jobFlag },
  usesApi: true,
  endsWithReader: true,
  run: async (context, flags, args) => {
    const [input, ...words] = args;
    if (input === undefined || words.length === 0)
      throw new UsageError('this command takes at least two arguments: the allocation and the command');
    const api = connect(context, flags);
    const alloc = await targetAlloc(api, flags, input);
    const query = {
      task: targetTask(alloc, flags.text('task')),
      command: JSON.stringify(words),
    };
    const path = routes.client.allocExec.path.replace(':id', alloc.ID);
    return await openExecSession(context, flags, { api, path, query, namespace: alloc.Namespace });
  },
});

interface SessionRequest {
  readonly api: Api;
  readonly path: string;
  readonly query: Readonly<Record<string, string>>;
  readonly namespace: string;
}

/**
 * Runs a command in a task for `alloc exec` or `job action`, connected to the local terminal as the flags specify.
 * Returns the remote process's exit code.
 */
export async function openExecSession(
  context: CommandContext,
  flags: Flags<'i' | 't' | 'it' | 'e' | ApiFlag>,
  { withoutTty, ...request }: SessionRequest & { readonly withoutTty?: boolean },
): Promise<number> {
  const { runExec } = await import('../../exec/exec-session.ts');
  const { processTerminal } = await import('../../exec/local-terminal.ts');
  const terminal = context.terminal ?? processTerminal();
  const interactive = flags.bool('i');
  const wantsTty = flags.has('t') ? flags.bool('t') : flags.bool('it') || (interactive && terminal.isTty);
  const tty = wantsTty && !withoutTty;
  if (tty && !interactive) throw new UsageError('-i must be enabled if running with tty');
  const escapeKey = flags.text('e');
  if (escapeKey !== 'none' && Buffer.byteLength(escapeKey) !== 1)
    throw new UsageError('-e requires "none" or a single character');
  const target = await sessionTarget(context, flags, {
    ...request,
    query: { ...request.query, tty: String(tty) },
  });
  return await runExec({ ...context, terminal }, { target, tty, interactive, escapeKey });
}

/** Returns the address, credentials and path of a WebSocket session with an allocation. */
export async function sessionTarget(
  context: CommandContext,
  flags: Flags<ApiFlag>,
  { api, path, query, namespace }: SessionRequest,
): Promise<SocketTarget> {
  const settings = apiSettings(flags, context.env);
  const parameters = new URLSearchParams({
    ...query,
    namespace,
    ...(settings.region === '' ? {} : { region: settings.region }),
  });
  const address = await api.reachableAddress();
  const tls = address.startsWith('https://') ? await transportTls(settings.tls) : undefined;
  return { ...settings, address, tls, path: `${path}?${parameters}` };
}
