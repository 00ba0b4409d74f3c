// SPDX-License-Identifier: MPL-2.0
// Handlers of Consul's /v1/agent routes that concern the agent itself.

import {
  Catalog_ListChecks,
  Catalog_ListNodes,
  Catalog_ServiceInstances,
  type CatalogNode,
  consulVersion,
  make,
  Status_Leader,
  Status_Ping,
} from '@serai/api';
import { AppError } from '#base';
import { allows, requirePermission } from '#consul';
import { logLevelOf } from '#rpc';
import type { AgentPool } from '../../dependencies.ts';
import { metricsSummary } from '../../metrics/json-summary.ts';
import { prometheusBytes, prometheusType } from '../../metrics/prometheus.ts';
import type { Call, Entry } from '../../request/call.ts';
import { textType } from '../../response/headers.ts';
import type { Outcome } from '../../response/outcome.ts';
import { authorizerOf, enableOf, hasCatalogAcls } from './agent-services.ts';
import { get, put, requiredParam } from './entry.ts';
import { agentOf, done, json, readArgs } from './rpc-call.ts';

async function mayRead(call: Call, needed: 'read' | 'write' = 'read'): Promise<void> {
  requirePermission(await authorizerOf(call), `agent:${needed}`, agentOf(call).local.options.node);
}

async function self(call: Call): Promise<Outcome> {
  await mayRead(call);
  const { local, isServer, httpAddresses } = agentOf(call);
  const { node, datacenter, nodeId, address } = local.options;
  const { stats, member } = call.services.agent.self();
  const kinds = local.checks().map(({ Type }) => Type);
  const count = (kind: string): string => String(kinds.filter((each) => each === kind).length);
  const acls = await hasCatalogAcls(call);
  const gossip = member.Addr === '' ? '' : `tcp://${member.Addr}:${member.Port}`;
  const common = { Datacenter: datacenter, PrimaryDatacenter: datacenter, NodeName: node, NodeID: nodeId() };
  return json({
    Config: {
      ...common,
      Revision: '',
      Server: isServer,
      Version: consulVersion,
      BuildDate: '2023-06-26T00:00:00Z',
    },
    DebugConfig: {
      ...common,
      ServerMode: isServer,
      Version: consulVersion,
      BindAddr: address,
      HTTPAddrs: httpAddresses(),
      ConnectEnabled: false,
      SerfAdvertiseAddrLAN: gossip,
      GRPCPort: -1,
      GRPCTLSPort: -1,
      EnableUI: false,
      PeeringEnabled: false,
      KVMaxValueSize: 524_288,
      TxnMaxReqLen: 524_288,
      Telemetry: {},
    },
    Coord: { Vec: [0, 0, 0, 0, 0, 0, 0, 0], Error: 1.5, Adjustment: 0, Height: 1e-5 },
    Member: memberOf(
      { Node: node, Address: address, ID: nodeId() },
      { datacenter, acls, port: isServer ? Number(member.Tags?.['port'] ?? 8300) : 0, isFailed: false },
    ),
    Stats: {
      ...stats,
      agent: {
        check_monitors: count('script'),
        check_ttls: count('ttl'),
        checks: String(kinds.length),
        services: String(local.services().length),
      },
      build: { prerelease: '', revision: '', version: consulVersion, version_metadata: '' },
      consul: {
        acl: acls ? 'enabled' : 'disabled',
        server: String(isServer),
        ...(isServer ? await leaderStats(call, stats) : {}),
      },
    },
    Meta: { 'consul-network-segment': '' },
  });
}

/** Returns a server's view of the leader. The address is '' if there is none. */
async function leaderStats(
  call: Call,
  stats: Readonly<Record<string, Readonly<Record<string, string>> | null>> | null,
): Promise<Readonly<Record<string, string>>> {
  const args = make(Status_Leader.request, { Region: agentOf(call).local.options.region, AllowStale: true });
  const address = await call.services.rpc.call(Status_Leader, args, call).catch(() => '');
  return { leader: stats?.['nomad']?.['leader'] ?? 'false', leader_addr: address };
}

interface MemberInfo {
  readonly datacenter: string;
  /** The RPC port of a server, or 0 for a client. */
  readonly port: number;
  readonly isFailed: boolean;
  readonly acls: boolean;
  /** Whether it is shown as a member of the WAN pool. */
  readonly wan?: boolean;
}

