// SPDX-License-Identifier: MPL-2.0
// Runs an agent in this process, from startup to shutdown.

import { cpus } from 'node:os';
import type { Agent, ConfigSource, LoadedConfig, RestartReason } from '#agent';
import {
  formatLogText,
  LogHub,
  nullMetrics,
  readBuildInfo,
  splitHostPort,
  systemClock,
  systemRandom,
  untilAborted,
} from '#base';
import {
  AgentStatusFile,
  type ConfigOrigin,
  isMachineShuttingDown,
  SystemdRebooter,
  takeSystemdNotifier,
  useStandardUmask,
  withoutBootstrapWarning,
} from '#bootstrap';
import {
  type CompiledConfig,
  chosenAddress,
  readAddressHistory,
  storeUsedAddress,
  systemNetwork,
} from '#config';
import type { CommandContext } from '../command.ts';
import type { FlagSpecs } from '../flags.ts';
import { nomadVersion } from '../version.ts';
import { watchAddresses } from './address-watch.ts';
import { onReloadSignal } from './reload-signal.ts';

/** The `-allow-security-downgrade` flag of the agent commands. */
export const downgradeFlag = {
  'allow-security-downgrade': {
    kind: 'list',
    hint: 'keys',
    help: 'Protections that may be off although the stored data had them, separated by commas, such as acl.enabled,tls.http.',
  },
} satisfies FlagSpecs;

/** Why an agent stopped. `alone`: it used up its attempts to join. */
type AgentEnd = 'interrupted' | 'tasks' | 'alone' | 'left' | RestartReason;

/** How `runAgent` reloads the configuration and reports startup. */
interface RunAgentOptions {
  /** Loads the current configuration. */
  readonly readAgain: () => LoadedConfig;
  readonly origin?: ConfigOrigin;
  /** Called once the API is serving. */
  readonly onStarted?: () => Promise<void>;
  /** Lets PUT /v1/agent/leave stop the agent. */
  readonly endsByApi?: true;
}

/** Runs an agent until it is interrupted, restarting it when its storage or address changes. Returns the exit code. */
export async function runAgent(
  context: CommandContext,
  config: CompiledConfig,
  run: RunAgentOptions,
): Promise<number> {
  useStandardUmask();
  const end = await oneAgent(context, config, run);
  if (end !== 'move' && end !== 'removed' && end !== 'address') return end === 'alone' ? 1 : 0;
  if (end === 'move') {
    context.ui.output('==> Another server is joining: moving the state to etcd and restarting the agent');
    await moveToEtcd(context, config);
  } else if (end === 'address') context.ui.output('==> This machine has a new address: restarting the agent');
  else context.ui.output('==> The other servers have removed this one: restarting and rejoining');
  const { onStarted: _, ...again } = run;
  return await runAgent(context, run.readAgain().config, again);
}

async function moveToEtcd({ ui }: CommandContext, config: CompiledConfig): Promise<void> {
  const { managedEtcdOptions } = await import('#agent');
  const { migrateState } = await import('#storage');
  const hub = new LogHub(systemClock, 'info');
  hub.addSink((entry) => void ui.write(formatLogText(entry)).catch(() => {}));
  const log = hub.logger('state');
  try {
    const { rows, kept } = await migrateState(
      { dataDir: config.dataDir, region: config.region, to: 'etcd', etcd: managedEtcdOptions(config) },
      { clock: systemClock, random: systemRandom, log, metrics: nullMetrics },
    );
    log.info('state moved to etcd', { rows, old_state: kept });
  } catch (error) {
    // The old state is unchanged, so the region continues with one server.
    log.error('state not moved to etcd: no server can join', { error });
  }
}

/**
 * The Serai and Nomad versions, random source and CPU count that are combined with the configuration to build an
 * agent's startup options.
 */
export const agentBuildContext = {
  version: { serai: readBuildInfo().version, nomad: nomadVersion },
  random: systemRandom,
  cpus: cpus().length,
};

/** How long log lines are buffered during startup, in milliseconds. After that, they show what the agent waits for. */
const logBufferMs = 5_000;

const rebooter = new SystemdRebooter();

