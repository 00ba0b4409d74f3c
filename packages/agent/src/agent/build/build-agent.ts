// SPDX-License-Identifier: MPL-2.0
// Builds and starts the components of an agent in dependency order.

import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { MachinePort } from '@serai/api';
import {
  type AgentFacts,
  AgentTls_Status,
  type AgentTlsStatus,
  Machine_RebootAgent,
  Posture_Agent,
} from '@serai/api';
import { AppError, must, Notifier, splitHostPort, TaskSet } from '#base';
import { type AgentPort, tlsReport } from '#certs';
import type { Client, StopReason } from '#client';
import { DirectoryLock, nodeDisk } from '#engine';
import type { Authenticator, HttpServer } from '#http';
import { Router, type RpcCaller } from '#rpc';
import { LogFile } from '#runtime';
import type { Server } from '#server';
import { apiAllowFrom } from '#state';
import { loadServerId, prepareDataDirectory } from '#storage';
import { agentInfo } from '../agent-info.ts';
import { ClientAuthenticator, ServerAuthenticator, withMigrationTokens } from '../auth/authenticator.ts';
import { TaskTokenVerifier } from '../auth/task-tokens.ts';
import { type RunningCatalog, startCatalogAgent } from '../consul/catalog-agent.ts';
import { agentFacts } from '../diagnostics/agent-facts.ts';
import { agentPorts } from '../diagnostics/agent-ports.ts';
import { defaultTokenPrivileges } from '../diagnostics/default-token.ts';
import { convertCompose, jobParser } from '../parse-job.ts';
import { checkRecordedProtections, recordProtections } from '../protections/directory-record.ts';
import { stateProtectionCheck } from '../protections/state-evidence.ts';
import { gossipApi } from '../servers/gossip-api.ts';
import { type ServerSide, type ServerSideDependencies, startServerSide } from '../servers/server-side.ts';
import type { AgentBase } from './agent-base.ts';
import { startAutoJoin } from './auto-join.ts';
import { type Audit, startAudit, startClientEvidence } from './build-audit.ts';
import { localCaller, rememberServers, startClient } from './build-client.ts';
import { type AgentTlsParts, type StartOptions, startTls } from './certificates.ts';
import { HttpPorts } from './http-ports.ts';
import type { Late } from './late.ts';
import { noRebooter, rebootOnce } from './rebooter.ts';
import { createReloader, type ReloadAgent } from './reload.ts';
import { startRemoteServers } from './remote-servers.ts';
import { watchDisks } from './watch-disks.ts';

/**
 * Why an agent must restart its components within the running process. `move`: another server wants to join, so this
 * one's state must move to storage that can be shared. `removed`: the other servers removed this one from the etcd
 * cluster. `address`: it has a new address.
 */
export type RestartReason = 'move' | 'removed' | 'address';

/** Callbacks from a running agent to the process that owns it. */
interface AgentHooks {
  /** Called when the agent must be restarted. */
  readonly restart: (reason: RestartReason) => void;
  /** Called when the API tells the agent to leave the cluster and stop. If undefined, that request is rejected. */
  readonly leave: (() => void) | undefined;
}

/** The components of an agent that has started. */
export interface RunningAgent {
  readonly side: ServerSide | undefined;
  readonly client: Client | undefined;
  /** The RPC client through which all of this agent's components reach the servers. */
  readonly rpc: RpcCaller;
  readonly http: HttpServer;
  readonly reload: ReloadAgent;
  /** Makes the next stop permanent: a server leaves the etcd cluster, and a node without jobs deregisters. */
  readonly leaveOnStop: () => void;
  /** Makes the next stop report its reason to the servers. */
  readonly announceOnStop: (reason: StopReason) => void;
}

/**
 * Builds and starts an agent, and resolves once the HTTP API is serving. `base.lifecycle` stops whatever was started,
 * even after a failure.
 */
