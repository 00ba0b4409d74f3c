// SPDX-License-Identifier: MPL-2.0
// Handlers of the /v1/agent, /v1/status and /v1/system routes.

import {
  ACL_Authorize,
  Agent_Host,
  Agent_Monitor,
  Agent_MonitorExport,
  Agent_Profile,
  AgentTls_Status,
  make,
  millisecond,
  parseDuration,
  type routes,
} from '@serai/api';
import { AppError } from '#base';
import {
  logExportFrames,
  logLevelOf,
  monitorFrames,
  payloads,
  profileRequest,
  serveHost,
  serveProfile,
} from '#rpc';
import type { AgentInfo, AgentPool, AgentWorkers } from '../dependencies.ts';
import { metricsSummary, metricsSummaryBytes } from '../metrics/json-summary.ts';
import { prometheusBytes, prometheusType } from '../metrics/prometheus.ts';
import type { HandlersOf } from '../request/call.ts';
import { jsonType, textType } from '../response/headers.ts';
import { empty, json } from '../response/outcome.ts';

function poolOf(agent: AgentInfo): AgentPool {
  const pool = agent.pool();
  if (!pool) throw new AppError('unsupported', 'Invalid method');
  return pool;
}

interface Target {
  readonly NodeID: string;
  readonly ServerID: string;
}

function targetOf(query: {
  readonly node_id?: string | undefined;
  readonly server_id?: string | undefined;
}): Target {
  const { node_id: NodeID = '', server_id: ServerID = '' } = query;
  if (NodeID !== '' && ServerID !== '')
    throw new AppError('invalid', 'Cannot target node and server simultaneously');
  return { NodeID, ServerID };
}

const isNobody = ({ NodeID, ServerID }: Target): boolean => NodeID === '' && ServerID === '';

/** Whether a request targets the agent that received it. */
function isOwn(target: Target, agent: AgentInfo): boolean {
  return isNobody(target) || (target.NodeID !== '' && target.NodeID === agent.nodeId());
}

function workersOf(agent: AgentInfo): AgentWorkers {
  const workers = agent.workers();
  if (!workers) throw new AppError('invalid', 'this endpoint is only available on servers');
  return workers;
}

