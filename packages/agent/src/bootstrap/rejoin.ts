// SPDX-License-Identifier: MPL-2.0
// A machine that was away while its region got another CA: nobody believes its certificate any more, and it believes nobody's. With a
// new token it comes back as who it was.

import { readFile } from 'node:fs/promises';
import { AppError, UsageError, writeFileAtomic } from '#base';
import { isStranger, parseJoinToken } from '#pki';
import type { BootstrapDependencies } from './dependencies.ts';
import type { Layout } from './layout.ts';
import { type KnownAgent, readAgent } from './local-agent.ts';
import { runningProcess } from './process/pid-file.ts';

/** For an agent that runs to find its new token and use it, in milliseconds. */
const joinMs = 90_000;
const lookMs = 500;

export interface Invitation {
  readonly token: string;
  readonly role: 'client' | 'server';
  /** `host:port` of the RPC */
  readonly server: string;
}

/** The token is where the agent finds it when this resolves, and was used if the agent runs. @throws UsageError when it is no such case */
export async function joinAgain(
  context: BootstrapDependencies,
  layout: Layout,
  invitation: Invitation,
): Promise<void> {
  const { dataDir } = layout;
  const agent = outsider(context, layout);
  const isOutside = async (): Promise<boolean> => {
    const read = (path = ''): Promise<string> => readFile(path, 'utf8').catch(() => '');
    const { caCert, clientCert } = agent?.files ?? {};
    const [caPem, certificatePem] = [await read(caCert), await read(clientCert)];
    if (caPem === '' || certificatePem === '') return false;
    return isStranger(parseJoinToken(invitation.token), { caPem, certificatePem });
  };
  if (!agent || !(await isOutside())) {
    throw new UsageError(
      `${dataDir} belongs to an agent already: "serai up -data-dir=${dataDir}" starts it; another one takes another -data-dir`,
    );
  }
  if (agent.role === 'server') {
    throw new UsageError(
      `${dataDir} belongs to a server, and its region has another CA by now: remove its place ("serai operator raft remove-peer" on another server) and ${dataDir}, then join again`,
    );
  }
  if (!agent.config.client.servers.includes(invitation.server)) {
    throw new UsageError(
      `${dataDir} belongs to an agent that knows other servers (${agent.config.client.servers.join(', ')}): if ${invitation.server} is of the same region, add it to "servers" in ${layout.configFile}; to move to another cluster remove ${dataDir} first`,
    );
  }
  await writeFileAtomic(agent.config.tls.joinTokenFile, `${invitation.token}\n`);
  if (!(await runningProcess(layout.pidFile))) return;
  const { clock, signal, ui } = context;
  ui.output('==> The agent runs, and joins again with this token');
  const untilMs = clock.monotonicMs() + joinMs;
  while (await isOutside()) {
    if (clock.monotonicMs() > untilMs)
      throw new AppError('timeout', `it has not joined after ${joinMs / 1000} s: ${layout.logFile} says why`);
    await clock.sleep(lookMs, signal);
  }
}

/** undefined: it never joined by a token, or its configuration says nothing of use. */
function outsider({ env }: BootstrapDependencies, layout: Layout): KnownAgent | undefined {
  try {
    const agent = readAgent(layout, env);
    return agent.config.tls.joinTokenFile === '' ? undefined : agent;
  } catch {
    return undefined;
  }
}