export async function buildAgent(
  base: AgentBase,
  hooks: AgentHooks,
  start: StartOptions,
): Promise<RunningAgent> {
  const { options, clock, lifecycle } = base;
  const late: Late = { catalogStarted: new Notifier() };
  openLogFile(base);
  await openDataDirectory(base);
  const audit = await startAudit(base, late);
  const autoJoin = await startAutoJoin(base);
  late.remembered = await rememberServers(base);
  const initial = new Set([...options.servers, ...autoJoin.servers, ...(late.remembered?.addresses ?? [])]);
  const known = (): readonly string[] => late.remote?.servers.addresses ?? [...initial];
  const { tls, certificate } = await startTls(base, start, known);
  const own = ownHandlers(base, { tls, certificate }, late, start);
  const reverse = reverseRouter(own);
  const side = await startServer(
    base,
    { ...audit, ...own, tls, onGossip: autoJoin.followGossip, serveApi: apiOf(late) },
    { ...hooks, ...start },
  );
  if (side) late.server = side.server;
  await recordProtections(options);
  const remote = side
    ? undefined
    : await startRemoteServers(base, {
        tls,
        reverse,
        servers: known(),
        onRetired: () => late.client?.announce(),
      });
  if (remote) late.remote = remote;
  const rpc = remote ?? localCaller(base, must(side, 'server').server, reverse);
  late.rpc = rpc;
  const client = await startClient(base, { rpc, reverse, tls, late });
  if (client) late.client = client;
  if (client && remote) autoJoin.followClient(client, remote);
  const nodeSecret = (signal: AbortSignal): Promise<string> => must(client, 'client').secret(signal);
  await certificate?.start(lifecycle, { tls, rpc, nodeSecret });
  // Never fall back to plain HTTP when HTTPS is configured.
  if (options.tls.http && !tls.store.http)
    throw new AppError('internal', 'there is no certificate for HTTPS');
  const evidence = audit.serverEvidence?.recorder ?? (await startClientEvidence(base, { rpc, client }));
  const catalog = await startCatalog(base, { rpc, client, server: side?.server }, late);
  const ports = new HttpPorts();
  const parts = { tls, client, drivers: late.drivers, server: side?.server, catalog, ports };
  const reload = createReloader(base, { ...parts, ...audit });
  const http = await ports.start(base, {
    ...(catalog ? { catalog } : {}),
    nativeMeshTask: client?.nativeMeshTask.bind(client),
    rpc,
    agent: agentInfo({
      ...base,
      log: base.hub.logger('metrics'),
      server: side?.server,
      client,
      pool: side?.gossip && gossipApi(side.gossip.gossip),
      remoteServers: remote,
      reload,
      leave: hooks.leave,
      tls: async (wanted) => (wanted ? await tls.configured(base.config.plan().configured.tls) : tls.state()),
      tlsStatus: own.tlsStatus,
    }),
    parseJob: jobParser({ ...base, region: options.region }),
    convertCompose,
    authenticator: withMigrationTokens(authenticatorOf(base, rpc, late), client),
    checkTask: new TaskTokenVerifier(options.region, { rpc, clock }).check,
    auditor: audit.auditor,
    evidence,
    findAllocation: (id) => side?.server.context.store.snapshot().alloc(id),
    clock,
    log: base.hub.logger('http'),
    metrics: base.metrics,
    admits: (socket) => (side?.server ?? client)?.apiGate?.admits(socket) ?? true,
    tls: tls.store,
  });
  late.http = http;
  late.ports = ports;
  watchDisks(base, late);
  return { side, client, rpc, http, reload, ...stopSwitches(late, side) };
}

/** Returns what serves the HTTP API on a private connection. Until the API has started, it closes the connection. */
const apiOf =
  (late: Late): ServerSideDependencies['serveApi'] =>
  (socket) =>
    late.http ? late.http.serveTask(socket) : socket.destroy();

function stopSwitches(
  late: Late,
  side: ServerSide | undefined,
): Pick<RunningAgent, 'leaveOnStop' | 'announceOnStop'> {
  return {
    leaveOnStop: () => {
      late.leaves = true;
      side?.leaveOnStop();
    },
    announceOnStop: (reason) => {
      late.stopReason = reason;
    },
  };
}

type OwnHandlers = Pick<ServerSideDependencies, 'tlsStatus' | 'agentFacts' | 'rebootMachine'>;

/** Creates the router for the calls that servers make over a client's connection. */
function reverseRouter(own: OwnHandlers): Router {
  return new Router()
    .handle(AgentTls_Status, async (_args, { signal }) => ({ Status: await own.tlsStatus(signal) }))
    .handle(Posture_Agent, async ({ WithPorts }, { signal }) => ({
      Facts: await own.agentFacts(signal, WithPorts),
    }))
    .handle(Machine_RebootAgent, async ({ BootID }) => ({ Refusal: await own.rebootMachine(BootID) }));
}

