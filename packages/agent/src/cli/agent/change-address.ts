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
import { confirmUnnamedLoss } from '../guard.ts';
import { reportPendingChanges } from './pending-changes.ts';
import { requireListener } from './setup-flags.ts';
import { stopAgent } from './stop-agent.ts';

/** How long the other machines have to reach a new address before it is rejected, in milliseconds. */
const trialMs = 15_000;
/** How long the cluster has to start using a new address before the change is undone, in milliseconds. */
const adoptionMs = 120_000;

type Verdict = ReplyOf<typeof Machine_CheckAddress>;

interface AddressChange {
  readonly host: string;
  /** Whether to skip the trial and the undo. Both need the present address to work. */
  readonly isForced: boolean;
  /** Whether to go on without asking if some clients can't try the address. */
  readonly isConfirmed: boolean;
}

const unchanged = (host: string, why: string): AppError =>
  new AppError('conflict', `the address was not changed to ${host}: ${why}`);

/** For an agent that is not ready at its present address, and so can't try another. */
const forceAdvice = 'If that is because its present address no longer works, add -force.';

/** Makes an existing agent advertise an IP address. @throws AppError unless the cluster uses it afterward */
export async function changeAddress(
  context: CommandContext,
  layout: DataDirLayout,
  change: AddressChange,
): Promise<void> {
  const { ui, env } = context;
  const { host, isForced } = change;
  const agent = readLocalAgent(layout, env);
  requireListener(host, agent.config.bind.rpc, systemNetwork());
  const before = await readFile(layout.configFile, 'utf8');
  const after = withAdvertisedHost(before, agent.config, host);
  if (!advertisesHost(plannedConfig(layout, env, after), host))
    throw unchanged(host, `remove the "advertise" block from the files in ${layout.configFile}.d`);

  const { config } = readAgentStatus(layout) ?? agent;
  if (!runsOwnFile(config, layout))
    throw unchanged(
      host,
      'the agent runs with other configuration files. Edit their "advertise" block instead',
    );
  const isNew = !advertisesHost(config, host);
  if (isNew && config.leaveOnTerminate)
    throw unchanged(
      host,
      'the agent would leave the cluster at its restart: first turn off leave_on_terminate',
    );

  if (!isForced) await startAgent({ ...context, connect: agentTransport }, layout, agent);
  if (!isForced && isNew) await tryAddress(context, layout, agent, change);

  if (after !== before) await replaceConfigFile(layout, after);
  try {
    if (isNew || isForced) {
      ui.output(`==> Restarting the agent with the address ${host}; its tasks keep running`);
      await restart(context, layout);
    }
    const { Obstacles } = await lastVerdict(context, agent, { host, forMs: adoptionMs });
    if (Obstacles?.length) throw new AppError('unavailable', Obstacles.join('; '));
  } catch (error) {
    const { code, message } = AppError.from(error);
    if (isForced || !isNew || after === before)
      throw new AppError(
        code,
        `serai.hcl has the address ${host}, but the cluster has not confirmed it: ${message}\nTo use another, run "serai up -force -advertise=ADDRESS".`,
      );
    ui.warn('==> The new address does not work: restarting the agent with the previous one');
    await replaceConfigFile(layout, before);
    await restart(context, layout);
    throw unchanged(host, message);
  }
  ui.output(`==> The cluster uses the address ${host}`);
}

/** Has the other machines connect to a new address of the running agent. @throws AppError if one can't */
async function tryAddress(
  context: CommandContext,
  layout: DataDirLayout,
  agent: LocalAgent,
  { host, isConfirmed }: AddressChange,
): Promise<void> {
  const status = await poll(context, { everyMs: 200, forMs: trialMs }, async () => readAgentStatus(layout));
  const whyUnready = (): Promise<string | undefined> =>
    checkReadiness(agent, agentTransport, context.clock.nowMs()).then(
      () => undefined,
      (error: unknown) => `the agent is not ready: ${AppError.from(error).message}\n${forceAdvice}`,
    );
  if (!status)
    throw unchanged(
      host,
      (await whyUnready()) ?? 'the agent does not report its settings. If it is another version, restart it',
    );
  if ((await reportPendingChanges(context, layout, status)) === 1)
    throw unchanged(host, 'fix the configuration first');

  const { Obstacles, Untested } = await lastVerdict(context, agent, { host, forMs: trialMs });
  if (Obstacles?.length) throw unchanged(host, (await whyUnready()) ?? Obstacles.join('; '));
  if (Untested?.length)
    await confirmUnnamedLoss(
      context,
      [
        `==> WARNING: these clients are down or could not try the address, and lose this server if they cannot reach it: ${Untested.join(', ')}`,
      ],
      isConfirmed,
    );
}

/** Restarts the agent. An interrupt must not leave it stopped. */
async function restart(context: CommandContext, layout: DataDirLayout): Promise<void> {
  const steady = { ...context, signal: new AbortController().signal, connect: agentTransport };
  const running = await agentProcess(layout);
  if (running) await stopAgent(steady, layout, { running, tasks: false });
  await startAgent(steady, layout, readLocalAgent(layout, context.env));
}

/** Waits until the agent is ready and nothing speaks against an address. Returns what still does. */
async function lastVerdict(
  context: CommandContext,
  agent: LocalAgent,
  { host, forMs }: { readonly host: string; readonly forMs: number },
): Promise<Partial<Verdict>> {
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
  return verdict;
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
