// SPDX-License-Identifier: MPL-2.0

import { ApiError, routes } from '@serai/api';
import {
  AppError,
  joinHostPort,
  localPlatform,
  makeDurableDirectory,
  retry,
  splitHostPort,
  UsageError,
} from '#base';
import { type JoinToken, keyPem, newKey, parseJoinToken, roleName } from '#pki';
import { hasReason } from '#rpc';
import { apiFlags } from '../../api-flags.ts';
import { type CommandContext, defineCommand } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { connect } from '../../connection/api.ts';
import { acceptInvitation } from '../../context/invitation.ts';
import { otherServerUrls, writeKnownServers } from '../../context/known-servers.ts';
import { backUpContext } from '../../context/replaced-context.ts';
import { contextDirectory, writeContext } from '../../context/saved-context.ts';
import { attempting } from '../../failure.ts';
import { parseFlags } from '../../flags.ts';
import { formatKeyValue } from '../../output/ui.ts';
import { command as uiCommand } from '../ui.ts';

const rpcPort = 4647;
const httpPort = 4646;
/** Maximum size in bytes of the invitation that `context join` reads from standard input. */
const maxInvitationBytes = 1_024;
/** Timeout in milliseconds for a restarting server to respond to `context join`. After it, the command fails. */
const serverRestartTimeoutMs = 60_000;
const retryMs = 1_000;
/** Error codes of a connection to a machine whose server is stopping or starting. */
const restartCodes = new Set(['ECONNREFUSED', 'ECONNRESET', 'EPIPE']);

/** The `serai context join` command. */
export const command = defineCommand({
  usage: 'context join [options] <invitation>@<host>[:<port>]',
  help: `
Connects the CLI on this machine to a cluster, with an invitation from "serai context invite". It works on a laptop
and on a machine that has joined. The host and port are a server's RPC address; the port defaults to 4647.

The invitation pins the cluster's CA and is never sent to any other server. This machine generates its own key, and
gets a certificate and an ACL token. They are saved in ~/.config/serai, or in SERAI_CONTEXT. Commands renew the
certificate for as long as the token is valid. Pass "-" to read the argument from standard input.`,
  flags: {
    region: { kind: 'text', default: 'global', hint: 'region', help: 'Region of the cluster.' },
    namespace: { kind: 'text', hint: 'namespace', help: 'Default namespace of later commands.' },
    ui: { kind: 'bool', help: 'Then open the web UI, signed in, as "serai ui -authenticate" does.' },
  },
  usesApi: false,
  flagsAnywhere: true,
  run: async (context, flags, args) => {
    exactArgs(args, 1, 'the invitation');
    const [input = ''] = args;
    const target = parseInvitation(
      input === '-' ? (await context.readInput('-', maxInvitationBytes)).trim() : input,
    );
    const { address, directory } = await join(context, target, flags.text('region'), flags.text('namespace'));
    // The new context is what is reported, whatever address and token the environment names.
    const own = { ...context, env: { ...withoutNomad(context.env), SERAI_CONTEXT: directory } };
    const uiFlags = parseFlags({ ...uiCommand.flags, ...apiFlags }, ['-authenticate']).flags;
    const anyServer = connect(own, uiFlags).client;
    const thisServer = connect({ ...own, env: { ...own.env, NOMAD_ADDR: address } }, uiFlags).client;
    await attempting(
      `The context is saved, but ${address} does not respond`,
      anyServer
        .value(routes.status.leader, {})
        .catch(() => waitForRestart(context, address, () => thisServer.value(routes.status.leader, {}))),
    );
    context.ui.output(
      formatKeyValue([
        ['Commands go to', address],
        ['Context', `${directory}/context.json`],
        ['Permissions', 'serai acl token self'],
        ['Web UI', 'serai ui -authenticate'],
      ]),
    );
    for (const name of ['NOMAD_ADDR', 'NOMAD_TOKEN'])
      if (context.env[name]) context.ui.warn(`==> ${name} is set and overrides the context: unset it.`);
    return flags.bool('ui') ? await uiCommand.run(own, uiFlags, []) : 0;
  },
});

