// SPDX-License-Identifier: MPL-2.0
// Whether the servers can spare one of them now. Reboots, removals and CA rotations ask here, on the leader. An upgrade
// also works with servers of the previous release, so its command calls `canSpareServer` itself.

import { machineLockPath } from '@serai/api';
import { canSpareServer } from '#model';
import { findVariable, type StateReader } from '#state';
import { openReboot } from '../core/reboot-turn.ts';
import type { ClusterContext } from './context.ts';
import { serverHealth } from './server-health.ts';

/** Returns why the servers can't do without each of these for a while, one at a time, or ''. */
export async function quorumObstacle(
  context: ClusterContext,
  serverIds: readonly string[],
  signal: AbortSignal,
): Promise<string> {
  if (serverIds.length === 0) return '';
  const servers = (await serverHealth(context, signal)).Servers ?? [];
  // The servers' health lags behind etcd's members while one joins or leaves.
  const voters = await context.stateMembers?.list().catch(() => null);
  if (voters === null) return 'etcd does not respond';

  const count = Math.max(servers.length, voters?.length ?? 0);
  if (serverIds.every((id) => canSpareServer(servers, id, count))) return '';
  return 'too few other servers are healthy to keep the quorum: see "serai operator autopilot health"';
}

/** Returns the reboot that is under way, or ''. */
export function rebootUnderWay(state: StateReader): string {
  const id = openReboot(state)?.ID.slice(0, 8);
  return id ? `a reboot of machines is under way: run "serai operation follow ${id}"` : '';
}

/** Returns which maintenance of machines is under way, or ''. */
export function maintenanceUnderWay(state: StateReader): string {
  const isLocked = findVariable(state, { namespace: 'default', path: machineLockPath })?.Lock;
  return (
    rebootUnderWay(state) ||
    (isLocked ? '"serai machine upgrade", "add" or "remove" is running: let it finish' : '')
  );
}