/** What an agent of any role does for the servers: it reports its TLS setup and settings, and reboots its machine. */
function ownHandlers(
  base: AgentBase,
  { tls, certificate }: AgentTlsParts,
  late: Late,
  { rebooter = noRebooter }: StartOptions,
): OwnHandlers {
  const { options, clock } = base;
  const tlsStatus = (signal: AbortSignal): Promise<AgentTlsStatus> =>
    tlsReport(
      {
        name: options.name,
        region: options.region,
        server: options.server !== null,
        nodeId: () => late.client?.nodeId,
        ports: () => portsOf(late),
        tls,
        renewal: () => certificate?.status,
        clock,
      },
      signal,
    );
  const facts = async (signal: AbortSignal): Promise<AgentFacts> =>
    await agentFacts(
      {
        options: { ...base.config.options, tls: tls.options },
        pending: base.config.pending(),
        nodeId: late.client?.nodeId ?? '',
        learnedAcl: late.authenticator?.enabled === true,
        tasks: late.client?.auditTasks() ?? [],
        offeredVolumes: late.client?.node.HostVolumes,
        rebootObstacle: await rebooter.obstacle(),
        defaultToken: late.rpc
          ? await defaultTokenPrivileges(
              { region: options.region, token: late.catalog?.defaultToken() ?? '' },
              { rpc: late.rpc, signal },
            )
          : undefined,
        clock,
      },
      await tlsStatus(signal),
    );
  const ports = (): Promise<MachinePort[]> => {
    const guards = late.client?.guardFacts();
    const state = late.server?.context.store.snapshot();
    const limit = state ? apiAllowFrom(state) : (guards?.rules?.APIAllowFrom ?? []);
    return agentPorts(base.config.options, {
      guards,
      rulesError: late.client?.firewallError,
      apiAllowFrom: limit,
    });
  };
  return {
    tlsStatus,
    agentFacts: async (signal, withPorts) => ({
      ...(await facts(signal)),
      ...(withPorts && { Ports: { Items: await ports() } }),
    }),
    rebootMachine: (bootId) => rebootOnce(rebooter, bootId),
  };
}

async function startCatalog(
  base: AgentBase,
  of: { readonly rpc: RpcCaller; readonly client: Client | undefined; readonly server: Server | undefined },
  late: Late,
): Promise<RunningCatalog | undefined> {
  const { rpc, client, server } = of;
  if (!base.options.catalog) return undefined;
  const parts = {
    ...base,
    rpc,
    resolvers: late.resolvers,
    nodeId: () => client?.nodeId ?? server?.context.options.serverId ?? '',
    jobs: base.options.consul ? undefined : client?.services,
    regionHasAcls: () => server?.context.authorizer.enabled ?? late.authenticator?.enabled ?? true,
    ownToken: async () =>
      client
        ? await client.secret(new AbortController().signal)
        : (server?.context.catalogTokenResolver.agentToken(base.options.name) ?? ''),
  };
  late.catalog = await startCatalogAgent(parts, base.options.catalog);
  late.catalogStarted.notify();
  return late.catalog;
}

function openLogFile({ options: { log }, hub, clock, lifecycle }: AgentBase): void {
  if (log.file === '') return;
  const file = new LogFile({ ...log, path: log.file }, clock);
  file.open();
  const remove = hub.addSink(file.sink);
  lifecycle.onStop('log file', async () => {
    remove();
    file.close();
  });
}

async function openDataDirectory({ options, lifecycle }: AgentBase): Promise<void> {
  const { dataDir, temporaryData } = options;
  await prepareDataDirectory(dataDir);
  if (temporaryData) lifecycle.onStop('temporary data', () => rm(dataDir, { recursive: true, force: true }));
  // Two agents in one directory would run every task twice.
  const lock = await DirectoryLock.acquire(nodeDisk, dataDir);
  lifecycle.onStop('data directory', async () => lock.release());
  checkRecordedProtections(options);
}

async function startServer(
  base: AgentBase,
  {
    auditLog,
    ...shared
  }: Audit & OwnHandlers & Pick<ServerSideDependencies, 'tls' | 'onGossip' | 'serveApi'>,
  { restart, signal = new AbortController().signal }: AgentHooks & StartOptions,
): Promise<ServerSide | undefined> {
  const { options, hub, random } = base;
  if (!options.server) return undefined;
  const serverId = await loadServerId(join(options.dataDir, 'server'), random);
  return await startServerSide(
    { ...options, server: { ...options.server, serverId } },
    {
      ...base,
      ...shared,
      log: hub.logger('nomad'),
      checkState: stateProtectionCheck(() => base.config.options),
      onMoveState: () => restart('move'),
      onNewAddress: () => restart('address'),
      onRemoved: () => restart('removed'),
      signal,
    },
  );
}

function portsOf({ http, server }: Late): AgentPort[] {
  const ports: AgentPort[] = (http?.addresses() ?? []).map((at) => ({ kind: 'http', ...at }));
  for (const at of http?.browserAddresses() ?? []) ports.push({ kind: 'ui', ...at });
  const rpc = server && splitHostPort(server.listening);
  if (rpc?.port !== undefined) ports.push({ kind: 'rpc', host: rpc.host, port: rpc.port });
  return ports;
}

function authenticatorOf(
  { options, hub, clock, lifecycle }: AgentBase,
  rpc: RpcCaller,
  late: Late,
): Authenticator {
  if (late.server) return new ServerAuthenticator(late.server);
  const { region, acl } = options;
  const authenticator = new ClientAuthenticator({ region, ...acl }, { rpc, clock });
  late.authenticator = authenticator;
  const tasks = new TaskSet(hub.logger('agent'));
  tasks.run('learn of ACLs', (signal) => authenticator.learn(signal));
  lifecycle.onStop('authenticator', () => tasks.stop());
  return authenticator;
}