/** HTTP handlers for an agent's own status and operations. */
export const agentHandlers: HandlersOf<typeof routes.agent> = {
  self: (call) => json(call.services.agent.self()),

  servers: (call) => {
    const servers = call.services.agent.servers();
    if (servers === undefined) throw new AppError('unsupported', 'Invalid method');
    return json([...servers].sort());
  },

  setServers: async (call) => {
    const { agent } = call.services;
    if (agent.servers() === undefined) throw new AppError('unsupported', 'Invalid method');
    const addresses = call.query.address ?? [];
    if (addresses.length === 0) throw new AppError('invalid', 'missing server address');
    await agent.setServers(addresses);
    return empty();
  },

  reload: async (call) => {
    const { rpc_upgrade_mode: rpcUpgradeMode, heartbeat_grace = '' } = call.query;
    const grace = heartbeat_grace === '' ? undefined : parseDuration(heartbeat_grace);
    if (heartbeat_grace !== '' && (grace === undefined || grace < 0))
      throw new AppError('invalid', `heartbeat_grace is not a duration: ${heartbeat_grace}`);
    await call.services.agent.reload({
      rpcUpgradeMode,
      ...(grace === undefined ? {} : { heartbeatGraceMs: grace / millisecond }),
    });
    return empty();
  },

  tls: async (call) => json(await call.services.agent.tls(call.query.configured)),

  join: async (call) => {
    const addresses = call.query.address ?? [];
    if (addresses.length === 0) throw new AppError('invalid', 'missing address to join');
    const { joined, error } = await poolOf(call.services.agent).join(addresses);
    return json({ num_joined: joined, error });
  },

  forceLeave: async (call) => {
    const { node = '' } = call.query;
    if (node === '') throw new AppError('invalid', 'missing node to force leave');
    await poolOf(call.services.agent).forceLeave(node, { prune: call.query.prune });
    return empty();
  },

  keyringList: async (call) => {
    const pool = poolOf(call.services.agent);
    if (call.query.ids) return json(await pool.keyring('ids', ''));
    // The keys are secrets, so a quorum must confirm the token. Without ACLs, they are needed to form that quorum.
    const confirmed = {
      Region: call.agentRegion,
      AuthToken: call.token,
      Right: 'agent:write',
      Operation: 'agent.keyringList',
    };
    if (call.token !== '')
      await call.services.rpc.call(ACL_Authorize, make(ACL_Authorize.request, confirmed), call);
    return json(await pool.keyring('list', ''));
  },
  keyringInstall: async (call) => json(await poolOf(call.services.agent).keyring('install', call.body.Key)),
  keyringUse: async (call) => json(await poolOf(call.services.agent).keyring('use', call.body.Key)),
  keyringRemove: async (call) => json(await poolOf(call.services.agent).keyring('remove', call.body.Key)),

  health: (call) => {
    const { type } = call.query;
    if (type !== undefined && type !== 'server' && type !== 'client')
      throw new AppError('invalid', `invalid type parameter: '${type}' (must be client or server)`);
    const { server, client } = call.services.agent.health();
    const wanted = {
      ...(client && type !== 'server' ? { client } : {}),
      ...(server && type !== 'client' ? { server } : {}),
    };
    const modes = Object.values(wanted);
    if (type !== undefined && modes.length === 0) {
      const missing = { [type]: { ok: false, message: `${type} not enabled` } };
      return { kind: 'json', value: missing, status: 500 };
    }
    return { kind: 'json', value: wanted, status: modes.every((mode) => mode.ok) ? 200 : 500 };
  },

  monitor: async (call) => {
    const { log_level, log_json, log_include_location, plain } = call.query;
    const level = logLevelOf(log_level);
    const target = targetOf(call.query);
    const contentType = plain ? textType : jsonType;
    const { agent, rpc, clock } = call.services;
    if (isOwn(target, agent)) {
      const lines = agent.monitor({ level, json: log_json }, call.signal);
      return { kind: 'stream', source: monitorFrames(lines, { plain, clock }), contentType };
    }
    const args = {
      ...call.read(),
      ...target,
      LogLevel: level,
      LogJSON: log_json,
      LogIncludeLocation: log_include_location,
      PlainText: plain,
    };
    const stream = await rpc.stream(Agent_Monitor, args, { signal: call.signal });
    call.signal.addEventListener('abort', () => stream.close(), { once: true });
    return { kind: 'stream', source: payloads(stream), contentType };
  },

  monitorExport: async (call) => {
    const {
      on_disk: OnDisk,
      service_name: ServiceName = '',
      logs_since: LogsSince = '',
      follow: Follow,
      plain,
    } = call.query;
    const args = {
      ...call.read(),
      ...targetOf(call.query),
      OnDisk,
      ServiceName,
      LogsSince,
      Follow,
      PlainText: plain,
    };
    const contentType = plain ? textType : jsonType;
    const { agent, rpc, clock } = call.services;
    const { signal } = call;
    if (isOwn(args, agent))
      return {
        kind: 'stream',
        source: logExportFrames(args, { diagnostics: agent, clock, signal }),
        contentType,
      };
    const stream = await rpc.stream(Agent_MonitorExport, args, { signal });
    signal.addEventListener('abort', () => stream.close(), { once: true });
    return { kind: 'stream', source: payloads(stream), contentType };
  },

  profile: async (call) => {
    const { agent, rpc } = call.services;
    const { seconds, debug = 0, gc = 0 } = call.query;
    const target = targetOf(call.query);
    const wanted = { ...profileRequest(call.params.profile), Seconds: seconds, Debug: debug, GC: gc };
    const args = { ...call.read(), ...target, ...wanted };
    const own = { diagnostics: agent, agentId: agent.nodeId() ?? '', signal: call.signal };
    const reply = isOwn(target, agent)
      ? await serveProfile(args, own)
      : await rpc.call(Agent_Profile, args, call);
    const body = Buffer.from(reply.Payload ?? '', 'base64');
    const { 'Content-Type': contentType = 'application/octet-stream', ...headers } = reply.HTTPHeaders ?? {};
    return { kind: 'bytes', body, contentType, headers };
  },

  host: async (call) => {
    const { agent, rpc } = call.services;
    const target = targetOf(call.query);
    if (isNobody(target)) return json((await serveHost(agent, '')).HostData);
    if (isOwn(target, agent)) return json(await serveHost(agent, target.NodeID));
    return json(await rpc.call(Agent_Host, { ...call.read(), ...target }, call));
  },

  tlsStatus: async (call) => {
    const { agent, rpc } = call.services;
    const target = targetOf(call.query);
    if (isNobody(target) || (target.ServerID === '' && target.NodeID === agent.nodeId()))
      return json(await agent.tlsStatus(call.signal));
    const { Status } = await rpc.call(AgentTls_Status, { ...call.read(), ...target, SecretID: '' }, call);
    if (!Status) {
      const name = target.NodeID === '' ? `server ${target.ServerID}` : `node ${target.NodeID}`;
      throw new AppError('unavailable', `${name} did not report its certificates`);
    }
    return json(Status);
  },

  schedulers: (call) => json(workersOf(call.services.agent).list()),

  schedulersConfig: (call) => json(workersOf(call.services.agent).config),

  setSchedulersConfig: (call) => json(workersOf(call.services.agent).configure(call.body)),

  metrics: async (call) => {
    const { agent } = call.services;
    const now = await agent.metrics();
    if (call.query.format !== 'prometheus') {
      if (call.search.has('pretty')) return json(metricsSummary(now.interval, now.labels));
      return {
        kind: 'bytes',
        body: metricsSummaryBytes(now.interval, now.labels),
        contentType: jsonType,
        headers: {},
      };
    }
    if (!agent.prometheus) throw new AppError('unsupported', 'Prometheus is not enabled', { status: 415 });
    return {
      kind: 'bytes',
      body: prometheusBytes(now.totals, now.labels),
      contentType: prometheusType,
      headers: {},
    };
  },
};
