// SPDX-License-Identifier: MPL-2.0
// `serai up -advertise` on a member of a cluster: tries the address, restarts the agent with it, and undoes a failure.

import { readFile } from 'node:fs/promises';
import { Machine_CheckAddress, make, type ReplyOf } from '@serai/api';
import { AppError, joinHostPort, nullLogger, nullMetrics, poll } from '#base';
import {
  advertisesHost,
  agentProcess,
  checkReadiness,
  type DataDirLayout,
  type LocalAgent,
  localHost,
  plannedConfig,
  readAgentStatus,
  readLocalAgent,
  replaceConfigFile,
  runsOwnFile,
  startAgent,
  withAdvertisedHost,
} from '#bootstrap';
import { systemNetwork } from '#config';
import { readTlsFileContents, TlsStore, tlsMaterial } from '#pki';
import { ConnectionPool, secureDial, serverPool } from '#rpc';
import type { CommandContext } from '../command.ts';
import { agentTransport } from '../connection/agent-transport.ts';
import { reportPendingChanges } from './pending-changes.ts';
import { requireListener } from './setup-flags.ts';
import { stopAgent } from './stop-agent.ts';

/** How long the other machines have to reach a new address before it is rejected, in milliseconds. */
const trialMs = 15_000;
/** How long the cluster has to start using a new address before the change is undone, in milliseconds. */
const adoptionMs = 120_000;

type Verdict = ReplyOf<typeof Machine_CheckAddress>;

/** Makes an existing agent advertise an IP address. @throws AppError unless the cluster uses it afterward */
export async function changeAddress(
  context: CommandContext,
  layout: DataDirLayout,
  host: string,
): Promise<void> {
  const { ui, env } = context;
  const unchanged = (why: string): AppError =>
    new AppError('conflict', `the address was not changed to ${host}: ${why}`);
  const agent = readLocalAgent(layout, env);
  requireListener(host, agent.config.bind.rpc, systemNetwork());
  const before = await readFile(layout.configFile, 'utf8');
  const after = withAdvertisedHost(before, agent.config, host);
  if (!advertisesHost(plannedConfig(layout, env, after), host))
    throw unchanged(`remove the "advertise" block from the files in ${layout.configFile}.d`);

  await startAgent({ ...context, connect: agentTransport }, layout, agent);
  const status = await poll(context, { everyMs: 200, forMs: trialMs }, async () => readAgentStatus(layout));
  if (!status || !runsOwnFile(status.config, layout))
    throw unchanged(
      'the agent has no quorum, or runs another version or configuration. Edit its "advertise" block instead',
    );

  const isNew = !advertisesHost(status.config, host);
  if (isNew) {
    if (!(await reportPendingChanges(context, layout, status)))
      throw unchanged('fix the configuration first');
    const obstacles = await lastingObstacles(context, agent, { host, forMs: trialMs });
    if (obstacles !== '') throw unchanged(obstacles);
    ui.output(`==> Restarting the agent with the address ${host}; its tasks keep running`);
  }

  if (after !== before) await replaceConfigFile(layout, after);
  try {
    if (isNew) await restart(context, layout);
    const obstacles = await lastingObstacles(context, agent, { host, forMs: adoptionMs });
    if (obstacles !== '') throw new AppError('unavailable', obstacles);
  } catch (error) {
    if (!isNew || after === before || context.signal.aborted) throw error;
    ui.warn('==> The new address does not work: restarting the agent with the previous one');
    await replaceConfigFile(layout, before);
    await restart(context, layout);
    throw unchanged(AppError.from(error).message);
  }
  ui.output(`==> The cluster uses the address ${host}`);
}

/** Restarts the agent. An interrupt must not leave it stopped. */
async function restart(context: CommandContext, layout: DataDirLayout): Promise<void> {
  const steady = { ...context, signal: new AbortController().signal, connect: agentTransport };
  const running = await agentProcess(layout);
  if (running) await stopAgent(steady, layout, { running, tasks: false });
  await startAgent(steady, layout, readLocalAgent(layout, context.env));
}

/** Waits until the agent is ready and nothing speaks against an address. Returns what still does, or ''. */
async function lastingObstacles(
  context: CommandContext,
  agent: LocalAgent,
  { host, forMs }: { readonly host: string; readonly forMs: number },
): Promise<string> {
  const check = async (): Promise<Partial<Verdict>> => {
    await checkReadiness(agent, agentTransport, context.clock.nowMs());
    // A client needs no inbound port.
    return agent.role === 'server' ? await askServer(context, agent, host) : {};
  };
  let verdict: Partial<Verdict> = {};
  await poll(context, { everyMs: 1_000, forMs }, async () => {
    verdict = await check().catch((error: unknown) => ({ Obstacles: [AppError.from(error).message] }));
    return !verdict.Obstacles?.length && !verdict.Untested?.length;
  });

  if (verdict.Untested?.length)
    context.ui.warn(`==> WARNING: these clients could not try the address: ${verdict.Untested.join(', ')}`);
  return verdict.Obstacles?.join('; ') ?? '';
}

/** Calls the local server with its own certificate, since this machine may have no token. */
async function askServer(
  { clock, signal }: CommandContext,
  { config, region, files }: LocalAgent,
  Host: string,
): Promise<Verdict> {
  if (!files)
    throw new AppError('unsupported', 'the server has no certificate. Edit its "advertise" block instead');
  const paths = { ca: files.caCert, certificate: files.clientCert, key: files.clientKey };
  const texts = await readTlsFileContents(paths, (path) => readFile(path, 'utf8'));
  const material = tlsMaterial(texts, { nowMs: clock.nowMs(), expect: { roles: ['server'], region } });
  const policy = { minVersion: config.tls.tlsMinVersion, cipherSuites: config.tls.tlsCipherSuites };
  const rules = { ...config.tls, rpc: 'required', policy } as const;

  const deps = { clock, log: nullLogger, metrics: nullMetrics };
  const dial = secureDial(
    { region, timeoutMs: trialMs },
    { clock, store: new TlsStore({ material, rules }, deps) },
  );
  const pool = new ConnectionPool(serverPool, { ...deps, dial });
  const server = pool.to(joinHostPort(localHost(config.bind.rpc), config.ports.rpc));
  const args = make(Machine_CheckAddress.request, { Region: region, Host });
  return await server
    .call(Machine_CheckAddress, args, { signal, timeoutMs: trialMs })
    .finally(() => pool.stop());
}
