// SPDX-License-Identifier: MPL-2.0
// Starts the agent of a data directory as a service or in the background, or finds the one that is running.

import { existsSync } from 'node:fs';
import { chmod } from 'node:fs/promises';
import { join } from 'node:path';
import { AppError, type Clock, retry } from '#base';
import type { ConnectToAgent } from './agent-access.ts';
import { agentProcess, readAgentStatus, runsOwnFile } from './agent-status.ts';
import type { DataDirLayout } from './layout.ts';
import { agentEnvironment, type LocalAgent } from './local-agent.ts';
import { hasEtcdPeers } from './membership.ts';
import { launchInBackground, selfCommand } from './process/launch.ts';
import { type IdentifiedProcess, removePidFile, writePidFile } from './process/pid-file.ts';
import { processIdentity } from './process/process-identity.ts';
import { ReadinessDeadline } from './process/readiness-deadline.ts';
import { checkReadiness, type Readiness } from './readiness.ts';
import { serviceEnvironment } from './service/plan.ts';
import { AgentService } from './service/service.ts';

/** How long to wait for an agent that may be waiting for other servers, in milliseconds. It is then left running. */
const readyMs = 10_000;
/** How long a responding agent has to write its status file, in milliseconds. On a full disk it never does. */
const statusMs = 5_000;
/** How long any other agent has to become ready, in milliseconds. A small, busy machine can be slow. */
const startMs = 300_000;
/** How long an agent that is left running afterward has for its own startup, in milliseconds. */
const ownStartMs = 60_000;
/** How long a joining server has to become ready, in milliseconds. The first server may have to move its state. */
const joinReadyMs = 60_000;

/** An agent process that the CLI started in the background or found running, and whether it is ready. */
export interface BackgroundAgent {
  readonly process: IdentifiedProcess;
  readonly readiness: Readiness;
  /** It was already running. */
  readonly ranBefore: boolean;
  /** What it is waiting for; undefined if it is ready. */
  readonly waitsFor: string | undefined;
  /** It is not ready for a reason of its own, not because of other servers. */
  readonly isStarting: boolean;
  /** Whether it starts at boot, or why not. */
  readonly atBoot: string;
  /** Returns the error output of a start by this command. */
  readonly output: () => Promise<string>;
}

type RunningAgent = Omit<BackgroundAgent, 'atBoot'>;

/** Starts the agent unless it is running, makes it start at boot where that is possible, and waits until it is ready. */
export async function startAgent(
  context: StartAgentDependencies,
  layout: DataDirLayout,
  agent: LocalAgent,
): Promise<BackgroundAgent> {
  const { config } = agent;
  const service = await AgentService.find(layout, context.program ?? '');
  if (typeof service === 'string')
    return { ...(await startOrFind(context, layout, { agent })), atBoot: `NO: ${service}` };
  // An agent with its own configuration files has its own way to start.
  if (!runsOwnFile(config, layout))
    return { ...(await startOrFind(context, layout, { agent })), atBoot: 'not set up by "serai up"' };
  const passedOn = config.client.artifact.setEnvironmentVariables.split(',').map((name) => name.trim());
  const atBoot = await service.enable(serviceEnvironment(agentEnvironment(context.env, config), passedOn));
  const starter = { pid: process.pid, identity: processIdentity(process.pid) ?? '' };
  await writePidFile(layout.starterFile, starter);
  try {
    // The service may run as another user.
    await chmod(layout.starterFile, 0o644);
    return { ...(await startOrFind(context, layout, { agent, service })), atBoot };
  } finally {
    await removePidFile(layout.starterFile, starter);
  }
}

async function startOrFind(
  context: StartAgentDependencies,
  layout: DataDirLayout,
  { agent, service }: { readonly agent: LocalAgent; readonly service?: AgentService },
): Promise<RunningAgent> {
  const before = await agentProcess(layout);
  const waitsForOthers = hasEtcdPeers(layout) || isReturningClient(layout, agent);
  if (before) {
    const files = readAgentStatus(layout)?.config.files;
    if (files && files.join() !== agent.config.files.join())
      throw new AppError(
        'conflict',
        `an agent with another configuration (pid ${before.pid}) has just started in ${layout.dataDir}: run this command again`,
      );
    const deadline = new ReadinessDeadline(context.clock, { timeoutMs: readyMs, startTimeoutMs: ownStartMs });
    try {
      return { ...running(before, await untilReady(context, agent, deadline)), ranBefore: true };
    } catch (error) {
      if (!waitsForOthers) throw error;
      return {
        ...running(before),
        ranBefore: true,
        waitsFor: AppError.from(error).message,
        isStarting: deadline.isStarting,
      };
    }
  }
  const isEtcd = agent.config.server.state.engine === 'etcd';
  const found: { readiness?: Readiness; sinceMs?: number } = {};
  const { process: started, ...launched } = await launchInBackground(
    {
      argv: selfCommand(context.program, ['agent', `-config=${layout.configFile}`]),
      env: agentEnvironment(context.env, agent.config),
      service,
      pidFile: layout.pidFile,
      errorFile: layout.errorFile,
      logFile: layout.logFile,
      ready: async (pid) => {
        const readiness = await checkReadiness(agent, context.connect, context.clock.nowMs());
        // The response may come from an agent that a service manager is starting, to which ours will lose the lock.
        const owner = readAgentStatus(layout)?.process.pid;
        found.sinceMs ??= context.clock.monotonicMs();
        const isOurs =
          owner === undefined ? context.clock.monotonicMs() - found.sinceMs > statusMs : owner === pid;
        if (isOurs) found.readiness = readiness;
        return isOurs;
      },
      timeoutMs: waitsForOthers ? readyMs : isEtcd ? joinReadyMs : startMs,
      startTimeoutMs: waitsForOthers ? ownStartMs : 0,
      mayWait: waitsForOthers,
    },
    context,
  );
  return { ...running(started, found.readiness), ...launched };
}

function running(process: IdentifiedProcess, readiness?: Readiness): RunningAgent {
  return {
    output: async () => '',
    process,
    readiness: readiness ?? { nodeId: '', nodeName: '' },
    ranBefore: false,
    waitsFor: undefined,
    isStarting: false,
  };
}

/** Whether the client joined before. If its certificate has expired, it must wait for the servers to return. */
const isReturningClient = ({ dataDir, tokenFile }: DataDirLayout, { config }: LocalAgent): boolean =>
  !config.server.enabled &&
  existsSync(join(dataDir, 'client', 'pki', 'certificate.pem')) &&
  !existsSync(tokenFile);

/** Waits for an agent that was just started or is busy. */
async function untilReady(
  { clock, signal, connect }: StartAgentDependencies,
  agent: LocalAgent,
  deadline: ReadinessDeadline,
): Promise<Readiness> {
  const when = (error: unknown): boolean => {
    deadline.recordFailure(error);
    return !deadline.hasPassed && !signal.aborted;
  };
  return await retry({ clock, signal }, { everyMs: 200, when }, () =>
    checkReadiness(agent, connect, clock.nowMs()),
  );
}

/** What `startAgent` needs from the calling process. */
interface StartAgentDependencies {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Path of the Serai launcher or script. */
  readonly program?: string | undefined;
  readonly connect: ConnectToAgent;
}
