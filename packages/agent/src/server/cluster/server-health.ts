// SPDX-License-Identifier: MPL-2.0
// Server health in the form of Nomad's autopilot.

import { make, type OperatorHealthReply, parseDuration, ServerHealth, Status_RaftStats } from '@serai/api';
import { AppError } from '#base';
import type { ClusterContext } from './context.ts';
import { raftStats } from './self.ts';
import { type ServerEntry, serverEntries } from './server-list.ts';

/** Timeout for checking that a server responds, in milliseconds. */
const healthTimeoutMs = 2_000;

type Context = Omit<ClusterContext, 'diagnostics' | 'tlsStatus'>;
type Stats = Awaited<ReturnType<typeof raftStats>>;

/** Queries every server of the region and returns their health and the failure tolerance. */
export async function serverHealth(context: Context, signal: AbortSignal): Promise<OperatorHealthReply> {
  const config = context.store.snapshot().autopilotConfig();
  const known = await Promise.all(
    serverEntries(context).map(async (entry): Promise<ServerHealth> => {
      const stats = await statsOf(context, entry, signal);
      const lastContact = parseDuration(stats?.LastContact ?? '') ?? 0;
      const behind = context.store.index - (stats?.LastIndex ?? 0);
      // Allow for the interval between a follower's contacts with the leader.
      const contactNs = Math.max(config.LastContactThreshold, minContactNs);
      const { unreachableFrom = [] } = context.serverReports.all.find(({ id }) => id === entry.id) ?? {};
      const conditions = [
        ...(stats?.Troubles ?? []),
        ...unreachableFrom.map((name) => ({ Stops: true, Text: `${name} cannot reach it` })),
      ];
      const works = !conditions.some(({ Stops }) => Stops);
      const healthy =
        works && stats !== undefined && lastContact <= contactNs && behind <= config.MaxTrailingLogs;
      return {
        ID: entry.id,
        Name: entry.name,
        Address: entry.address,
        SerfStatus: entry.status,
        Version: entry.build,
        Leader: entry.leads,
        LastContact: lastContact,
        LastTerm: stats?.LastTerm ?? 0,
        LastIndex: stats?.LastIndex ?? 0,
        Healthy: entry.peer === undefined ? works && context.isLeader() : healthy,
        Voter: true,
        StableSince: context.servers.stableSince(entry.id),
        Troubles: conditions.map(({ Text }) => Text),
      };
    }),
  );
  const Servers = [...known, ...forgottenServers(context)];
  const well = Servers.filter(({ Healthy }) => Healthy).length;
  const needed = Math.floor(Servers.length / 2) + 1;
  return {
    Healthy: well === Servers.length,
    FailureTolerance: Math.max(0, well - needed),
    Servers,
  };
}

/** Gossip forgets a server that has been away for long, but it still counts toward the quorum. */
export function forgottenServers({
  serverReports,
  servers,
}: Pick<Context, 'serverReports' | 'servers'>): ServerHealth[] {
  const inGossip = [...servers.members, ...servers.left].map(({ id }) => id);
  return serverReports.all.flatMap(({ id, name, downSinceMs }) => {
    if (downSinceMs === undefined || inGossip.includes(id)) return [];
    const StableSince = new Date(downSinceMs).toISOString();
    return make(ServerHealth, { ID: id, Name: name, SerfStatus: 'failed', Voter: true, StableSince });
  });
}

/** Publishes the servers' health and the failure tolerance as Nomad's autopilot gauges. */
export async function publishServerHealth(context: Context, signal: AbortSignal): Promise<void> {
  const { Healthy, FailureTolerance } = await serverHealth(context, signal);
  if (signal.aborted) return;
  context.metrics.gauge('nomad.nomad.autopilot.healthy', Number(Healthy));
  context.metrics.gauge('nomad.nomad.autopilot.failure_tolerance', FailureTolerance);
}

/** Lower bound for `LastContactThreshold`, in nanoseconds. */
const minContactNs = 2_500_000_000;

/** Whether a server responds to RPC. A permission error counts as a response. */
export async function isServerResponding(
  { calls }: Context,
  { peer }: ServerEntry,
  signal: AbortSignal,
): Promise<boolean> {
  if (!peer) return true;
  try {
    const args = make(Status_RaftStats.request, { Region: peer.region });
    await calls.to(peer).call(Status_RaftStats, args, { signal, timeoutMs: healthTimeoutMs });
    return true;
  } catch (error) {
    return AppError.from(error).code === 'denied';
  }
}

function statsOf(context: Context, { peer }: ServerEntry, signal: AbortSignal): Promise<Stats | undefined> {
  return peer ? context.serverReports.query(peer, signal) : raftStats(context);
}