/** Repeats a request while its server restarts, as the first server of a cluster does when the second joins. */
export async function waitForRestart(
  { clock, signal, ui }: Pick<CommandContext, 'clock' | 'signal' | 'ui'>,
  address: string,
  request: () => Promise<unknown>,
): Promise<void> {
  const onWait = (waits: number) =>
    waits === 0 &&
    ui.warn(`==> ${address} may be restarting: waiting up to ${serverRestartTimeoutMs / 1000} seconds`);
  const schedule = { everyMs: retryMs, forMs: serverRestartTimeoutMs, when: mayBeRestarting, onWait };
  await retry({ clock, signal }, schedule, request);
}

function mayBeRestarting(error: unknown): boolean {
  if (error instanceof ApiError) return error.status >= 500;
  return error instanceof AppError && restartCodes.has(String(error.context['code']));
}

const withoutNomad = (env: CommandContext['env']): CommandContext['env'] =>
  Object.fromEntries(Object.entries(env).filter(([name]) => !name.startsWith('NOMAD_')));

interface Invitation {
  readonly token: JoinToken;
  readonly host: string;
  readonly port: number;
}

/** Parses the command's argument. Its errors never contain the invitation. */
export function parseInvitation(text: string): Invitation {
  const at = text.lastIndexOf('@');
  const server = at < 0 ? undefined : splitHostPort(text.slice(at + 1));
  if (!server?.host)
    throw new UsageError("the invitation must be followed by the server's host: serai-1-cli-…@host[:port]");
  if (text.indexOf('@') < at)
    throw new UsageError(
      'the argument has more than one @<host>: "serai context invite" prints the invitation with its host, so keep only one',
    );
  const token = invitationToken(text.slice(0, at));
  if (token.role !== 'cli')
    throw new UsageError(
      `this token adds a ${token.role} to the cluster with "serai join". For a context, use "serai context invite"`,
    );
  return { token, host: server.host, port: server.port ?? rpcPort };
}

function invitationToken(text: string): JoinToken {
  try {
    return parseJoinToken(text);
  } catch (cause) {
    throw new AppError(
      'invalid',
      'this is not an invitation: it has the form serai-1-cli-<pin>-<id>-<secret>, from "serai context invite"; was it copied completely?',
      { cause },
    );
  }
}

/** Rewords the refusal of an invitation. A server can't tell an unknown one from a machine's join token. */
export function asInvitationError(error: unknown): unknown {
  if (!hasReason(error, 'join-token-invalid')) return error;
  return new AppError(
    'denied',
    'the invitation is not valid: it was already used, has expired or is unknown. Create a new one with "serai context invite"',
  );
}

async function join(
  { env, clock, ui }: CommandContext,
  { token: invitation, host, port }: Invitation,
  region: string,
  namespace: string,
): Promise<{ readonly address: string; readonly directory: string }> {
  const directory = contextDirectory(env);
  if (directory === undefined)
    throw new UsageError(
      `neither ${localPlatform.homeVariable} nor SERAI_CONTEXT is set, so no context can be saved`,
    );
  // Fail before the invitation is used up.
  await makeDurableDirectory(directory, 0o700);
  const key = newKey();
  const joinAddress = joinHostPort(host, port);
  const { issued, token, servers, ...accepted } = await attempting(
    `Error joining at ${joinAddress}`,
    acceptInvitation({ address: joinAddress, region, clock }, invitation, key).catch((error: unknown) => {
      throw asInvitationError(error);
    }),
  );
  const address = `https://${joinHostPort(host, accepted.httpPort || httpPort)}`;
  const backup = await backUpContext(directory, { token, caFile: '' });
  const serverName = roleName({ role: 'server', region });
  await writeContext(
    // Without ACLs there is no token to tie the certificate to, and it is renewed over the HTTP API.
    {
      directory,
      address,
      region,
      namespace,
      serverName,
      dataDir: '',
      ...issued,
      ...(token ? { token, joinAddress } : {}),
    },
    { ca: issued.caPem, certificate: issued.certificatePem, key: keyPem(key) },
  );
  // These are the addresses for peers. The next request fetches those for operators too.
  await writeKnownServers(directory, { others: otherServerUrls(address, servers), atMs: 0 });
  if (backup !== undefined)
    ui.warn(`==> The previous CLI context was replaced. To use its backup: SERAI_CONTEXT=${backup}`);
  return { address, directory };
}