async function oneAgent(
  context: CommandContext,
  config: CompiledConfig,
  run: RunAgentOptions,
): Promise<AgentEnd> {
  const { Agent, agentOptions, checkStart } = await import('#agent');
  const { releaseMemoryWhenIdle } = await import('#runtime');
  const reportReady = takeSystemdNotifier(globalThis.process.env);
  const options = agentOptions(config, agentBuildContext);
  const { errors, warnings } = await checkStart(options, systemClock);
  for (const warning of warnings) context.ui.warn(`==> WARNING: ${warning}`);
  if (errors.length > 0) throw new Error(`Error starting agent: ${errors.join('\n\n')}`);
  const files =
    config.files.length > 0
      ? `==> Loaded configuration from ${config.files.join(', ')}`
      : '==> No configuration files loaded';
  context.ui.output(`${files}\n==> Starting Serai agent...`);
  // Buffer log lines until the summary is printed, so that it stays readable.
  let held: string[] | undefined = [];
  const write = (line: string): void => {
    if (held) held.push(line);
    else void context.ui.write(line).catch(() => {});
  };
  // A retained small buffer pins its whole pool block, and Node's default block is eight times as large.
  Buffer.poolSize = 8 * 1024;
  const left = Promise.withResolvers<AgentEnd>();
  const leave = run.endsByApi ? (): void => left.resolve('left') : undefined;
  const status = new AgentStatusFile(options.dataDir, run.origin, (error) =>
    agent.log.warn('running configuration not saved: "serai up" cannot report it', { error }),
  );
  const source: ConfigSource = {
    initial: config,
    read: () => {
      const loaded = run.readAgain();
      return { ...loaded, warnings: withoutBootstrapWarning(loaded.warnings) };
    },
    toOptions: (each) => agentOptions(each, agentBuildContext),
    onReload: (running, error) => status.reloaded(running, error),
  };
  const { certified = [] } = readAddressHistory(options.dataDir);
  const agent: Agent = new Agent(options, write, source, leave);
  if (!options.dev) await takeCpuPriority(agent);
  const release = (): void => {
    if (held) void context.ui.write(held.join('')).catch(() => {});
    held = undefined;
  };
  const late = systemClock.after(logBufferMs, release, { unref: true });
  try {
    await agent.start({ signal: context.signal, onWait: release, rebooter });
  } catch (error) {
    for (const line of held ?? []) await context.ui.writeError(line);
    throw new Error(`Error starting agent: ${error instanceof Error ? error.message : String(error)}`);
  } finally {
    late.cancel();
  }
  await keepAddress(config, agent, certified);
  await status.started(config);
  context.ui.output(summary(config, agent.nodeId));
  await context.ui.write((held ?? []).join(''));
  held = undefined;
  const process = watchProcess(agent);
  const resting = releaseMemoryWhenIdle({ clock: systemClock });
  await reportReady().catch((error: unknown) =>
    agent.log.warn('readiness not reported to systemd', { error }),
  );
  await run.onStarted?.();
  const end = await untilEnd(agent, { config, run }, [
    untilAborted(context.signal).then((): AgentEnd => 'interrupted'),
    process.endTasks.then((): AgentEnd => 'tasks'),
    left.promise,
  ]);
  announceEnd(context, end);
  await status.remove();
  const isShutdown = end === 'interrupted' && config.client.enabled && (await isMachineShuttingDown());
  const tasks = end === 'tasks' ? 'destroy' : isShutdown ? 'interrupt' : 'keep';
  await agent.stop({ tasks, leaves: end === 'left', signal: process.lastSignal() });
  resting.cancel();
  process.forget();
  return end;
}

/** Stores the address that the agent chose. A failure is only logged: a full disk must not keep it from running. */
async function keepAddress(
  config: CompiledConfig,
  { log }: Agent,
  certified: readonly string[],
): Promise<void> {
  const address =
    chosenAddress(config, 'rpc') ?? chosenAddress(config, 'serf') ?? chosenAddress(config, 'http');
  if (config.dev || config.dataDir === '' || address === undefined) return;
  const name = systemNetwork().addresses.find((each) => each.address === address)?.name ?? '';
  await storeUsedAddress(config.dataDir, { address, name }, certified).catch((error: unknown) =>
    log.warn('advertised address not saved: it may change at the next start', { error }),
  );
}

