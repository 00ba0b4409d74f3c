// SPDX-License-Identifier: MPL-2.0
// Attention issues for servers.

import { shellQuote } from '#base';
import type { ReplicationFailure } from '../../acl/regions/replication-status.ts';
import { etcdCondition } from '../../cluster/leadership/self-check.ts';
import type { Peer } from '../../cluster/peers.ts';
import type { ServerReport } from '../../cluster/server-reports.ts';
import { conditionIssue } from './conditions.ts';
import { downMachineAdvice, type Issue } from './issue.ts';
import { ofKind } from './kinds.ts';

/** How long ACL replication may fail before it is reported, in milliseconds. An election in the other region takes less. */
const replicationGraceMs = 30_000;

/** The period in which leader changes are counted, in milliseconds. */
const leaderChangeWindowMs = 15 * 60_000;
/** The number of leader changes in that period from which they are reported. */
const manyLeaderChanges = 5;
/** Time in milliseconds in which the servers hand over their leadership in turn, to restart etcd with a new root CA. */
const newRootRestartsMs = 120_000;

/** The status of the region's servers, as the attention checks inspect it. */
interface ServersView {
  readonly region: string;
  /** False with an external etcd, where one server is enough. */
  readonly runsEtcd: boolean;
  /** The live and failed servers, starting with this one. */
  readonly reports: readonly ServerReport[];
  readonly noQuorumSinceMs: number | undefined;
  readonly isRevoked: (id: string) => boolean;
}

/**
 * Returns problems for the operator's attention list: a lost quorum, servers that are down or revoked, the conditions of
 * all servers, and a pair of servers, which tolerates no failure.
 */
export function serverIssues(view: ServersView): readonly Issue[] {
  const { region, runsEtcd, reports, noQuorumSinceMs, isRevoked } = view;
  const servers = reports.map((each) => ({
    ...each,
    name: withoutRegion(each.name, region),
    unreachableFrom: (each.unreachableFrom ?? []).map((name) => withoutRegion(name, region)),
  }));
  // A revocation removes the server from etcd, but not from gossip.
  const voters = servers.filter(({ id }) => !isRevoked(id));
  const healthy = voters.filter(
    ({ downSinceMs, conditions, unreachableFrom }) =>
      downSinceMs === undefined &&
      unreachableFrom.length === 0 &&
      !conditions.some(({ kind }) => kind === 'failure'),
  );
  const tolerance = toleranceText(healthy.length, voters.length);
  const issues = servers.flatMap((server): Issue[] => {
    const { id, name, conditions, downSinceMs } = server;
    const unreachable = unreachableIssues(server, tolerance);
    // Without a quorum, no server can be removed.
    if (isRevoked(id) || (downSinceMs !== undefined && unreachable.length === 0))
      return noQuorumSinceMs === undefined ? [lostServerIssue(server, isRevoked(id), tolerance)] : [];
    const command = 'serai operator autopilot health';
    const agent = { kind: 'server-trouble', object: 'server', id, name, command } as const;
    return conditions
      .filter((each) => noQuorumSinceMs === undefined || each.id !== etcdCondition)
      .map((each) => conditionIssue(agent, each, each.kind === 'failure' ? tolerance : ''))
      .concat(unreachable);
  });
  if (noQuorumSinceMs !== undefined) return [noQuorumIssue(servers, noQuorumSinceMs), ...issues];
  return runsEtcd && servers.length === 2 && healthy.length === 2 ? [...issues, twoServersIssue] : issues;
}

const withoutRegion = (name: string, region: string): string =>
  name.endsWith(`.${region}`) ? name.slice(0, -region.length - 1) : name;

function toleranceText(healthy: number, all: number): string {
  if (all === 1) return 'the cluster has only one server';
  const spare = healthy - (Math.floor(all / 2) + 1);
  const count = `${healthy} of ${all} servers are healthy`;
  if (spare < 0) return count;
  return spare > 0
    ? `${count}: the cluster can lose ${spare} more`
    : `${count}: one more failure loses quorum and stops all writes`;
}

function lostServerIssue(
  { id, name, downSinceMs = 0 }: ServerReport,
  isRevoked: boolean,
  why: string,
): Issue {
  return {
    ...ofKind('server-failed'),
    object: 'server',
    id,
    name,
    what: `Server ${name} ${isRevoked ? 'was revoked' : 'is not responding'}`,
    why,
    ...(isRevoked
      ? { next: 'remove it and join a replacement', command: `serai node remove ${shellQuote(name)}` }
      : downMachineAdvice(name)),
    sinceMs: downSinceMs,
  };
}

