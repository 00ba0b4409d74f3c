// SPDX-License-Identifier: MPL-2.0
// Builds and starts an agent's client role, and connects it to the servers.

import { fileURLToPath } from 'node:url';
import { Conditions, installPaths, joinHostPort } from '#base';
import type { AgentTls } from '#certs';
import {
  announceStop,
  buildConsul,
  Client,
  type ClientDependencies,
  deregisterCatalogOnlyNode,
} from '#client';
import type { PushedImages } from '#drivers';
import { networkHost } from '#network';
import { roleName, type TlsStore } from '#pki';
import { LocalCaller, type Router, type RpcCaller } from '#rpc';
import type { Server } from '#server';
import { EvaluatorPool } from '#template';
import { startNodeResolvers } from '../consul/catalog-agent.ts';
import type { AgentOptions } from '../options.ts';
import { createTaskServices } from '../task-drivers.ts';
import type { AgentBase } from './agent-base.ts';
import type { Late } from './late.ts';
import { nodeHttpRequester } from './node-request.ts';
import { loadRememberedServers, type RememberedServers } from './remembered-servers.ts';

/** Connects the server and the client of this process to each other. */
export function localCaller(
  { hub, clock, lifecycle }: AgentBase,
  server: Server,
  reverse: Router,
): RpcCaller {
  const client = new LocalCaller({}, { router: reverse, clock, log: hub.logger('nomad') });
  const caller = server.localCaller({ reverse: client });
  lifecycle.onStop('local calls', async () => {
    await caller.stop();
    await client.stop();
  });
  return caller;
}

/** Starts the client with its drivers, resolvers and template evaluator. Returns undefined if the agent has no client role. */
export async function startClient(
  { options, config, hub, clock, random, metrics, conditions, diagnostics, lifecycle }: AgentBase,
  of: {
    readonly rpc: RpcCaller;
    readonly reverse: Router;
    readonly tls: AgentTls;
    readonly late: Late;
  },
): Promise<Client | undefined> {
  if (!options.client) return undefined;
  const { rpc, reverse, tls, late } = of;
  const { server, remote } = late;
  const log = hub.logger('client');
  const ofConsul = { clock, rpc, log: hub.logger('consul'), secretId: (): string => client.node.SecretID };
  const consul = options.consul && buildConsul(config.consul, options.client, ofConsul);
  if (consul) await lifecycle.start('consul', consul);
  const entry = fileURLToPath(installPaths.worker('agent/build/template-evaluator'));
  const templateEvaluator = new EvaluatorPool({ entry }, { clock });
  lifecycle.onStop('templates', async () => templateEvaluator.stop());
  const nodeId = async (): Promise<string> => client.nodeId;
  const pushedImages: PushedImages = {
    withArchive: (request, load) => client.images.withArchive(request, load),
  };
  const { dataDir } = options;
  const parts = createTaskServices(options, { dataDir, nodeId, pushedImages, clock, log, random });
  late.drivers = parts.drivers;
  lifecycle.onStop('task drivers', () => parts.drivers.close());
  const catalogToken = (): string => late.catalog?.defaultToken() ?? '';
  late.resolvers = await startNodeResolvers(
    { options, hub, clock, random, lifecycle },
    { rpc, token: catalogToken },
  );
  const client: Client = new Client(options.client, {
    rpc,
    clock,
    random,
    log,
    metrics,
    // The server publishes the agent's conditions. They are reported once, and don't keep allocations off the node.
    conditions: server ? new Conditions(clock) : conditions,
    ...parts,
    networkHost,
    ...(consul ? { consul } : {}),
    catalogToken,
    untilCatalogRestored: async (signal) => {
      if (options.catalog && !late.catalog) await late.catalogStarted.next(signal);
    },
    resolvers: late.resolvers,
    diagnostics,
    isHttps: () => tls.options.http,
    askNode: nodeHttpRequester({ region: options.region, store: tls.store }),
    webUi: webUiPortOf(options, tls.store),
    templateEvaluator,
    serverAddresses: () => remote?.servers.addresses ?? [],
    onServers: (addresses) => {
      remote?.servers.replace(addresses);
      late.remembered?.save(addresses);
    },
    ...(server
      ? { introduce: server.introduce.bind(server), serverId: server.context.options.serverId }
      : {}),
    catalogPorts: catalogPortsOf(options),
    catalogAddress: () => localCatalogAddress(options),
    serveTask: (socket, api) => (late.ports ? late.ports.serveTask(socket, api) : socket.destroy()),
  });
  client.register(reverse);
  lifecycle.onStop('node', async () => {
    const { stopReason: reason } = late;
    if (reason && client.status.registered)
      await announceStop(client.node, { region: options.region, reason }, { rpc, log });
    if (late.leaves) await deregisterCatalogOnlyNode(client.node, options, { rpc, log });
  });
  await lifecycle.start('client', client);
  return client;
}

/** Loads the server addresses from the last run. Applies only with `tls.auto`, where another cluster at a stale address cannot pass for this one. */
export async function rememberServers(base: AgentBase): Promise<RememberedServers | undefined> {
  const { server, client, tls, servers } = base.options;
  if (server || !client || !tls.auto) return undefined;
  const remembered = await loadRememberedServers(client.stateDir, servers, base.hub.logger('client'));
  base.lifecycle.onStop('server addresses', () => remembered.flush());
  return remembered;
}

/** Returns a function that tells the ingress where this agent's web UI port is, and how to verify its certificate. */
function webUiPortOf(
  { http, server, region }: AgentOptions,
  store: TlsStore,
): NonNullable<ClientDependencies['webUi']> {
  const [address] = http.browserAddresses ?? [];
  const servername = roleName({ role: server ? 'server' : 'client', region });
  return () => {
    const ca = store.current?.material.caPem;
    if (!address || ca === undefined) return undefined;
    const host = ['0.0.0.0', '::'].includes(address.host) ? '127.0.0.1' : address.host;
    return { host, port: address.port, ca, servername };
  };
}

/** Returns where processes on the host reach the catalog's plain HTTP API. */
function localCatalogAddress({ catalog }: AgentOptions): string | undefined {
  const [address] = catalog?.http ?? [];
  if (!address?.port) return undefined;
  return joinHostPort(['0.0.0.0', '::'].includes(address.host) ? '127.0.0.1' : address.host, address.port);
}

const catalogPortsOf = ({ catalog }: AgentOptions): number[] =>
  catalog ? [...catalog.http, ...catalog.https, ...catalog.dns.listeners].map(({ port }) => port) : [];
