// SPDX-License-Identifier: MPL-2.0

import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { writeFileAtomic } from '#base';
import {
  beginAttempt,
  checkNewConfig,
  clientFileText,
  dataDirectory,
  joinAgain,
  joinedServerFileText,
  type Layout,
  layoutOf,
  makeDataDirectory,
  readAgent,
  startAgent,
  systemdUnit,
} from '#bootstrap';
import { joinHostPort, splitHostPort, systemNetwork } from '#config';
import { parseJoinToken } from '#pki';
import { runInForeground } from '../agent/foreground.ts';
import { saveAgentContext } from '../agent/save-context.ts';
import {
  dataDirFlag,
  hasRoomForCatalog,
  newConfigFlag,
  placeFlags,
  placeOf,
  startFlags,
} from '../agent/setup-flags.ts';
import { summaryText } from '../agent/summary.ts';
import { type Command, type CommandContext, UsageError } from '../command.ts';
import { agentTransport } from '../connection/agent-transport.ts';
import type { Flags } from '../flags.ts';

const rpcPort = 4647;
const form = 'serai-1-…@host[:port]';

export const command: Command = {
  usage: 'join [options] <token>@<host>[:<port>]',
  help: `
Makes this machine a client or, with -server, another server of a cluster that "serai up" made. The token comes from
"serai join-token create -role client" (or server) there; host and port are those of the server's RPC (port 4647 unless given). The token pins the cluster's CA: it is not
shown to any other server. This machine makes its own key, gets a certificate for it and renews it by itself.

From three servers on the cluster goes on when one of them fails. Servers share their state in etcd, which has to be
installed on each (Debian: etcd-server, whose own service "systemctl disable --now etcd" turns off); when the second one comes,
the first moves its state there by itself.

The token can be given as "-" and is then read from standard input, so that it stays out of the list of processes. After
joining, "serai down" stops the agent and "serai up" with the same -data-dir starts it again.

A client that was away while its cluster replaced the CA comes back by a new token as the node that it was.`,
  usesApi: false,
  flagsAnywhere: true,
  flags: {
    ...dataDirFlag,
    server: { kind: 'bool', help: 'Join as a server. Tasks run here, too.' },
    'no-client': { kind: 'bool', help: 'With -server: only a server, no tasks run on this machine.' },
    ...placeFlags,
    ...startFlags,
    ...newConfigFlag,
  },
  run: async (context, flags, args) => {
    const [given, ...rest] = args;
    if (given === undefined || rest.length > 0)
      throw new UsageError(`this command takes one argument: ${form}`);
    const target = targetOf(given === '-' ? (await context.readInput('-', maxTargetBytes)).trim() : given);
    const role = roleOf(target, flags);
    const isRoot = process.getuid?.() === 0;
    const layout = layoutOf(dataDirectory(flags.text('data-dir'), { ...context, isRoot }));
    if (existsSync(layout.configFile)) {
      await joinAgain(context, layout, target);
      return await start(context, flags, { layout, forget: async () => {} });
    }
    await checkNewConfig(layout, flags.bool('new-config'), role === 'server' ? 'join -server' : 'join');
    const place = placeOf(flags, systemNetwork());
    const forget = await beginAttempt(layout);
    await makeDataDirectory(layout);
    await writeFileAtomic(layout.tokenFile, `${target.token}\n`);
    const file = { ...place, server: target.server, catalog: await hasRoomForCatalog(place) };
    const text =
      role === 'server'
        ? joinedServerFileText({ ...file, client: !flags.bool('no-client') }, layout)
        : clientFileText(file, layout);
    await writeFileAtomic(layout.configFile, text);
    return await start(context, flags, { layout, forget });
  },
};

/** Maximum size in bytes of the join token and host that `join` reads from standard input. Larger input is rejected. */
const maxTargetBytes = 1_024;

export interface JoinTarget {
  readonly token: string;
  readonly role: 'client' | 'server';
  /** `host:port` of the RPC */
  readonly server: string;
}

/** @throws Error that never repeats the token */
export function targetOf(text: string): JoinTarget {
  const at = text.lastIndexOf('@');
  if (at < 0) throw new UsageError(`the token comes with the server's host: ${form}`);
  const token = text.slice(0, at);
  const { role } = parseJoinToken(token);
  const address = splitHostPort(text.slice(at + 1));
  if (!address || address.host === '') throw new UsageError(`no host after the @: ${form}`);
  return { token, role, server: joinHostPort(address.host, address.port ?? rpcPort) };
}

/** Who asks for a client and holds a server's token has taken the wrong one, and the other way round. */
function roleOf({ role }: JoinTarget, flags: Flags): JoinTarget['role'] {
  const wanted = flags.bool('server') ? 'server' : 'client';
  if (role === wanted) {
    if (role === 'client' && flags.bool('no-client')) throw new UsageError('-no-client goes with -server');
    return role;
  }
  throw new UsageError(
    `this token is for a ${role}: ${role === 'server' ? 'add -server' : 'leave -server out'}, or make another one with "serai join-token create -role ${wanted}"`,
  );
}

interface Place {
  readonly layout: Layout;
  /** It did not join: another try may bring another token, or choose otherwise. */
  readonly forget: () => Promise<void>;
}

async function start(context: CommandContext, flags: Flags, { layout, forget }: Place): Promise<number> {
  const { ui } = context;
  const agent = readAgent(layout, context.env);
  for (const warning of agent.warnings) ui.warn(`==> WARNING: ${warning}`);
  if (flags.bool('systemd')) {
    ui.output(systemdUnit(layout, context.program ?? 'serai').trimEnd());
    return 0;
  }
  // It was used, and counts no more.
  const forgetToken = (): Promise<void> => rm(layout.tokenFile, { force: true });
  if (flags.bool('foreground'))
    return await runInForeground(context, layout, { agent, onStarted: forgetToken });
  const running = await startAgent({ ...context, connect: agentTransport }, layout, agent).catch(
    async (error: unknown) => {
      // Others count on a server that they have let in: it must be able to come back.
      if (existsSync(join(layout.dataDir, 'server', 'etcd'))) {
        ui.warn(
          `==> This server belongs to the cluster now. Try again: "serai up -data-dir=${layout.dataDir}"`,
        );
      } else await forget();
      throw error;
    },
  );
  await forgetToken();
  const saved = await saveAgentContext(context, layout, agent);
  ui.output('==> This machine has joined; its agent runs in the background\n');
  ui.output(summaryText({ agent, layout, running, context: saved }));
  return 0;
}
