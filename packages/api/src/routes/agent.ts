// SPDX-License-Identifier: MPL-2.0
// Routes that the receiving agent serves itself, and the status of its region.

import { AgentTls } from '../objects/agent-tls.ts';
import { AgentMember } from '../objects/stats.ts';
import { AgentTlsStatus } from '../objects/tls-status.ts';
import { Agent_Host, Agent_Monitor, Agent_MonitorExport, Agent_Profile } from '../rpc/agent.ts';
import { AgentTls_Status } from '../rpc/agent-tls.ts';
import { Region_List, Status_Leader, Status_Members, Status_Peers } from '../rpc/status.ts';
import { System_GarbageCollect, System_ReconcileJobSummaries } from '../rpc/system.ts';
import { any, bool, float, int, list, map, opt, ptr, type Static, str, struct } from '../schema.ts';
import { route, routeGroup } from './declare.ts';
import { forward } from './forward.ts';
import { flag, text, textOr, texts, whole, wholeOr } from './query.ts';
import {
  body,
  byteResponse,
  json,
  putOnly,
  read,
  type Security,
  smallBodyBytes,
  streamResponse,
  write,
} from './route.ts';

/** An agent's own configuration, gossip membership and statistics. */
export const AgentSelf = struct('AgentSelf', {
  config: map(any),
  member: AgentMember,
  stats: map(map(str)),
});
const ModeHealth = struct('ModeHealth', { ok: bool, message: opt(str) });
/** The response of `/v1/agent/health`: the health of the agent's client and server, whichever it runs. */
export const AgentHealth = struct('AgentHealth', {
  client: opt(ptr(ModeHealth)),
  server: opt(ptr(ModeHealth)),
});

/** Workers of one server: each takes evaluations of the types that are enabled. */
const SchedulerWorker = struct('SchedulerWorkerStatus', {
  id: str,
  enabled_schedulers: list(str),
  /** RFC 3339 */
  started: str,
  /** Started, Stopping */
  status: str,
  /** WaitingToDequeue, WaitingForRaft, Scheduling, Submitting, Backoff, Paused */
  workload_status: str,
});
/** The status of a server's scheduler workers. */
export const SchedulerWorkers = struct('SchedulerWorkers', {
  server_id: str,
  schedulers: list(SchedulerWorker),
});
export interface SchedulerWorkers extends Static<typeof SchedulerWorkers> {}
/** The number of scheduler workers on a server, and the scheduler types that they run. */
export const SchedulerWorkersConfig = struct('SchedulerWorkersConfig', {
  server_id: str,
  num_schedulers: int,
  enabled_schedulers: list(str),
});
export interface SchedulerWorkersConfig extends Static<typeof SchedulerWorkersConfig> {}

/** The servers' gossip encryption keys in base64, each with the number of servers that have it. */
export const GossipKeyring = struct('KeyringResponse', {
  Messages: map(str),
  Keys: map(int),
  NumNodes: int,
  /** Serai extension: for each key, the servers that encrypt with it. */
  PrimaryKeys: map(int),
});
export interface GossipKeyring extends Static<typeof GossipKeyring> {}
const GossipKeyRequest = struct('KeyringRequest', { Key: str });

const SampledValue = struct('SampledValue', {
  Name: str,
  Count: int,
  Rate: float,
  Sum: float,
  Min: float,
  Max: float,
  Mean: float,
  Stddev: float,
  Labels: map(str),
});
/** An agent's metrics in the JSON format of `/v1/metrics`. */
export const MetricsSummary = struct('MetricsSummary', {
  Timestamp: str,
  Gauges: list(struct('GaugeValue', { Name: str, Value: float, Labels: map(str) })),
  Points: list(struct('PointValue', { Name: str, Points: list(float) })),
  Counters: list(SampledValue),
  Samples: list(SampledValue),
});

const open: Security = {
  callers: 'anyone',
  bodyLimitBytes: 0,
  rate: 'read',
  audit: 'none',
};
const readAgent: Security = {
  ...open,
  callers: 'user',
  here: 'agent:read',
  audit: 'read',
};
const writeAgent: Security = {
  callers: 'user',
  here: 'agent:write',
  bodyLimitBytes: smallBodyBytes,
  rate: 'write',
  audit: 'critical',
};

/** Nomad does not look at the method here. */
const keyring = {
  methods: [...write, ...read],
  response: json(GossipKeyring),
  security: writeAgent,
} as const;

