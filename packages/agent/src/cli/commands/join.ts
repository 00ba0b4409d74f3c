// SPDX-License-Identifier: MPL-2.0

import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { joinHostPort, splitHostPort, UsageError, writeFileAtomic } from '#base';
import {
  type AgentSettings,
  checkNewConfig,
  clientConfigHcl,
  type DataDirLayout,
  dataDirectory,
  dataDirLayout,
  joinedServerConfigHcl,
  type LocalAgent,
  makeDataDirectory,
  plannedConfig,
  prepareFirstStartCleanup,
  readLocalAgent,
  rejoinWithToken,
  startAgent,
  storedRole,
  systemdUnit,
  useStandardUmask,
} from '#bootstrap';
import { storeReachedAddress, systemNetwork } from '#config';
import { parseJoinToken } from '#pki';
import { localAddressTowards } from '#rpc';
import { runInForeground } from '../agent/foreground.ts';
import { hostReportRows, warnOfBlockedTunnel } from '../agent/host-report.ts';
import { clusterHasIngress, missingIngressWarning } from '../agent/ingress-notice.ts';
import { saveAgentContext } from '../agent/save-context.ts';
import {
  canEnableCatalog,
  checkStartFlags,
  dataDirFlag,
  newConfigFlag,
  optionalUiAddressOf,
  settingsFromFlags,
  setupFlags,
  startFlags,
  uiPortFlag,
} from '../agent/setup-flags.ts';
import { agentSummaryRows } from '../agent/summary.ts';
import { refuseUnmetFlags } from '../agent/unmet-flags.ts';
import { describeUnreadyAgent, serverRole } from '../agent/unready-agent.ts';
import { apiFlags } from '../api-flags.ts';
import { type CommandContext, defineCommand, incompleteExitCode } from '../command.ts';
import { agentTransport } from '../connection/agent-transport.ts';
import { type Api, connect } from '../connection/api.ts';
import type { Flags } from '../flags.ts';
import { checkPeers, fetchLivePeers, type PeerView } from '../join/peers.ts';
import { tryConnect } from '../join/ports.ts';
import { preflight, warnOfAbsentServer } from '../join/preflight.ts';
import { formatKeyValue } from '../output/ui.ts';
import { nodeCapabilityRows } from '../sections/node-capabilities.ts';

const rpcPort = 4647;
const form = 'serai-1-…@host[:port]';

