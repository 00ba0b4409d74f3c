// SPDX-License-Identifier: MPL-2.0
// What "serai join" checks before it writes a file or uses up its token. Only what can't work is an error.

import { hostname } from 'node:os';
import { AppError, poll, splitHostPort } from '#base';
import { type CompiledConfig, isLoopback } from '#config';
import { parseJoinToken } from '#pki';
import { connectionFailure } from '#rpc';
import { firewallAdvice } from '../agent/host-report.ts';
import type { CommandContext } from '../command.ts';
import { type Findings, type Trial, testConnections } from './connections.ts';
import { PortListeners, probePort } from './ports.ts';
import { absentServerText, type Round, restartMs, retryMs, testRepeatedly } from './rounds.ts';
import { JoinCalls } from './server-calls.ts';

/** How long a joining server waits for those before it, in milliseconds. */
const turnWaitMs = 300_000;
/** Milliseconds between its requests meanwhile. Each counts toward the servers' rate limit for joins. */
const turnPollMs = 3_000;

/**
 * Checks the programs and ports that an agent with this configuration needs, and prints warnings. If all is in order
 * but for the address that the first server guessed, it has that server correct it.
 * @throws AppError that names the program or the ports
 */
export async function preflight(
  context: Pick<CommandContext, 'ui' | 'env' | 'clock' | 'signal' | 'ask'>,
  config: CompiledConfig,
  { token, server }: { readonly token: string; readonly server: string },
): Promise<Pick<Findings, 'address' | 'natAddress' | 'serverHost'>> {
  const { ui, clock, signal } = context;
  const { checkPrograms } = await import('#agent');
  const { etcdVersions, warnings } = await checkPrograms(config, context.env['DOCKER_HOST']);
  await checkHttpPort(config);
  const joiner = { region: config.region, etcdVersions, hasIngress: config.ingress.enabled };
  const calls = new JoinCalls({ ...joiner, token: parseJoinToken(token) }, context);
  const trial = { server, config, calls, clock, signal, testsTunnel: await canTestTunnel(config) };
  const isTyped = context.ask !== undefined;
  const warn = (text: string): void => ui.warn(text);

  const printed = new Set<string>();
  const test = async (): Promise<Findings> => {
    const findings = await testRepeatedly({ server, isTyped, warn, clock, signal }, () => testOnce(trial));
    for (const warning of [...warnings, ...findings.warnings]) {
      if (!printed.has(warning)) ui.warn(`==> WARNING: ${warning}`);
      printed.add(warning);
    }
    if (findings.errors.length > 0) {
      const next =
        'This machine has not joined, and the token was not used. After the fix, run this command again.';
      const advice = config.server.enabled ? await firewallAdvice(config) : [];
      throw new AppError('unavailable', [...findings.errors, ...advice, next].join('\n'));
    }
    if (findings.serverAddress !== undefined) {
      ui.warn(
        `==> The server's address is not reachable from here: it will advertise ${findings.serverAddress}, which must be a static address. If its serai.hcl sets client.network_interface, its tasks stay on that network: change that key to the new address's interface, and restart the server`,
      );
      await correctServerAddress(trial, findings.serverAddress);
    }
    return findings;
  };

  let findings = await test();
  if (config.server.enabled) {
    await awaitTurn(trial, warn);
    // Other servers may have joined, or made the first one change its address, since that test began.
    findings = await test();
  }
  if (findings.natAddress !== undefined)
    ui.warn(
      `==> This machine is behind NAT: its serai.hcl will advertise ${findings.natAddress}, which must be a static address. If all machines reach ${findings.address} directly, remove the "advertise" block there and restart the agent`,
    );
  return findings;
}

/** Warns if a server accepts no connection. A machine that has joined before waits for it without further checks. */
export async function warnOfAbsentServer(
  { ui, clock }: Pick<CommandContext, 'ui' | 'clock'>,
  server: string,
): Promise<void> {
  const result = await probePort(server, clock);
  if (typeof result === 'string') ui.warn(`==> ${absentServerText(server, result)}. Still trying...`);
}

async function checkHttpPort({ bind, ports }: CompiledConfig): Promise<void> {
  const listeners = new PortListeners();
  const host = bind.http[0] ?? '';
  await listeners
    .open({ protocol: 'TCP', host, port: ports.http, purpose: 'HTTP API' })
    .finally(() => listeners.close());
}

/** The agent opens the tunnel's port in the host's firewall itself, so a test would fail there for no reason. */
async function canTestTunnel({ server, client, bind }: CompiledConfig): Promise<boolean> {
  const { hostFiltering, listFirewall, networkHost } = await import('#network');
  if (!server.enabled || !client.enabled || !networkHost.isRoot || isLoopback(bind.rpc)) return false;
  const listing = await listFirewall(networkHost.run).catch(() => undefined);
  const packet = { port: client.clusterNetworkPort, protocol: 'udp', isPublic: true } as const;
  return listing !== undefined && !hostFiltering(listing).firewalls.some(({ blocks }) => blocks(packet));
}

const isTemporary = (error: unknown): boolean =>
  connectionFailure(error) !== undefined ||
  ['unavailable', 'timeout', 'limit', 'internal', 'canceled'].includes(AppError.from(error).code);

async function testOnce(trial: Trial): Promise<Round> {
  try {
    return await testConnections(trial);
  } catch (error) {
    if (!isTemporary(error)) throw error;
    return AppError.from(error);
  }
}

/** Waits until no other server is joining. */
async function awaitTurn(trial: Trial, warn: (text: string) => void): Promise<void> {
  let obstacle = '';
  const isAdmitted = await poll(trial, { everyMs: turnPollMs, forMs: turnWaitMs }, async () => {
    const before = obstacle;
    try {
      const { Leader, WaitFor } = await trial.calls.takeTurn(trial.server, trial.config.name || hostname());
      if (Leader === '' && WaitFor === '') return true;
      obstacle = WaitFor === '' ? 'the leader has changed' : `${WaitFor} is joining`;
    } catch (error) {
      if (!isTemporary(error)) throw error;
      obstacle = AppError.from(error).message;
    }
    if (before === '') warn(`==> Waiting for this server's turn: ${obstacle}`);
    return undefined;
  });
  if (!isAdmitted)
    throw new AppError('timeout', `this server was not admitted, and the token was not used: ${obstacle}`);
}

async function correctServerAddress(trial: Trial, address: string): Promise<void> {
  const { calls, server } = trial;
  const isCorrected = await poll(trial, { everyMs: retryMs, forMs: restartMs }, async () => {
    try {
      await calls.advertise(server, address);
      return splitHostPort((await calls.check(server, address)).Self.RPC)?.host === address;
    } catch (error) {
      if (!isTemporary(error)) throw error;
      return false;
    }
  });
  if (!isCorrected)
    throw new AppError('timeout', `the server has not restarted with the address ${address}: see its log`);
}
