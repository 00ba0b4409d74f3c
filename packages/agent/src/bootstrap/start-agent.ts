// SPDX-License-Identifier: MPL-2.0
// The agent of a data directory, in the background: started once, found again afterwards.

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Clock } from '#base';
import { AppError } from '#base';
import type { ConnectToAgent } from './agent-access.ts';
import { agentProcess } from './agent-status.ts';
import type { Layout } from './layout.ts';
import { agentEnvironment, type KnownAgent } from './local-agent.ts';
import { launch, selfCommand } from './process/launch.ts';
import type { KnownProcess } from './process/pid-file.ts';
import { askReadiness, type Readiness } from './readiness.ts';

/** Milliseconds after which an agent that may wait for others is left alone. */
const readyMs = 10_000;
/** … until any other has to work: a small machine that is busy takes its time, and nothing is gained by ending it. */
const startMs = 30_000;
/** … and one that joins other servers: the first of them may have to move its state before. */
const joinReadyMs = 60_000;

export interface RunningAgent {
  readonly process: KnownProcess;
  readonly readiness: Readiness;
  /** it ran before this command */
  readonly ranBefore: boolean;
  /** it runs, and does not work before other servers do: the reason; undefined: it works */
  readonly waitsFor: string | undefined;
}

export async function startAgent(
  context: StartAgentDependencies,
  layout: Layout,
  agent: KnownAgent,
): Promise<RunningAgent> {
  const before = await agentProcess(layout);
  const waitsForOthers = holdsStateWithOthers(layout) || isClientThatReturns(layout, agent);
  if (before) {
    try {
      return { ...running(before, await untilReady(context, agent)), ranBefore: true };
    } catch (error) {
      if (!waitsForOthers) throw error;
      return { ...running(before), ranBefore: true, waitsFor: AppError.from(error).message };
    }
  }
  const isEtcd = agent.config.server.state.engine === 'etcd';
  const found: { readiness?: Readiness } = {};
  const { process, waitsFor } = await launch(
    {
      argv: selfCommand(context.program, ['agent', `-config=${layout.configFile}`]),
      env: agentEnvironment(context.env),
      pidFile: layout.pidFile,
      errorFile: layout.errorFile,
      logFile: layout.logFile,
      ready: async () => {
        found.readiness = await askReadiness(agent, context.connect);
        return true;
      },
      timeoutMs: waitsForOthers ? readyMs : isEtcd ? joinReadyMs : startMs,
      mayWait: waitsForOthers,
    },
    context,
  );
  return { ...running(process, found.readiness), waitsFor };
}

function running(process: KnownProcess, readiness?: Readiness): RunningAgent {
  return {
    process,
    readiness: readiness ?? { nodeId: '', nodeName: '' },
    ranBefore: false,
    waitsFor: undefined,
  };
}

/** It has done so before: after a power cut it waits until most of them are back. Alone its etcd has no address for others. */
const holdsStateWithOthers = ({ memberFile }: Layout): boolean =>
  existsSync(memberFile) && !readFileSync(memberFile, 'utf8').includes('"peerUrl":"unix://peer:0"');

/** Its certificate may have ended while all machines were off: then it gets no other before the servers are back. */
const isClientThatReturns = ({ dataDir, tokenFile }: Layout, { config }: KnownAgent): boolean =>
  !config.server.enabled &&
  existsSync(join(dataDir, 'client', 'pki', 'certificate.pem')) &&
  !existsSync(tokenFile);

/** One that was started a moment ago, or is busy, gets its time. */
async function untilReady(
  { clock, signal, connect }: StartAgentDependencies,
  agent: KnownAgent,
): Promise<Readiness> {
  const deadlineMs = clock.monotonicMs() + readyMs;
  for (;;) {
    try {
      return await askReadiness(agent, connect);
    } catch (error) {
      if (clock.monotonicMs() > deadlineMs || signal.aborted) throw error;
    }
    await clock.sleep(200, signal);
  }
}

/** What `startAgent` needs from the calling process. */
export interface StartAgentDependencies {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Path of the Serai launcher or script. */
  readonly program?: string | undefined;
  readonly connect: ConnectToAgent;
}
