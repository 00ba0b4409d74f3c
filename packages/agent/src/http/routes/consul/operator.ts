// SPDX-License-Identifier: MPL-2.0
// Handlers of Consul's /v1/operator and /v1/snapshot routes. They affect the servers themselves, so they need one of
// the region's own ACL tokens with the permission.

import {
  AutopilotConfig,
  bool,
  Catalog_ListNodes,
  Catalog_ListServices,
  Catalog_ServiceInstances,
  CatalogACL_Rights,
  type CatalogService,
  consulVersion,
  duration,
  formatDuration,
  make,
  Operator_AutopilotGetConfiguration,
  Operator_AutopilotSetConfiguration,
  Operator_RaftRemovePeerByAddress,
  Operator_RaftRemovePeerByID,
  Operator_ServerHealth,
  Operator_TransferLeadershipToPeer,
  Status_Leader,
  str,
  struct,
  uint,
} from '@serai/api';
import { AppError } from '#base';
import { requirePermission } from '#consul';
import type { Call, Entry } from '../../request/call.ts';
import type { Outcome } from '../../response/outcome.ts';
import { operatorHandlers } from '../operator.ts';
import { authorizerOf } from './agent-services.ts';
import { jsonBody } from './body.ts';
import { type ConsulHandler, get, post, put, remove } from './entry.ts';
import { boolParam } from './parameters.ts';
import { agentOf, done, json, readArgs, regionOf, tokenOf, writeArgs } from './rpc-call.ts';

async function configuration(call: Call): Promise<Outcome> {
  const args = readArgs(call);
  const { rpc } = call.services;
  const leader = await rpc.call(Status_Leader, args, call);
  const own = { ...args, ServiceName: 'consul', Tags: null, Passing: false, Connect: false };
  const { Instances } = await rpc.call(Catalog_ServiceInstances, own, call);
  const Servers = (Instances ?? []).map(({ Node, Service }) => {
    const host = Node.Address.includes(':') ? `[${Node.Address}]` : Node.Address;
    const Address = `${host}:${Service.Port}`;
    return {
      ID: Node.ID,
      Node: Node.Node,
      Address,
      Leader: Address === leader,
      ProtocolVersion: '3',
      Voter: true,
    };
  });
  return json({ Servers, Index: 0 });
}

async function removePeer(call: Call): Promise<Outcome> {
  const ID = call.search.get('id') ?? '';
  const Address = call.search.get('address') ?? '';
  if (ID === '' && Address === '')
    throw new AppError(
      'invalid',
      "Bad request: Must specify either ?id with the server's ID or ?address with IP:port of peer to remove",
    );
  if (ID !== '' && Address !== '')
    throw new AppError('invalid', 'Bad request: Must specify only one of ?id or ?address');
  const method = ID === '' ? Operator_RaftRemovePeerByAddress : Operator_RaftRemovePeerByID;
  await call.services.rpc.call(method, { ...writeArgs(call), ID, Address }, call);
  return done;
}

async function autopilot(call: Call): Promise<Outcome> {
  const config = await call.services.rpc.call(Operator_AutopilotGetConfiguration, readArgs(call), call);
  return json({
    CleanupDeadServers: config.CleanupDeadServers,
    LastContactThreshold: formatDuration(config.LastContactThreshold),
    MaxTrailingLogs: config.MaxTrailingLogs,
    MinQuorum: config.MinQuorum,
    ServerStabilizationTime: formatDuration(config.ServerStabilizationTime),
    RedundancyZoneTag: '',
    DisableUpgradeMigration: false,
    UpgradeVersionTag: '',
    CreateIndex: config.CreateIndex,
    ModifyIndex: config.ModifyIndex,
  });
}

const autopilotBody = struct('AutopilotConfiguration', {
  CleanupDeadServers: bool,
  LastContactThreshold: duration,
  MaxTrailingLogs: uint,
  MinQuorum: uint,
  ServerStabilizationTime: duration,
  RedundancyZoneTag: str,
  DisableUpgradeMigration: bool,
  UpgradeVersionTag: str,
  CreateIndex: uint,
  ModifyIndex: uint,
});

