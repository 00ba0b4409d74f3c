// SPDX-License-Identifier: MPL-2.0
// What a data directory records about its server's place among the others.

import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { ApiClient, decode, routes, str, struct } from '@serai/api';
import { AppError, poll } from '#base';
import type { ConnectToAgent } from './agent-access.ts';
import { readAgentStatus } from './agent-status.ts';
import type { BootstrapDependencies } from './dependencies.ts';
import type { DataDirLayout } from './layout.ts';
import { describeAgent, readLocalAgent } from './local-agent.ts';

/** How long an obstacle must last before a server is kept from leaving, in milliseconds. Its records lag by seconds. */
const settleMs = 6_000;
const pollMs = 500;

const EtcdMember = struct('EtcdMember', { peerUrl: str });

/** Whether the server has etcd peers, so that it waits for a quorum after a power loss. A lone member has no peer URL. */
export function hasEtcdPeers({ memberFile }: DataDirLayout): boolean {
  if (!existsSync(memberFile)) return false;
  try {
    return decode(EtcdMember, JSON.parse(readFileSync(memberFile, 'utf8'))).peerUrl !== 'unix://peer:0';
  } catch {
    // The agent reports a damaged file when it starts.
    return true;
  }
}

/** Whether the server has left its cluster, or knows that it was removed. */
export function hasLeftCluster({ memberFile }: DataDirLayout): boolean {
  return existsSync(memberFile) && readFileSync(memberFile, 'utf8').includes('"lost":true');
}

/** Whether the server knows that the others have removed it, as opposed to having left. */
export function wasRemovedFromCluster({ memberFile }: DataDirLayout): boolean {
  return existsSync(memberFile) && readFileSync(memberFile, 'utf8').includes('"removed":true');
}

/**
 * Returns how many servers share the state in a data directory, as its server last knew. It is 0 for a client, a server
 * that has left, and one with an external etcd.
 */
export function stateCopies(layout: DataDirLayout): number {
  const { dataDir, memberFile } = layout;
  if (!existsSync(memberFile)) return existsSync(join(dataDir, 'server', 'state')) ? 1 : 0;
  if (hasLeftCluster(layout)) return 0;
  if (!hasEtcdPeers(layout)) return 1;
  try {
    const peers: unknown = JSON.parse(readFileSync(join(dirname(memberFile), 'peers.json'), 'utf8'));
    return Array.isArray(peers) && peers.length > 0 ? peers.length : 2;
  } catch {
    // An older data directory has no record of its peers, so assume that it has one.
    return 2;
  }
}

/** Why a server can't leave its cluster. */
interface LeaveObstacle {
  readonly text: string;
  /** Whether it knows of no working cluster. Otherwise one exists, and needs this member. */
  readonly isCutOff: boolean;
}

/** Returns why a server can't leave. `live` counts the running servers, and `copies` all of them, with this one. */
export function leaveObstacle(of: {
  hasLeader: boolean;
  live: number;
  copies: number;
}): LeaveObstacle | undefined {
  if (!of.hasLeader) return { text: 'the servers have no leader', isCutOff: true };
  const others = Math.max(of.copies, of.live) - 1;
  const running = of.live - 1;
  if (others === 0) return { text: 'it is the only one', isCutOff: false };
  if (running > others / 2) return undefined;
  const text = `only ${running} of the other ${others} servers are running, which is no quorum. Start the rest, or remove them with "serai node remove"`;
  return { text, isCutOff: false };
}

/** Asks a running server whether the others can go on without it. Returns why not, or undefined if they can. */
export async function whyServerMustStay(
  context: Pick<BootstrapDependencies, 'clock' | 'signal' | 'env'> & { readonly connect: ConnectToAgent },
  layout: DataDirLayout,
): Promise<LeaveObstacle | undefined> {
  const { clock, signal, env, connect } = context;
  const ask = async (copies: number): Promise<LeaveObstacle | undefined> => {
    const status = readAgentStatus(layout);
    const transport = connect(status ? describeAgent(status.config, layout) : readLocalAgent(layout, env));
    try {
      const client = new ApiClient({}, { transport: transport.send });
      const hasLeader = (await client.value(routes.status.leader, {})) !== '';
      const live = (await client.value(routes.status.peers, {}))?.length ?? 1;
      return leaveObstacle({ hasLeader, live, copies });
    } finally {
      transport.close();
    }
  };
  const unreachable = (error: unknown) => ({
    text: `its agent does not respond: ${AppError.from(error).message}`,
    isCutOff: true,
  });
  let obstacle: LeaveObstacle | undefined;
  await poll({ clock, signal }, { everyMs: pollMs, forMs: settleMs }, async () => {
    const copies = stateCopies(layout);
    obstacle = copies > 0 ? await ask(copies).catch(unreachable) : undefined;
    return obstacle === undefined || copies === 1;
  });
  return obstacle;
}
