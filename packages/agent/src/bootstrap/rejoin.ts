// SPDX-License-Identifier: MPL-2.0
// Rejoins a client that was offline while its region replaced the CA, or for so long that the region forgot its key.
// With a new join token it keeps its node ID.

import { X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { AppError, poll, UsageError, writeFileAtomic } from '#base';
import { chainsToOtherCa, parseJoinToken } from '#pki';
import type { BootstrapDependencies } from './dependencies.ts';
import type { DataDirLayout } from './layout.ts';
import { type LocalAgent, readLocalAgent } from './local-agent.ts';
import { runningProcess } from './process/pid-file.ts';

/** How long to wait for a running agent to use its new token, in milliseconds. */
const joinMs = 90_000;
const pollMs = 500;

/** A join token and the server to present it to. */
interface JoinTarget {
  readonly token: string;
  readonly role: 'client' | 'server';
  /** The server's RPC address, as `host:port`. */
  readonly server: string;
}

/**
 * Gives a new join token to a client whose certificate is no longer accepted. If the agent is running, waits until it rejoins.
 * `lastCheck` may throw before anything changes.
 * @throws UsageError if the data directory does not belong to such a client
 */
export async function rejoinWithToken(
  context: BootstrapDependencies,
  layout: DataDirLayout,
  invitation: JoinTarget,
  lastCheck: () => void,
): Promise<void> {
  const { dataDir } = layout;
  const reset = `"serai reset -data-dir=${dataDir}"`;
  const agent = outsider(context, layout);
  const isOutside = async (): Promise<boolean> => {
    const read = (path = ''): Promise<string> => readFile(path, 'utf8').catch(() => '');
    const { caCert, clientCert } = agent?.files ?? {};
    const caPem = await read(caCert);
    const certificatePem = await read(clientCert);
    if (caPem === '' || certificatePem === '') return false;
    const hasExpired = new X509Certificate(certificatePem).validToDate.getTime() <= context.clock.nowMs();
    if (hasExpired && agent?.role === 'client') return true;
    return chainsToOtherCa(parseJoinToken(invitation.token), { caPem, certificatePem });
  };
  if (!agent || !(await isOutside())) {
    throw new UsageError(
      `${dataDir} belongs to an agent already: start it with "serai up -data-dir=${dataDir}", or choose another -data-dir. To join as a new node, as after a revocation, first run ${reset}`,
    );
  }
  if (agent.role === 'server') {
    throw new UsageError(
      `${dataDir} belongs to a server, and this token is for another CA than the server's. Nothing was changed. Check that the token is from this server's cluster, and that this is the right machine. Only if that cluster has replaced its CA while this server was down, run "serai node remove" on another server and ${reset} here, and join again`,
    );
  }
  if (!agent.config.client.servers.includes(invitation.server)) {
    throw new UsageError(
      `${dataDir} belongs to an agent that knows other servers (${agent.config.client.servers.join(', ')}): if ${invitation.server} is in the same region, add it to "servers" in ${layout.configFile}; to move to another cluster, first run ${reset}`,
    );
  }
  lastCheck();
  await writeFileAtomic(agent.config.tls.joinTokenFile, `${invitation.token}\n`);
  if (!(await runningProcess(layout.pidFile))) return;
  context.ui.output('==> The running agent is rejoining with this token');
  if (!(await poll(context, { everyMs: pollMs, forMs: joinMs }, async () => !(await isOutside()))))
    throw new AppError('timeout', `the agent has not joined after ${joinMs / 1000} s: see ${layout.logFile}`);
}

/** Returns the agent of the data directory if its configuration is valid and it joined with a token. */
function outsider({ env }: BootstrapDependencies, layout: DataDirLayout): LocalAgent | undefined {
  try {
    const agent = readLocalAgent(layout, env);
    return agent.config.tls.joinTokenFile === '' ? undefined : agent;
  } catch {
    return undefined;
  }
}
