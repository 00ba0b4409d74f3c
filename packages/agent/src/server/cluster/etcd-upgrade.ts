// SPDX-License-Identifier: MPL-2.0
// The versions of the servers' etcd members, and their upgrade, one member per call.

import {
  type EtcdStatus,
  make,
  Operator_EtcdStatus,
  Operator_EtcdUpgrade,
  ServerJoin_Etcd,
} from '@serai/api';
import { AppError } from '#base';
import { isNextVersion, planEtcdUpgrade } from '#engine';
import { type Endpoint, endpoint, type Reply } from '../core/endpoint.ts';
import type { ClusterContext } from './context.ts';
import { type ServerEntry, serverEntries } from './server-list.ts';

/** Timeout in milliseconds for a server to report its etcd's version. After it, the server counts as unhealthy. */
const reportTimeoutMs = 5_000;
/** Timeout in milliseconds for a server to try another etcd version and restart with it. */
const changeTimeoutMs = 60_000;

type Report = Reply<typeof ServerJoin_Etcd>;

/** Returns the RPC endpoints that report and upgrade the servers' etcd. */
export function etcdUpgradeEndpoints(context: ClusterContext): readonly Endpoint[] {
  // Two operators must not restart two members at once.
  let isUpgrading = false;
  return [
    endpoint(Operator_EtcdStatus, (_args, { signal }) => etcdStatus(context, signal)),
    endpoint(Operator_EtcdUpgrade, async (_args, { signal }) => {
      if (isUpgrading) throw new AppError('conflict', 'another etcd member is being upgraded');
      isUpgrading = true;
      try {
        await upgradeNext(context, signal);
        return { Index: context.store.index };
      } finally {
        isUpgrading = false;
      }
    }),
  ];
}

/** Reports the version of this server's etcd, after changing it if `version` is set. */
export async function ownEtcd(
  { stateMembers }: Pick<ClusterContext, 'stateMembers'>,
  version: string,
): Promise<Report> {
  const versions = stateMembers?.versions;
  if (!versions)
    throw new AppError('unsupported', 'this region does not run its own etcd: there is nothing to upgrade', {
      status: 400,
    });
  if (version !== '') await versions.change(version);
  const { version: Version, isBundled, bundled, cluster, isHealthy } = await versions.report();
  return {
    Version,
    IsBundled: isBundled,
    Bundled: [...bundled],
    ClusterVersion: cluster,
    Healthy: isHealthy,
  };
}

function ask(
  context: ClusterContext,
  { peer }: ServerEntry,
  Version: string,
  signal: AbortSignal,
): Promise<Report> {
  if (!peer) return ownEtcd(context, Version);
  const timeoutMs = Version === '' ? reportTimeoutMs : changeTimeoutMs;
  const args = make(ServerJoin_Etcd.request, { Version, Region: peer.region });
  return context.calls.to(peer).call(ServerJoin_Etcd, args, { signal, timeoutMs });
}

async function etcdStatus(context: ClusterContext, signal: AbortSignal): Promise<EtcdStatus> {
  // This server is the leader, and goes last.
  const entries = serverEntries(context).toReversed();
  const Servers = await Promise.all(
    entries.map(async (entry) => {
      try {
        const report = await ask(context, entry, '', signal);
        return {
          ...report,
          Name: entry.name,
          Error: report.Healthy ? '' : 'its etcd has no vote or no leader',
        };
      } catch (error) {
        if (!entry.peer) throw error;
        return { ...make(ServerJoin_Etcd.reply, {}), Name: entry.name, Error: AppError.from(error).message };
      }
    }),
  );
  const Steps = planEtcdUpgrade(
    Servers.map((each) => ({
      name: each.Name,
      version: each.Version,
      isBundled: each.IsBundled,
      bundled: each.Bundled ?? [],
    })),
  ).map(({ name, from, to }) => ({ Server: name, From: from, To: to }));
  const members = (await context.stateMembers?.list()) ?? [];
  const unhealthy = Servers.find(({ Error: error }) => error !== '');
  const next = Steps[0]?.To;
  let Blocked = '';
  if (unhealthy) Blocked = `${unhealthy.Name} is not healthy: ${unhealthy.Error}`;
  else if (members.length !== Servers.length)
    Blocked = `etcd has ${members.length} members, but ${Servers.length} servers are known`;
  else if (next !== undefined && !Servers.every(({ ClusterVersion }) => isNextVersion(ClusterVersion, next)))
    Blocked = 'etcd has not yet raised the version of its cluster';
  return { Servers, Steps, Blocked };
}

async function upgradeNext(context: ClusterContext, signal: AbortSignal): Promise<void> {
  const { Steps, Blocked } = await etcdStatus(context, signal);
  if (Blocked !== '') throw new AppError('conflict', Blocked);
  const [step] = Steps ?? [];
  const entry = serverEntries(context).find(({ name }) => name === step?.Server);
  if (step && entry) await ask(context, entry, step.To, signal);
}