function unreachableIssues({ id, name, unreachableFrom = [] }: ServerReport, tolerance: string): Issue[] {
  if (unreachableFrom.length === 0) return [];
  return [
    {
      kind: 'server-trouble',
      object: 'server',
      part: 'rpc',
      severity: 'high',
      id,
      name,
      what: `Server ${name} cannot be reached from ${unreachableFrom.join(', ')}`,
      why: `it runs, but every server must reach every other; ${tolerance}`,
      next: `allow the servers' ports in the firewalls, or run "serai up -advertise=<address>" on ${name}, with an address that all servers reach. For its tasks outside cluster mode, change client.network_interface too, which makes their ports public if that interface is`,
      command: 'serai server members',
      sinceMs: 0,
    },
  ];
}

function noQuorumIssue([self, ...others]: readonly ServerReport[], sinceMs: number): Issue {
  const down = others.filter(({ downSinceMs }) => downSinceMs !== undefined).map(({ name }) => name);
  return {
    ...ofKind('no-quorum'),
    object: 'server',
    id: self?.id ?? '',
    name: self?.name ?? '',
    what: `Server ${self?.name} has no quorum`,
    why: `it reaches neither etcd nor a leader${down.length > 0 ? ` (not responding: ${down.join(', ')})` : ''}. Tasks keep running, but it can't change or reschedule anything, and its other issues may be out of date`,
    next: 'run "serai up" on the servers that are down, or restore the network. Only if half or more are lost for good, read "serai server recover-state -help"',
    command: 'serai server members',
    sinceMs,
  };
}

const twoServersIssue: Issue = {
  ...ofKind('server-redundancy'),
  object: 'server',
  id: '',
  name: '',
  what: 'The cluster has two servers, and tolerates no failure',
  why: 'if either one fails, the other has no quorum and all writes stop',
  next: 'join a third server',
  command: 'serai join-token create -role=server',
  sinceMs: 0,
};

/**
 * Returns the problem of a leadership that keeps moving. Restarting each of the `servers` once does not raise it, and
 * neither do the restarts of etcd that follow the creation of a root CA at `newRootMs`.
 */
export function leaderChangeIssues(
  allMs: readonly number[],
  servers: number,
  newRootMs?: number,
): readonly Issue[] {
  const changesMs = allMs.filter((ms) => !newRootMs || ms < newRootMs || ms > newRootMs + newRootRestartsMs);
  const count = Math.max(manyLeaderChanges, servers + 1);
  const firstMs = changesMs.at(-count);
  const lastMs = changesMs.at(-1) ?? 0;
  if (firstMs === undefined || lastMs - firstMs > leaderChangeWindowMs) return [];
  return [
    {
      ...ofKind('leader-flapping'),
      object: 'server',
      id: '',
      name: '',
      what: 'The leader keeps changing',
      why: `it changed ${count} times within ${leaderChangeWindowMs / 60_000} minutes. Writes and scheduling pause at each change`,
      next: "check the servers' logs for restarts, and their disks, CPU and network for overload",
      command: 'serai operator autopilot health',
      sinceMs: firstMs,
      goneMs: lastMs + leaderChangeWindowMs,
    },
  ];
}

/** Returns the problem of a leader that can't replicate ACLs from the authoritative region, if it has it. */
export function replicationIssues(
  self: Pick<Issue, 'id' | 'name'>,
  failure: ReplicationFailure | undefined,
): readonly Issue[] {
  if (!failure) return [];
  const { region, reason, sinceMs } = failure;
  return [
    {
      ...ofKind('acl-replication-failing'),
      object: 'server',
      ...self,
      what: `Server ${self.name} cannot replicate ACLs from region ${region}`,
      why: `${reason}. Tokens that were deleted there still work here`,
      next: 'check that the region is reachable, and that acl.replication_token is a valid global management token on every server',
      command: 'serai server members',
      sinceMs,
      fromMs: sinceMs + replicationGraceMs,
    },
  ];
}

/** Returns a problem for each server that does not replicate ACLs, although another server of its `region` does. */
export function unreplicatingServerIssues(
  region: string,
  servers: readonly Pick<Peer, 'id' | 'name' | 'authoritativeRegion'>[],
): readonly Issue[] {
  const source = servers.find(
    ({ authoritativeRegion = region }) => authoritativeRegion !== region,
  )?.authoritativeRegion;
  if (source === undefined) return [];
  return servers
    .filter(({ authoritativeRegion }) => authoritativeRegion === region)
    .map(({ id, name }) => ({
      ...ofKind('acl-replication-unconfigured'),
      object: 'server',
      id,
      name,
      what: `Server ${name} is not configured to replicate ACLs from region ${source}`,
      why: 'other servers of its region are. While it leads, tokens that were deleted there still work here',
      next: 'copy server.authoritative_region and acl.replication_token from their configuration, and restart it',
      command: 'serai server members -verbose',
      sinceMs: 0,
    }));
}