async function setAutopilot(call: Call): Promise<Outcome> {
  const cas = call.search.get('cas');
  if (cas !== null && !/^\d{1,20}$/.test(cas))
    throw new AppError('invalid', `Error parsing cas value: ${JSON.stringify(cas)} is not a number`);
  const given = await jsonBody(call, autopilotBody, 'Error parsing autopilot config');
  // Fields that are absent or 0 stay unchanged.
  const before = await call.services.rpc.call(Operator_AutopilotGetConfiguration, readArgs(call), call);
  const Config = make(AutopilotConfig, {
    ...before,
    CleanupDeadServers: given.CleanupDeadServers,
    LastContactThreshold: given.LastContactThreshold || before.LastContactThreshold,
    MaxTrailingLogs: given.MaxTrailingLogs || before.MaxTrailingLogs,
    MinQuorum: given.MinQuorum || before.MinQuorum,
    ServerStabilizationTime: given.ServerStabilizationTime || before.ServerStabilizationTime,
    ...(cas === null ? {} : { ModifyIndex: Number(cas) }),
  });
  const args = { ...writeArgs(call), Datacenter: '', Config, CAS: cas !== null };
  return json(await call.services.rpc.call(Operator_AutopilotSetConfiguration, args, call));
}

async function health(call: Call): Promise<Outcome> {
  const { Healthy, FailureTolerance, Servers } = await call.services.rpc.call(
    Operator_ServerHealth,
    readArgs(call),
    call,
  );
  const shown = (Servers ?? []).map((server) => ({
    ...server,
    Name: server.Name.replace(/\.[^.]*$/, ''),
    Version: consulVersion,
    LastContact: formatDuration(server.Leader ? 0 : server.LastContact),
  }));
  return { kind: 'json', value: { Healthy, FailureTolerance, Servers: shown }, status: Healthy ? 200 : 429 };
}

/** Returns the Autopilot state: the health of each server by ID, and the leader. */
async function state(call: Call): Promise<Outcome> {
  const { rpc } = call.services;
  const { Healthy, FailureTolerance, Servers } = await rpc.call(Operator_ServerHealth, readArgs(call), call);
  const all = (Servers ?? []).map((server) => ({
    ...server,
    Name: server.Name.replace(/\.[^.]*$/, ''),
    NodeStatus: server.SerfStatus,
    Version: consulVersion,
    LastContact: formatDuration(server.Leader ? 0 : server.LastContact),
    Status: server.Leader ? 'leader' : 'voter',
    ReadReplica: false,
    Meta: {},
    NodeType: 'voter',
  }));
  return json({
    Healthy,
    FailureTolerance,
    OptimisticFailureTolerance: FailureTolerance,
    Servers: Object.fromEntries(all.map((server) => [server.ID, server])),
    Leader: all.find(({ Leader }) => Leader)?.ID ?? '',
    Voters: all.map(({ ID }) => ID),
  });
}

async function transfer(call: Call): Promise<Outcome> {
  const ID = call.search.get('id') ?? '';
  const all = await call.services.rpc.call(Operator_ServerHealth, readArgs(call), call);
  const next = ID || all.Servers?.find(({ Leader, Healthy }) => Healthy && !Leader)?.ID;
  if (!next) throw new AppError('unavailable', 'cannot find peer');
  const args = { ...writeArgs(call), ID: next, Address: '' };
  await call.services.rpc.call(Operator_TransferLeadershipToPeer, args, call);
  return json({ Success: true });
}

/** Clients look at the headers of every read, also of this one. */
async function saveSnapshot(call: Call): Promise<Outcome> {
  requirePermission(await authorizerOf(call), 'acl:write');
  const { Index } = await call.services.rpc.call(Catalog_ListNodes, readArgs(call), call);
  const saved = await operatorHandlers.snapshotSave(call as never);
  const known = {
    'X-Consul-Index': String(Index),
    'X-Consul-KnownLeader': 'true',
    'X-Consul-LastContact': '0',
  };
  return saved.kind === 'stream' ? { ...saved, headers: { ...saved.headers, ...known } } : saved;
}