/** HTTP route declarations for an agent's own status and operations. */
export const agentRoutes = routeGroup('agent', {
  self: route({
    path: '/v1/agent/self',
    response: json(AgentSelf),
    security: { ...readAgent, audit: 'rescue' },
  }),
  members: forward({ by: Status_Members, path: '/v1/agent/members', response: json(Status_Members.reply) }),
  servers: route({ path: '/v1/agent/servers', response: json(list(str)), security: readAgent }),
  setServers: route({
    methods: write,
    path: '/v1/agent/servers',
    query: { address: texts },
    security: writeAgent,
  }),
  tls: route({
    path: '/v1/agent/tls',
    // `configured` reports the current configuration files, validated as for a reload.
    query: { configured: flag },
    response: json(AgentTls),
    security: readAgent,
  }),
  reload: route({
    methods: write,
    path: '/v1/agent/reload',
    // Overrides that a migration needs. They take precedence over the files until the next reload.
    query: { rpc_upgrade_mode: flag, heartbeat_grace: text },
    security: writeAgent,
  }),
  join: route({
    methods: write,
    path: '/v1/agent/join',
    query: { address: texts },
    response: json(struct('JoinResponse', { num_joined: int, error: str })),
    security: writeAgent,
  }),
  forceLeave: route({
    methods: write,
    path: '/v1/agent/force-leave',
    query: { node: text, prune: flag },
    security: writeAgent,
  }),
  keyringList: route({
    ...keyring,
    path: '/v1/agent/keyring/list',
    /** Serai extension: `ids` returns key IDs instead of the keys. */
    query: { ids: flag },
  }),
  keyringInstall: route({ ...keyring, path: '/v1/agent/keyring/install', request: body(GossipKeyRequest) }),
  keyringUse: route({ ...keyring, path: '/v1/agent/keyring/use', request: body(GossipKeyRequest) }),
  keyringRemove: route({ ...keyring, path: '/v1/agent/keyring/remove', request: body(GossipKeyRequest) }),
  health: route({
    path: '/v1/agent/health',
    query: { type: text },
    response: json(AgentHealth),
    security: open,
  }),
  monitor: route({
    by: Agent_Monitor,
    path: '/v1/agent/monitor',
    query: {
      log_level: textOr('INFO'),
      log_json: flag,
      log_include_location: flag,
      node_id: text,
      server_id: text,
      plain: flag,
    },
    response: streamResponse,
    security: { audit: 'rescue', here: 'agent:read' },
  }),
  monitorExport: route({
    by: Agent_MonitorExport,
    path: '/v1/agent/monitor/export',
    query: {
      on_disk: flag,
      service_name: text,
      logs_since: text,
      follow: flag,
      node_id: text,
      server_id: text,
      plain: flag,
    },
    response: streamResponse,
    security: { audit: 'rescue', here: 'agent:read' },
  }),
  /** A look into the running program: needs enable_debug. */
  profile: route({
    by: Agent_Profile,
    methods: read,
    path: '/v1/agent/pprof/:profile',
    query: { seconds: wholeOr(1), debug: whole, gc: whole, node_id: text, server_id: text },
    response: byteResponse,
    security: { here: 'agent:write', rate: 'expensive', audit: 'critical' },
  }),
  /** Returns the receiving agent's HostData, or with an ID, that agent's AgentID and HostData. Requires enable_debug. */
  host: route({
    by: Agent_Host,
    path: '/v1/agent/host',
    query: { node_id: text, server_id: text },
    response: json(any),
    security: { rate: 'expensive', here: 'agent:read' },
  }),
  /** Serai extension: reports the certificates that an agent serves and has on disk. Defaults to the receiving agent. */
  tlsStatus: route({
    by: AgentTls_Status,
    path: '/v1/agent/tls/status',
    query: { node_id: text, server_id: text },
    response: json(AgentTlsStatus),
    security: { rate: 'expensive', here: 'agent:read' },
  }),
  schedulers: route({ path: '/v1/agent/schedulers', response: json(SchedulerWorkers), security: readAgent }),
  schedulersConfig: route({
    path: '/v1/agent/schedulers/config',
    response: json(SchedulerWorkersConfig),
    security: readAgent,
  }),
  setSchedulersConfig: route({
    methods: write,
    path: '/v1/agent/schedulers/config',
    request: body(SchedulerWorkersConfig),
    response: json(SchedulerWorkersConfig),
    security: writeAgent,
  }),
  metrics: route({
    path: '/v1/metrics',
    query: { format: text },
    response: json(MetricsSummary),
    security: { ...readAgent, audit: 'none' },
  }),
});

/** HTTP route declarations for the cluster's leader and peers. */
export const statusRoutes = routeGroup('status', {
  leader: forward({
    by: Status_Leader,
    path: '/v1/status/leader',
    response: json(str),
    security: { callers: 'anyone' },
  }),
  peers: forward({
    by: Status_Peers,
    path: '/v1/status/peers',
    response: json(list(str)),
    security: { callers: 'anyone' },
    result: (reply) => reply ?? [],
  }),
  regions: forward({
    by: Region_List,
    path: '/v1/regions',
    response: json(list(str)),
    security: { callers: 'anyone' },
    result: (reply) => reply ?? [],
  }),
});

const maintain = { methods: putOnly, security: { ...writeAgent, rate: 'expensive' } } as const;

/** HTTP route declarations for cluster maintenance, such as garbage collection. */
export const systemRoutes = routeGroup('system', {
  gc: forward({
    ...maintain,
    by: System_GarbageCollect,
    path: '/v1/system/gc',
    meta: 'none',
  }),
  reconcileSummaries: forward({
    ...maintain,
    by: System_ReconcileJobSummaries,
    path: '/v1/system/reconcile/summaries',
    meta: 'none',
  }),
});