/** The `serai join` command. */
export const command = defineCommand({
  usage: 'join [options] <token>@<host>[:<port>]',
  help: `
Joins this machine to a cluster created by "serai up": as a client or, with -server, as an additional server. Get the
token from "serai join-token create -role client" (or server). The host and port are a server's RPC address; the port
defaults to 4647.

The command first checks this machine's programs and its connections to the servers. With -server, the server also
connects back. If that fails, nothing has changed, and the token can still be used. A server that has joined but
cannot reach all the others keeps running, and the command exits with 1.

The token pins the cluster's CA and is never sent to any other server. This machine generates its own key, gets a
certificate and renews it automatically. Where an installed Serai runs as root under systemd, the agent runs as
serai.service and starts at boot.

With three or more servers, the cluster tolerates the failure of one. Servers replicate their state in etcd, which
Serai's packages and archives contain. Other installations need etcd 3.4 or later on the PATH.
The first server migrates its state automatically when the second joins. Like the first, each server has the web UI,
and a management token for its CLI.

Pass "-" to read the argument from standard input, which keeps the token out of the process list. After joining,
"serai down" stops the agent, and "serai up" with the same -data-dir starts it again.

A client that was offline during a CA rotation can rejoin with a new token and keeps its node identity.`,
  usesApi: false,
  flagsAnywhere: true,
  flags: {
    ...dataDirFlag,
    server: { kind: 'bool', help: 'Join as a server. The machine also runs tasks.' },
    'no-client': { kind: 'bool', help: 'With -server: do not run tasks on this machine.' },
    ...setupFlags,
    ...uiPortFlag,
    ...startFlags,
    ...newConfigFlag,
  },
  run: async (context, flags, args) => {
    checkStartFlags(flags);
    useStandardUmask();
    const [input, ...rest] = args;
    if (input === undefined || rest.length > 0)
      throw new UsageError(`this command takes one argument: ${form}`);
    const target = parseJoinTarget(
      input === '-' ? (await context.readInput('-', maxTargetBytes)).trim() : input,
    );
    const role = roleOf(target, flags);
    const isRoot = process.getuid?.() === 0;
    const layout = dataDirLayout(dataDirectory(flags.text('data-dir'), { ...context, isRoot }));
    // With -systemd the machine joins later.
    const startsNow = !flags.bool('systemd');
    const isNew = !existsSync(layout.configFile) && storedRole(layout) === undefined;
    if (startsNow && !isNew) await warnOfAbsentServer(context, target.server);
    if (existsSync(layout.configFile)) {
      await rejoinWithToken(context, layout, target, () => refuseUnmetFlags(context, flags, layout));
      return await start(context, flags, { layout, server: target.server, forget: async () => {} });
    }
    await checkNewConfig(layout, flags.bool('new-config'), role === 'server' ? 'join -server' : 'join');
    const local = await localAddressTowards(target.server);
    const place = settingsFromFlags(flags, systemNetwork(), local);
    const uiAddress = await optionalUiAddressOf(flags, place);
    const catalog = await canEnableCatalog(place);
    const configText = (settings: AgentSettings, advertise = settings.advertise): string => {
      const file = { ...settings, advertise, server: target.server, catalog };
      return role === 'server'
        ? joinedServerConfigHcl({ ...file, uiAddress, client: !flags.bool('no-client') }, layout)
        : clientConfigHcl(file, layout);
    };
    const reached =
      startsNow && isNew
        ? await preflight(context, plannedConfig(layout, context.env, configText(place)), target)
        : {};
    // The server may advertise an address in another network than the given one.
    const tested = reached.address
      ? settingsFromFlags(flags, systemNetwork(), reached.address, local)
      : place;
    const forget = await prepareFirstStartCleanup(layout);
    await makeDataDirectory(layout);
    await writeFileAtomic(layout.tokenFile, `${target.token}\n`);
    if (reached.address) await storeReachedAddress(layout.dataDir, reached.address);
    if (flags.bool('new-config')) await (await import('#agent')).forgetConfigFiles(layout.dataDir);
    await writeFileAtomic(layout.configFile, configText(tested, reached.natAddress));
    return await start(context, flags, {
      layout,
      server: target.server,
      serverHost: reached.serverHost,
      forget,
    });
  },
});

/** Maximum size in bytes of the join token and host that `join` reads from standard input. Larger input is rejected. */
const maxTargetBytes = 1_024;

/** The parsed `<token>@<host>[:<port>]` argument of `serai join`. */
export interface JoinTarget {
  readonly token: string;
  readonly role: 'client' | 'server';
  /** The server's RPC address, as `host:port`. */
  readonly server: string;
}

/** Parses the argument of `serai join`. Its errors never contain the token. */
export function parseJoinTarget(text: string): JoinTarget {
  const at = text.lastIndexOf('@');
  if (at < 0) throw new UsageError(`the token must be followed by the server's host: ${form}`);
  const token = text.slice(0, at);
  const { role } = parseJoinToken(token);
  if (role === 'cli')
    throw new UsageError('this is an invitation for the command line: use it with "serai context join"');
  const address = splitHostPort(text.slice(at + 1));
  if (!address || address.host === '') throw new UsageError(`no host after the @: ${form}`);
  return { token, role, server: joinHostPort(address.host, address.port ?? rpcPort) };
}