function memberOf(
  { Node, Address, ID }: Pick<CatalogNode, 'Node' | 'Address' | 'ID'>,
  { datacenter, port, isFailed, acls, wan = false }: MemberInfo,
): object {
  const own =
    port === 0
      ? { role: 'node' }
      : { role: 'consul', port: String(port), raft_vsn: '3', ...(wan ? {} : { wan_join_port: '8302' }) };
  return {
    Name: wan ? `${Node}.${datacenter}` : Node,
    Addr: Address,
    Port: wan ? 8302 : 8301,
    Tags: {
      acls: acls ? '1' : '0',
      build: `${consulVersion}:`,
      dc: datacenter,
      id: ID,
      segment: '',
      vsn: '2',
      vsn_max: '3',
      vsn_min: '2',
      ...own,
    },
    Status: isFailed ? 4 : 1,
    ProtocolMin: 1,
    ProtocolMax: 5,
    ProtocolCur: 2,
    DelegateMin: 2,
    DelegateMax: 5,
    DelegateCur: 4,
  };
}

/** Agents of this region, as the catalog knows them. */
async function members(call: Call): Promise<Outcome> {
  if (!['', '_all'].includes(call.search.get('segment') ?? ''))
    throw new AppError('unsupported', 'Network segments are not supported in this version of Consul', {
      status: 500,
    });
  const authorizer = await authorizerOf(call);
  const { rpc } = call.services;
  const args = readArgs(call);
  const [{ Nodes }, { Instances }, { Checks }] = await Promise.all([
    rpc.call(Catalog_ListNodes, args, call),
    rpc.call(
      Catalog_ServiceInstances,
      { ...args, ServiceName: 'consul', Tags: null, Passing: false, Connect: false },
      call,
    ),
    rpc.call(Catalog_ListChecks, { ...args, Node: '', ServiceName: '', State: 'critical' }, call),
  ]);
  const ports = new Map((Instances ?? []).map(({ Node, Service }) => [Node.Node, Service.Port]));
  const failed = new Set(
    (Checks ?? []).filter(({ CheckID }) => CheckID === 'serfHealth').map(({ Node }) => Node),
  );
  const agents = (Nodes ?? []).filter(
    ({ Meta, Node }) =>
      Meta?.['consul-network-segment'] !== undefined && allows(authorizer.node(Node), 'read'),
  );
  const wan = Boolean(call.search.get('wan'));
  const acls = await hasCatalogAcls(call);
  const { datacenter } = agentOf(call).local.options;
  return json(
    agents
      .filter(({ Node }) => !wan || ports.has(Node))
      .map((node) =>
        memberOf(node, {
          datacenter,
          acls,
          wan,
          port: ports.get(node.Node) ?? 0,
          isFailed: failed.has(node.Node),
        }),
      ),
  );
}

function poolOf(call: Call): AgentPool {
  const pool = call.services.agent.pool();
  if (!pool)
    throw new AppError(
      'unsupported',
      'this client does not gossip: it connects to the servers listed in retry_join',
      { status: 501 },
    );
  return pool;
}

/** A client resolves tokens through the servers, so without one only its own configuration can authorize this. */
async function joinFirstServer(call: Call): Promise<Outcome> {
  const { agent, rpc } = call.services;
  const address = agentOf(call).firstServer?.(requiredParam(call, 'Missing address', 'address'), call.token);
  if (address === undefined)
    throw new AppError(
      'denied',
      'Permission denied: this client knows no server that could check a token. Use its agent_recovery token, or start it with -retry-join=<server address>',
    );
  await agent.setServers([address]);
  try {
    await rpc.call(
      Status_Ping,
      make(Status_Ping.request, { Region: agentOf(call).local.options.region }),
      call,
    );
  } catch (error) {
    await agent.setServers([]);
    throw error;
  }
  return done;
}

async function join(call: Call): Promise<Outcome> {
  if (call.services.agent.servers()?.length === 0) return await joinFirstServer(call);
  await mayRead(call, 'write');
  const { joined, error } = await poolOf(call).join([requiredParam(call, 'Missing address', 'address')]);
  if (joined === 0) throw new AppError('unavailable', error);
  return done;
}

