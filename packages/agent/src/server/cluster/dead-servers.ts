// SPDX-License-Identifier: MPL-2.0
// Servers that failed: their leadership is taken over at once, and their place is given up when another has come.

import type { CoreContext } from '../core/context.ts';
import type { ClusterContext } from './context.ts';
import type { Peer } from './peers.ts';
import { removeServer, serverEntries } from './server-list.ts';
import type { StateMembers } from './state-members.ts';

type Context = CoreContext & Pick<ClusterContext, 'servers' | 'stateMembers'>;

export interface Census {
  /** servers that have a place, the failed ones too */
  readonly total: number;
  readonly alive: number;
  /** of the autopilot's configuration; 0: none */
  readonly minQuorum: number;
}

/** For a server that leaves to give up its place itself. Milliseconds. */
const leaveGraceMs = 30_000;
/** Fewer would not survive the next failure. */
const smallestGroup = 3;

/**
 * Whether one failed server may go: only where that makes the region safer. With an even number of places one dead place
 * less means that one more may fail; with an odd number nothing would be won, and the server could not simply come back.
 */
export function mayRemove({ total, alive, minQuorum }: Census): boolean {
  return total % 2 === 0 && total - 1 >= Math.max(smallestGroup, minQuorum) && alive > total / 2;
}

/** For the leader, now and then: at most one at a time. */
export async function cleanUpServers(context: Context): Promise<void> {
  if (!context.stateMembers) return;
  await removeThoseThatLeft(context, context.stateMembers);
  const config = context.store.snapshot().autopilotConfig();
  if (!config.CleanupDeadServers) return;
  const entries = serverEntries(context);
  const gone = entries.filter(({ status }) => status === 'failed');
  const census = { total: entries.length, alive: entries.length - gone.length, minQuorum: config.MinQuorum };
  const peer = gone.find((each) => each.peer !== undefined)?.peer;
  if (!peer || !mayRemove(census)) return;
  context.log.info('another server has taken the place of one that failed', { server: peer.name });
  await removeServer(context, peer);
}

/** Most give up their place themselves. Those that were told to go, or could not, are not waited for either. */
async function removeThoseThatLeft(
  { servers, log, clock }: Context,
  stateMembers: StateMembers,
): Promise<void> {
  const isOver = ({ id }: Peer): boolean =>
    clock.nowMs() - Date.parse(servers.stableSince(id)) >= leaveGraceMs;
  const left = servers.left.filter(isOver);
  if (left.length === 0) return;
  const holders = await stateMembers.list();
  const peer = left.find(({ id }) => holders.some(({ name }) => name === id));
  if (!peer) return;
  log.info('a server that left gives up its place', { server: peer.name });
  await stateMembers.remove(peer.id);
}