/** Returns the role to join as. Throws if the token's role does not match `-server`. */
function roleOf({ role }: JoinTarget, flags: Flags<'server' | 'no-client' | 'ui-port'>): JoinTarget['role'] {
  const requested = flags.bool('server') ? 'server' : 'client';
  if (role === requested) {
    if (role === 'client' && flags.bool('no-client')) throw new UsageError('-no-client requires -server');
    if (role === 'client' && flags.has('ui-port')) throw new UsageError('-ui-port requires -server');
    return role;
  }
  throw new UsageError(
    `this token is for a ${role}: ${role === 'server' ? 'add -server' : 'remove -server'}, or create another one with "serai join-token create -role ${requested}"`,
  );
}

interface StartAttempt {
  readonly layout: DataDirLayout;
  /** The server's RPC address, as `host:port`. */
  readonly server: string;
  /** The host that the server advertised when the connections were tested. */
  readonly serverHost?: string | undefined;
  /** Removes the files of a failed attempt, so that the next one can use another token or other flags. */
  readonly forget: () => Promise<void>;
}

async function start(
  context: CommandContext,
  flags: Flags<'systemd' | 'foreground' | 'ingress'>,
  { layout, server, serverHost, forget }: StartAttempt,
): Promise<number> {
  const { ui } = context;
  const agent = readLocalAgent(layout, context.env);
  for (const warning of agent.warnings) ui.warn(`==> WARNING: ${warning}`);
  if (flags.bool('systemd')) {
    ui.output(systemdUnit(layout, context.program ?? 'serai').trimEnd());
    return 0;
  }
  // The token has been used and is no longer valid.
  const forgetToken = (): Promise<void> => rm(layout.tokenFile, { force: true });
  if (flags.bool('foreground'))
    return await runInForeground(context, layout, { agent, onStarted: forgetToken });
  const running = await startAgent({ ...context, connect: agentTransport }, layout, agent).catch(
    async (error: unknown) => {
      // The other servers already count this one as a member, so it must keep its state to come back.
      if (existsSync(join(layout.dataDir, 'server', 'etcd'))) {
        ui.warn(
          `==> This server belongs to the cluster now. Try again: "serai up -data-dir=${layout.dataDir}"`,
        );
      } else await forget();
      throw error;
    },
  );
  if (running.waitsFor !== undefined) {
    const role = agent.config.server.enabled ? serverRole(layout) : 'client';
    const { text, failed } = describeUnreadyAgent(running, layout, role);
    ui.error(text);
    return failed ? 1 : incompleteExitCode;
  }
  await forgetToken();
  const saved = await saveAgentContext(context, layout, agent);
  ui.output('==> This machine has joined; its agent is running in the background\n');
  const rows = agentSummaryRows({ agent, layout, running, context: saved });
  ui.output(formatKeyValue([...rows, ...(await hostReportRows(agent.config))]));
  await warnOfBlockedTunnel(context, agent.config, serverHost ?? splitHostPort(server)?.host ?? '');
  // A client has no token to ask with. Its operator was told of the ingress when the join token was created.
  if (saved === undefined) return 0;
  const api = connect(context, flags.withDefaults(apiFlags));
  const capabilities = await nodeCapabilityRows(api, running.readiness.nodeId);
  if (capabilities.length > 0) ui.output(`\n${formatKeyValue(capabilities)}`);
  const lacksIngress = agent.config.client.enabled && !agent.config.ingress.enabled && !flags.has('ingress');
  if (lacksIngress && (await clusterHasIngress(api))) ui.output(`\n${missingIngressWarning(layout)}`);
  const { error, warning } = await checkPeers(peerView(context, agent, api));
  if (warning) ui.warn(`==> WARNING: ${warning}`);
  if (error) ui.error(`==> ${error}`);
  return error ? 1 : 0;
}

function peerView({ clock, signal }: CommandContext, { config }: LocalAgent, api: Api): PeerView {
  return {
    own: config.advertised.rpc,
    peers: () => fetchLivePeers(api),
    connect: (address) => tryConnect(address, clock),
    clock,
    signal,
  };
}