async function forceLeave(call: Call): Promise<Outcome> {
  requirePermission(await authorizerOf(call), 'operator:write');
  const name = requiredParam(call, 'Missing node name', 'node');
  const known = await call.services.rpc.call(Catalog_ListNodes, readArgs(call), call);
  if (!known.Nodes?.some(({ Node }) => Node === name))
    throw new AppError('not-found', `agent: No node found with name '${name}'`, { status: 500 });
  await poolOf(call).forceLeave(name, { prune: call.search.has('prune') });
  return done;
}

/** Renames metrics from `nomad.` to `consul.`, as dashboards expect. */
function withConsulMetricNames(summary: ReturnType<typeof metricsSummary>): object {
  const renamed = <T extends { readonly Name: string }>(all: readonly T[] | null): T[] =>
    (all ?? []).map((each) => ({ ...each, Name: each.Name.replace(/^nomad\./, 'consul.') }));
  const { Gauges, Counters, Samples } = summary;
  return { ...summary, Gauges: renamed(Gauges), Counters: renamed(Counters), Samples: renamed(Samples) };
}

async function metrics(call: Call): Promise<Outcome> {
  await mayRead(call);
  const { agent } = call.services;
  const { interval, totals, labels } = await agent.metrics();
  if (call.search.get('format') !== 'prometheus')
    return json(withConsulMetricNames(metricsSummary(interval, labels)));
  if (!agent.prometheus)
    throw new AppError('invalid', 'Prometheus is not enabled since its retention time is not positive', {
      status: 415,
    });
  return { kind: 'bytes', body: prometheusBytes(totals, labels), contentType: prometheusType, headers: {} };
}

async function monitor(call: Call): Promise<Outcome> {
  await mayRead(call);
  const text = call.search.get('loglevel') || 'info';
  let level: ReturnType<typeof logLevelOf>;
  try {
    level = logLevelOf(text);
  } catch {
    throw new AppError('invalid', `Unknown log level: ${text.slice(0, 100)}`);
  }
  const lines = call.services.agent.monitor({ level, json: call.search.has('logjson') }, call.signal);
  return { kind: 'stream', source: bytesOf(lines), contentType: textType };
}

/** Yields an empty chunk first, so that headers are sent even if the agent logs nothing for a while. */
async function* bytesOf(lines: AsyncIterable<string>): AsyncGenerator<Uint8Array> {
  yield new Uint8Array();
  for await (const line of lines) yield Buffer.from(line);
}

async function maintenance(call: Call): Promise<Outcome> {
  const on = enableOf(call);
  const { local } = agentOf(call);
  requirePermission(await authorizerOf(call), 'node:write', local.options.node);
  await local.maintain(on, { reason: call.search.get('reason') ?? '' });
  return done;
}

/** The routes of Consul's API for the agent itself: self, members, metrics, monitor, join, leave and reload. */
export const selfEntries: readonly Entry[] = [
  ...get('/v1/agent/self', self),
  ...get('/v1/agent/version', () =>
    json({ SHA: '', BuildDate: '2023-06-26T00:00:00Z', HumanVersion: consulVersion, FIPS: '' }),
  ),
  ...get('/v1/agent/host', async (call) => {
    requirePermission(await authorizerOf(call), 'operator:read');
    return json({ ...(await call.services.agent.host()), CollectionTime: call.services.clock.nowNs() });
  }),
  ...get('/v1/agent/members', members),
  ...get('/v1/agent/metrics', metrics),
  ...get('/v1/agent/monitor', monitor, { rate: 'stream' }),
  ...put('/v1/agent/maintenance', maintenance),
  ...put('/v1/agent/join/:address', join),
  ...put('/v1/agent/force-leave/:node', forceLeave),
  ...put('/v1/agent/leave', async (call) => {
    await mayRead(call, 'write');
    const { leave } = call.services.agent;
    if (!leave)
      throw new AppError('unsupported', 'this agent runs jobs: stop it with "serai down" or systemctl stop', {
        status: 501,
      });
    leave();
    return done;
  }),
  ...put('/v1/agent/reload', async (call) => {
    await mayRead(call, 'write');
    await call.services.agent.reload();
    return done;
  }),
];