/** Waits for one of `ends`, or for a reason of the agent's own to stop or restart. */
async function untilEnd(
  agent: Agent,
  { config, run }: { readonly config: CompiledConfig; readonly run: RunAgentOptions },
  ends: readonly Promise<AgentEnd>[],
): Promise<AgentEnd> {
  const moved = Promise.withResolvers<AgentEnd>();
  const onReplaced = (address: string): void => {
    try {
      const { bind } = run.readAgain().config;
      if (![bind.rpc, bind.serf, ...bind.http].includes(address)) moved.resolve('address');
      else agent.log.error('this machine no longer has the configured bind address: change it', { address });
    } catch (error) {
      agent.log.error('this machine has a new address, but the configuration cannot be read', { error });
    }
  };
  // A restart would delete the data of a dev agent.
  const used = config.dev ? [] : [splitHostPort(config.advertised.rpc)?.host ?? '', agent.nodeAddress ?? ''];
  const watch = watchAddresses(used, { clock: systemClock, network: systemNetwork, onReplaced });
  try {
    const alone = agent.joinFailed.catch((): AgentEnd => 'alone');
    const end = await Promise.race([...ends, alone, agent.mustRestart, moved.promise]);
    if (end !== 'removed') return end;

    // The others may never admit it again, and its routes go stale meanwhile. A request to stop still goes first.
    await agent.withdrawIngress();
    return await Promise.race([...ends, end]);
  } finally {
    watch.cancel();
  }
}

function announceEnd({ ui }: CommandContext, end: AgentEnd): void {
  if (end === 'alone') ui.error('==> No server to join was found, shutting down...');
  else if (end === 'interrupted' || end === 'tasks') ui.output('==> Caught signal, shutting down...');
  else if (end === 'left') ui.output('==> Leaving the cluster, shutting down...');
}

interface WatchedProcess {
  readonly endTasks: Promise<true>;
  /** Returns the SIGINT or SIGTERM that was received, except in a planned reboot, where `leave_on_terminate` must not apply. */
  readonly lastSignal: () => NodeJS.Signals | undefined;
  readonly forget: () => void;
}

/** SIGHUP reloads, and SIGUSR2 stops the agent and its tasks. An uncaught exception is logged and exits; tasks survive. */
function watchProcess(agent: Agent): WatchedProcess {
  // The agent logs a failed reload itself.
  const reload = (): void => void agent.reload().catch(() => {});
  const onBug = (error: unknown): void => {
    const { message, stack } = error instanceof Error ? error : new Error(String(error));
    agent.log.error('internal error: the agent exits, its tasks keep running', { error: message, stack });
    process.exit(1);
  };
  const { promise: endTasks, resolve } = Promise.withResolvers<true>();
  const end = (): void => resolve(true);
  let last: NodeJS.Signals | undefined;
  const remember = (signal: NodeJS.Signals): void => {
    last = signal;
  };
  process.prependOnceListener('SIGINT', remember);
  process.prependOnceListener('SIGTERM', remember);
  const stopReloading = onReloadSignal(reload);
  process.on('SIGUSR2', end);
  process.on('uncaughtException', onBug);
  return {
    endTasks,
    lastSignal: () => (rebooter.isRebooting ? undefined : last),
    forget: () => {
      process.off('SIGINT', remember);
      process.off('SIGTERM', remember);
      stopReloading();
      process.off('SIGUSR2', end);
      process.off('uncaughtException', onBug);
    },
  };
}

function summary(config: CompiledConfig, nodeId: string | undefined): string {
  const rows: [string, string][] = [
    ['Advertise Addrs', `HTTP: ${config.advertised.http}; RPC: ${config.advertised.rpc}`],
    [
      'Bind Addrs',
      `HTTP: [${config.bind.http.map((host) => `${host}:${config.ports.http}`).join(' ')}]; RPC: ${config.bind.rpc}:${config.ports.rpc}`,
    ],
    ['Client', String(config.client.enabled)],
    ['Log Level', config.logLevel.toUpperCase()],
    ['Node Id', nodeId ?? 'none'],
    ['Region', `${config.region} (DC: ${config.datacenter})`],
    ['Server', String(config.server.enabled)],
    ['Version', `${readBuildInfo().version} (speaks Nomad ${nomadVersion})`],
  ];
  const width = Math.max(...rows.map(([name]) => name.length));
  const lines = rows.map(([name, value]) => `${name.padStart(width + 1)}: ${value}`);
  return `==> Serai agent configuration:\n\n${lines.join('\n')}\n\n==> Serai agent started! Log data will stream in below:\n`;
}

/** Call it before the agent starts, so that its etcd inherits the priority. */
async function takeCpuPriority({ log }: Agent): Promise<void> {
  const { raiseCpuPriority } = await import('#supervisor');
  try {
    raiseCpuPriority();
  } catch (error) {
    log.debug('the agent has no CPU priority over its tasks', { error });
  }
}
