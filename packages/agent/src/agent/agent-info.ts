// SPDX-License-Identifier: MPL-2.0
// What the HTTP API reports about the agent itself: configuration, health, statistics and metrics.

import { type AgentMember, formatDuration, millisecond } from '@serai/api';
import type { Clock, Logger, MetricsRegistry, MetricsSnapshot } from '#base';
import type { Client } from '#client';
import type { AgentInfo, AgentPool } from '#http';
import type { AgentDiagnostics, ServersCaller } from '#rpc';
import { RuntimeMetrics } from '#runtime';
import { type Server, selfMember } from '#server';
import type { AgentOptions } from './options.ts';
import type { RunningConfig } from './reload/running-config.ts';

/** The running components that `agentInfo` reports on. */
interface AgentInfoSources {
  readonly options: AgentOptions;
  readonly config: RunningConfig;
  readonly metrics: MetricsRegistry;
  /** Undefined unless the agent runs as a server. */
  readonly server: Server | undefined;
  readonly client: Client | undefined;
  readonly pool: AgentPool | undefined;
  readonly remoteServers: ServersCaller | undefined;
  readonly clock: Clock;
  readonly log: Logger;
  readonly diagnostics: AgentDiagnostics;
  readonly reload: AgentInfo['reload'];
  readonly leave: AgentInfo['leave'];
  readonly tls: AgentInfo['tls'];
  readonly tlsStatus: AgentInfo['tlsStatus'];
}

type Stats = Record<string, Record<string, string>>;

/**
 * Creates the object from which the `/v1/agent` HTTP routes get the agent's configuration, health, statistics and
 * metrics.
 */
export function agentInfo(parts: AgentInfoSources): AgentInfo {
  const { options, metrics } = parts;
  const runtime = new RuntimeMetrics();
  runtime.start();
  return {
    ...parts.diagnostics,
    self: () => ({ config: parts.config.options.redactedConfig, member: member(parts), stats: stats(parts) }),
    health: () => ({
      ...(options.server ? { server: serverHealth(parts.server) } : {}),
      ...(options.client ? { client: clientHealth(parts.client) } : {}),
    }),
    nodeId: () => parts.client?.nodeId,
    movedDisk: (allocId, token) => parts.client?.movedDisk(allocId, token),
    servers: () => (options.client ? knownServers(parts) : undefined),
    setServers: async (addresses) => {
      parts.remoteServers?.servers.replace(addresses);
    },
    metrics: async () => {
      await metrics.collect(parts);
      runtime.publishTo(metrics);
      const read = parts.server?.gauges({ children: options.telemetry.childJobs });
      const withRead = (known: MetricsSnapshot): MetricsSnapshot => ({
        ...withNomadNames(known),
        gauges: [...known.gauges, ...(read?.gauges ?? [])],
        table: read?.table,
      });
      return {
        // A request needs only one of the two.
        get interval() {
          return withRead(metrics.interval());
        },
        get totals() {
          return withRead(metrics.totals());
        },
        labels: options.telemetry.hostLabel === '' ? {} : { host: options.telemetry.hostLabel },
      };
    },
    prometheus: options.telemetry.prometheus,
    pool: () => parts.pool,
    workers: () => parts.server?.workers,
    reload: parts.reload,
    leave: parts.leave,
    tls: parts.tls,
    tlsStatus: parts.tlsStatus,
  };
}

function knownServers(parts: AgentInfoSources): readonly string[] {
  const server = parts.server;
  if (server) return [server.context.rpcAddress()];
  return parts.remoteServers?.servers.addresses ?? [];
}

function serverHealth(server: Server | undefined): { ok: boolean; message?: string } {
  const knows = server && (server.context.isLeader() || server.context.servers.contact.known !== undefined);
  if (!knows) return { ok: false, message: 'No cluster leader' };
  const { conditions } = server.context.selfCheck;
  const message = conditions.map(({ Text }) => Text).join('; ') || 'ok';
  return { ok: !conditions.some(({ Stops }) => Stops), message };
}

/** A client is healthy if it has reached a server within its heartbeat TTL. */
function clientHealth(client: Client | undefined): { ok: boolean; message?: string } {
  if (!client) return { ok: false, message: 'client is not running' };
  if (!client.status.registered) return { ok: false, message: 'client is not registered with any server' };
  if (client.status.nodeStatus !== 'ready') return { ok: false, message: 'client has sent no heartbeat yet' };
  return { ok: true, message: 'ok' };
}

function member(parts: AgentInfoSources): AgentMember {
  const server = parts.server;
  if (server) return selfMember(server.context);
  return {
    Name: '',
    Addr: '',
    Port: 0,
    Tags: null,
    Status: 'none',
    ProtocolMin: 0,
    ProtocolMax: 0,
    ProtocolCur: 0,
    DelegateMin: 0,
    DelegateMax: 0,
    DelegateCur: 0,
  };
}

function stats(parts: AgentInfoSources): Stats {
  const out: Stats = { runtime: runtimeStats(parts) };
  const server = parts.server;
  if (server) {
    const { context } = server;
    out['nomad'] = {
      server: 'true',
      leader: String(context.isLeader()),
      leader_addr: context.rpcAddress(),
      bootstrap: 'true',
      known_regions: '1',
    };
    out['raft'] = {
      state: context.isLeader() ? 'Leader' : 'Follower',
      last_log_index: String(context.store.index),
      applied_index: String(context.store.index),
      commit_index: String(context.store.index),
      num_peers: '0',
    };
    const broker = context.broker.stats();
    out['broker'] = {
      ready: String(broker.ready),
      unacked: String(broker.unacked),
      pending: String(broker.pending),
      waiting: String(broker.waiting),
    };
  }
  const client = parts.client;
  if (client) {
    out['client'] = {
      node_id: client.nodeId,
      known_servers: knownServers(parts).join(','),
      num_allocations: String(client.allocationCount),
      last_heartbeat: since(client.status.lastHeartbeatMs, parts.clock.nowMs()),
      heartbeat_ttl: formatDuration(client.status.heartbeatTtlMs * millisecond),
    };
  }
  return out;
}

function since(timeMs: number | undefined, nowMs: number): string {
  return timeMs === undefined ? 'never' : formatDuration(Math.max(0, nowMs - timeMs) * millisecond);
}

function runtimeStats({ options }: AgentInfoSources): Record<string, string> {
  return {
    version: process.version,
    arch: process.arch,
    os: process.platform,
    serai: options.version.serai,
    nomad: options.version.nomad,
    rss_bytes: String(process.memoryUsage.rss()),
    pid: String(process.pid),
  };
}

/** Duplicates the `nomad.rpc.*` counters as `nomad.nomad.rpc.*`, the name that Nomad dashboards use. */
function withNomadNames(known: MetricsSnapshot): MetricsSnapshot {
  const more = known.counters.flatMap((counter) =>
    /^nomad\.(streaming_)?rpc\./.test(counter.name) ? [{ ...counter, name: `nomad.${counter.name}` }] : [],
  );
  return { ...known, counters: [...known.counters, ...more] };
}