/** The gossip keys of the servers, by the same actions as in Consul. */
const keyring =
  (operation: 'list' | 'install' | 'use' | 'remove') =>
  async (call: Call): Promise<Outcome> => {
    requirePermission(await authorizerOf(call), operation === 'list' ? 'keyring:read' : 'keyring:write');
    // Both only tune how Consul's gossip carries the request.
    if (!/^[0-5]?$/.test(call.search.get('relay-factor') ?? ''))
      throw new AppError('invalid', 'Invalid relay-factor: Relay factor must be in range: [0, 5]');
    if (boolParam(call, 'local-only') && operation !== 'list')
      throw new AppError(
        'invalid',
        'Invalid use of local-only: local-only can only be set for list requests',
      );
    const pool = call.services.agent.pool();
    if (!pool)
      throw new AppError('unsupported', 'this agent does not gossip: send the request to a server', {
        status: 501,
      });
    // The keys are secrets, so a quorum must confirm the token.
    const confirmed = { Region: agentOf(call).local.options.region, AuthToken: tokenOf(call) };
    if (operation === 'list' && confirmed.AuthToken !== '')
      await call.services.rpc.call(CatalogACL_Rights, make(CatalogACL_Rights.request, confirmed), call);
    const key = operation === 'list' ? '' : (await jsonBody(call, keyBody)).Key;
    const { Keys, PrimaryKeys, NumNodes, Messages } = await pool.keyring(operation, key);
    if (operation !== 'list') return done;
    const { datacenter: Datacenter } = agentOf(call).local.options;
    const shown = { Datacenter, Segment: '', Messages, Keys, PrimaryKeys, NumNodes };
    return json([
      { WAN: true, ...shown },
      { WAN: false, ...shown },
    ]);
  };
const keyBody = struct('Keyring', { Key: str });

/** Requires Consul's `operator` permission. The servers check the region's own ACLs separately. */
const may =
  (needed: 'read' | 'write', handle: ConsulHandler): ConsulHandler =>
  async (call) => {
    requirePermission(await authorizerOf(call), `operator:${needed}`);
    return await handle(call);
  };

async function restoreSnapshot(call: Call): Promise<Outcome> {
  requirePermission(await authorizerOf(call), 'acl:write');
  if (regionOf(call) !== agentOf(call).local.options.region)
    throw new AppError('unavailable', 'No path to datacenter');
  return await operatorHandlers.snapshotRestore(call as never);
}

/** The routes under Consul's /v1/operator and /v1/snapshot. */
export const operatorEntries: readonly Entry[] = [
  ...get('/v1/operator/raft/configuration', may('read', configuration)),
  ...remove('/v1/operator/raft/peer', may('write', removePeer)),
  ...get('/v1/operator/autopilot/configuration', may('read', autopilot)),
  ...put('/v1/operator/autopilot/configuration', may('write', setAutopilot)),
  ...get('/v1/operator/autopilot/health', may('read', health)),
  ...get('/v1/operator/keyring', keyring('list')),
  ...post('/v1/operator/keyring', keyring('install')),
  ...put('/v1/operator/keyring', keyring('use')),
  ...remove('/v1/operator/keyring', keyring('remove')),
  ...get('/v1/operator/autopilot/state', may('read', state)),
  ...get('/v1/operator/usage', may('read', usage), { rate: 'expensive' }),
  ...post('/v1/operator/raft/transfer-leader', may('write', transfer)),
  ...get('/v1/snapshot', saveSnapshot, { rate: 'stream' }),
  ...put('/v1/snapshot', restoreSnapshot, {
    rate: 'stream',
    archive: true,
  }),
];

// /v1/operator/usage: how much is in the catalog.

const meshKinds = ['api-gateway', 'connect-proxy', 'ingress-gateway', 'mesh-gateway', 'terminating-gateway'];

const isNative = ({ Connect }: CatalogService): boolean =>
  (Connect as { readonly Native?: boolean } | null)?.Native === true;

/** Handles Consul's /v1/operator/usage, which counts nodes, services and instances. */
async function usage(call: Call): Promise<Outcome> {
  const { rpc } = call.services;
  const args = readArgs(call);
  const { Nodes } = await rpc.call(Catalog_ListNodes, args, call);
  const { Services } = await rpc.call(Catalog_ListServices, { ...args, NodeMeta: null }, call);
  const names = Object.keys(Services ?? {});
  const all: CatalogService[] = [];
  for (const ServiceName of names) {
    const own = { ...args, ServiceName, Tags: null, Passing: false, Connect: false };
    const { Instances } = await rpc.call(Catalog_ServiceInstances, own, call);
    for (const { Service } of Instances ?? []) all.push(Service);
  }
  const ofKind = (kind: string): number => all.filter(({ Kind }) => Kind === kind).length;
  const found = {
    Nodes: Nodes?.length ?? 0,
    Services: names.length,
    ServiceInstances: all.length,
    ConnectServiceInstances: {
      ...Object.fromEntries(meshKinds.map((kind) => [kind, ofKind(kind)])),
      'connect-native': all.filter(isNative).length,
    },
    BillableServiceInstances: all.filter(({ Kind, Service }) => !Kind && Service !== 'consul').length,
  };
  return json({ Usage: { [agentOf(call).local.options.datacenter]: found }, Index: 1, KnownLeader: true });
}
