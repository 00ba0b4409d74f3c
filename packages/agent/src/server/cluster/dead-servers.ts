// SPDX-License-Identifier: MPL-2.0
// Autopilot's dead server cleanup: removes servers that left, and failed servers that have been replaced.

import type { CoreContext } from '../core/context.ts';
import { isRebooting } from '../core/reboot-turn.ts';
import type { ClusterContext } from './context.ts';
import type { Peer } from './peers.ts';
import { forgottenServers } from './server-health.ts';
import { removeServer, serverEntries } from './server-list.ts';
import type { StateMembers } from './state-members.ts';

type Context = CoreContext & Pick<ClusterContext, 'servers' | 'serverReports' | 'stateMembers'>;

/** The server counts that decide whether autopilot may remove a failed server. */
interface ServerCounts {
  /** All members, including failed ones. */
  readonly total: number;
  readonly alive: number;
  /** Autopilot's `MinQuorum`, or 0. */
  readonly minQuorum: number;
}

/** Time that a leaving server gets to remove itself from etcd, in milliseconds. */
const leaveGraceMs = 30_000;
/** Minimum number of servers to keep. Fewer would not survive the next failure. */
const smallestGroup = 3;

/**
 * Whether autopilot may remove one failed server from the etcd cluster, because that improves fault tolerance. That
 * holds only for an even member count: with an odd count nothing is gained, and the server could no longer simply
 * return.
 */
export function mayRemoveFailedServer({ total, alive, minQuorum }: ServerCounts): boolean {
  return total % 2 === 0 && total - 1 >= Math.max(smallestGroup, minQuorum) && alive > total / 2;
}

/** Removes servers that left, and at most one failed server. The leader calls it periodically. */
export async function cleanUpDeadServers(context: Context): Promise<void> {
  if (!context.stateMembers) return;
  await removeThoseThatLeft(context, context.stateMembers);
  const config = context.store.snapshot().autopilotConfig();
  if (!config.CleanupDeadServers) return;
  const entries = serverEntries(context);
  const gone = entries.filter(({ status }) => status === 'failed');
  const census = { total: entries.length, alive: entries.length - gone.length, minQuorum: config.MinQuorum };
  if (gone.length === 0) return await removeForgotten(context, context.stateMembers, census);
  const peer = gone.find(
    (each) => each.peer !== undefined && !isRebooting(context.store.snapshot(), each.id),
  )?.peer;
  if (!peer || !mayRemoveFailedServer(census)) return;
  context.log.info('removing a failed server that has been replaced', { server: peer.name });
  await removeServer(context, peer);
}

/** Removes a server that gossip has forgotten, once another waits to join. etcd admits none beside it. */
async function removeForgotten(
  context: Context,
  stateMembers: StateMembers,
  census: ServerCounts,
): Promise<void> {
  const forgotten = forgottenServers(context);
  const server = forgotten.find(({ ID }) => !isRebooting(context.store.snapshot(), ID));
  if (!server || !mayRemoveFailedServer({ ...census, total: census.total + forgotten.length })) return;

  const inEtcd = (await stateMembers.list()).map(({ name }) => name);
  if (context.servers.livePeers.every(({ id }) => inEtcd.includes(id))) return;
  context.log.info('removing a failed server that has been replaced', { server: server.Name });
  await stateMembers.remove(server.ID);
}

/** Removes a server that left without removing itself, for example after a force-leave. */
async function removeThoseThatLeft(
  { servers, log, clock }: Context,
  stateMembers: StateMembers,
): Promise<void> {
  const isOver = ({ id }: Peer): boolean =>
    clock.nowMs() - Date.parse(servers.stableSince(id)) >= leaveGraceMs;
  const left = servers.left.filter(isOver);
  if (left.length === 0) return;
  const storageMembers = await stateMembers.list();
  const peer = left.find(({ id }) => storageMembers.some(({ name }) => name === id));
  if (!peer) return;
  log.info('removing a server that left', { server: peer.name });
  await stateMembers.remove(peer.id);
}
