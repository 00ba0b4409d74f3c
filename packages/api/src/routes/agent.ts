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
import { flag, text, textOr, texts, whole, wholeOr } from './query.ts';
import {
  body,
  byteResponse,
  emptyResponse,
  json,
  noBody,
  putOnly,
  read,
  route,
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
const reading = { methods: read, request: noBody, blocking: false, paginated: false } as const;

/** Nomad does not look at the method here. */
const keyring = {
  methods: [...write, ...read],
  query: {},
  response: json(GossipKeyring),
  blocking: false,
  paginated: false,
  security: writeAgent,
} as const;

/** HTTP route declarations for an agent's own status and operations. */
export const agentRoutes = {
  self: route({
    ...reading,
    name: 'agent.self',
    path: '/v1/agent/self',
    query: {},
    response: json(AgentSelf),
    security: { ...readAgent, audit: 'rescue' },
  }),
  members: route({
    ...reading,
    name: 'agent.members',
    by: Status_Members,
    path: '/v1/agent/members',
    query: {},
    response: json(Status_Members.reply),
    security: { ...open, callers: 'user', audit: 'rescue' },
  }),
  servers: route({
    ...reading,
    name: 'agent.servers',
    path: '/v1/agent/servers',
    query: {},
    response: json(list(str)),
    security: readAgent,
  }),
  setServers: route({
    name: 'agent.set-servers',
    methods: write,
    path: '/v1/agent/servers',
    query: { address: texts },
    request: noBody,
    response: emptyResponse,
    blocking: false,
    paginated: false,
    security: writeAgent,
  }),
  tls: route({
    ...reading,
    name: 'agent.tls',
    path: '/v1/agent/tls',
    // `configured` reports the current configuration files, validated as for a reload.
    query: { configured: flag },
    response: json(AgentTls),
    security: readAgent,
  }),
  reload: route({
    name: 'agent.reload',
    methods: write,
    path: '/v1/agent/reload',
    // Overrides that a migration needs. They take precedence over the files until the next reload.
    query: { rpc_upgrade_mode: flag, heartbeat_grace: text },
    request: noBody,
    response: emptyResponse,
    blocking: false,
    paginated: false,
    security: writeAgent,
  }),
  join: route({
    name: 'agent.join',
    methods: write,
    path: '/v1/agent/join',
    query: { address: texts },
    request: noBody,
    response: json(struct('JoinResponse', { num_joined: int, error: str })),
    blocking: false,
    paginated: false,
    security: writeAgent,
  }),
  forceLeave: route({
    name: 'agent.force-leave',
    methods: write,
    path: '/v1/agent/force-leave',
    query: { node: text, prune: flag },
    request: noBody,
    response: emptyResponse,
    blocking: false,
    paginated: false,
    security: writeAgent,
  }),
  keyringList: route({
    ...keyring,
    name: 'agent.keyring-list',
    path: '/v1/agent/keyring/list',
    /** Serai extension: `ids` returns key IDs instead of the keys. */
    query: { ids: flag },
    request: noBody,
  }),
  keyringInstall: route({
    ...keyring,
    name: 'agent.keyring-install',
    path: '/v1/agent/keyring/install',
    request: body(GossipKeyRequest),
  }),
  keyringUse: route({
    ...keyring,
    name: 'agent.keyring-use',
    path: '/v1/agent/keyring/use',
    request: body(GossipKeyRequest),
  }),
  keyringRemove: route({
    ...keyring,
    name: 'agent.keyring-remove',
    path: '/v1/agent/keyring/remove',
    request: body(GossipKeyRequest),
  }),
  health: route({
    ...reading,
    name: 'agent.health',
    path: '/v1/agent/health',
    query: { type: text },
    response: json(AgentHealth),
    security: open,
  }),
  monitor: route({
    ...reading,
    name: 'agent.monitor',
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
    security: { ...readAgent, rate: 'stream', audit: 'rescue' },
  }),
  monitorExport: route({
    ...reading,
    name: 'agent.monitor-export',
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
    security: { ...readAgent, rate: 'stream', audit: 'rescue' },
  }),
  /** A look into the running program: needs enable_debug. */
  profile: route({
    ...reading,
    name: 'agent.profile',
    by: Agent_Profile,
    path: '/v1/agent/pprof/:profile',
    query: { seconds: wholeOr(1), debug: whole, gc: whole, node_id: text, server_id: text },
    response: byteResponse,
    security: { ...writeAgent, bodyLimitBytes: 0, rate: 'expensive' },
  }),
  /** Returns the receiving agent's HostData, or with an ID, that agent's AgentID and HostData. Requires enable_debug. */
  host: route({
    ...reading,
    name: 'agent.host',
    by: Agent_Host,
    path: '/v1/agent/host',
    query: { node_id: text, server_id: text },
    response: json(any),
    security: { ...readAgent, rate: 'expensive' },
  }),
  /** Serai extension: reports the certificates that an agent serves and has on disk. Defaults to the receiving agent. */
  tlsStatus: route({
    ...reading,
    name: 'agent.tls-status',
    by: AgentTls_Status,
    path: '/v1/agent/tls/status',
    query: { node_id: text, server_id: text },
    response: json(AgentTlsStatus),
    security: { ...readAgent, rate: 'expensive' },
  }),
  schedulers: route({
    ...reading,
    name: 'agent.schedulers',
    path: '/v1/agent/schedulers',
    query: {},
    response: json(SchedulerWorkers),
    security: readAgent,
  }),
  schedulersConfig: route({
    ...reading,
    name: 'agent.schedulers-config',
    path: '/v1/agent/schedulers/config',
    query: {},
    response: json(SchedulerWorkersConfig),
    security: readAgent,
  }),
  setSchedulersConfig: route({
    name: 'agent.set-schedulers-config',
    methods: write,
    path: '/v1/agent/schedulers/config',
    query: {},
    request: body(SchedulerWorkersConfig),
    response: json(SchedulerWorkersConfig),
    blocking: false,
    paginated: false,
    security: writeAgent,
  }),
  metrics: route({
    ...reading,
    name: 'agent.metrics',
    path: '/v1/metrics',
    query: { format: text },
    response: json(MetricsSummary),
    security: { ...readAgent, audit: 'none' },
  }),
} as const;

/** HTTP route declarations for the cluster's leader and peers. */
export const statusRoutes = {
  leader: route({
    ...reading,
    name: 'status.leader',
    by: Status_Leader,
    path: '/v1/status/leader',
    query: {},
    response: json(str),
    security: open,
  }),
  peers: route({
    ...reading,
    name: 'status.peers',
    by: Status_Peers,
    path: '/v1/status/peers',
    query: {},
    response: json(list(str)),
    security: open,
  }),
  regions: route({
    ...reading,
    name: 'status.regions',
    by: Region_List,
    path: '/v1/regions',
    query: {},
    response: json(list(str)),
    security: open,
  }),
} as const;

const maintain = {
  methods: putOnly,
  query: {},
  request: noBody,
  response: emptyResponse,
  blocking: false,
  paginated: false,
  security: { ...writeAgent, rate: 'expensive' },
} as const;

/** HTTP route declarations for cluster maintenance, such as garbage collection. */
export const systemRoutes = {
  gc: route({ ...maintain, name: 'system.gc', by: System_GarbageCollect, path: '/v1/system/gc' }),
  reconcileSummaries: route({
    ...maintain,
    name: 'system.reconcile-summaries',
    by: System_ReconcileJobSummaries,
    path: '/v1/system/reconcile/summaries',
  }),
} as const;
