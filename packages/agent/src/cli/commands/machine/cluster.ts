// SPDX-License-Identifier: MPL-2.0
// The requests of the `machine` commands to a cluster, sent from here or through a server's own CLI.

import { ApiClient, ApiError, type ApiTransport, routes, unlessStatus } from '@serai/api';
import { AppError, Secret, shellQuote } from '#base';
import type { Cluster, Machine, Members } from '#provision';
import { deadline } from '#rpc';
import type { ApiFlag } from '../../api-flags.ts';
import type { CommandContext } from '../../command.ts';
import { connect } from '../../connection/api.ts';
import { withText } from '../../connection/server-failover.ts';
import { fetchServerHealth } from '../../connection/server-health.ts';
import { apiSettings } from '../../connection/settings.ts';
import type { Flags } from '../../flags.ts';
import { whileLocked } from './lock.ts';

const joinTokenTtlNs = 15 * 60e9;
/** Time in milliseconds after which a request counts as failed, because a restarting agent may leave it open. */
const requestTimeoutMs = 30_000;

/** Returns a client for the default namespace, whatever the context's is. */
export function clientFor(context: CommandContext, flags: Flags<ApiFlag>): ApiClient {
  // Servers are expected to restart, so a failover is no news.
  const quiet: CommandContext = { ...context, ui: Object.create(context.ui, { warn: { value: () => {} } }) };
  const { client } = connect(quiet, flags);
  const transport: ApiTransport = (request) => client.raw(request);
  return new ApiClient(
    { region: apiSettings(flags, context.env).region, namespace: 'default', token: '' },
    { transport },
  );
}

/** Has the context store the servers to fail over to, as any request for the members does. A failure changes nothing. */
export async function refreshKnownServers(client: ApiClient): Promise<void> {
  await client.value(routes.agent.members, {}).catch(() => {});
}

/** Whether a saved context, a flag or the environment names a cluster. */
export function isConnected({ env }: CommandContext, flags: Flags<ApiFlag>): boolean {
  const { saved, anyServer } = apiSettings(flags, env);
  return saved !== undefined || !anyServer;
}

/** Returns the cluster that a client talks to. */
export function clusterOf(context: CommandContext, client: ApiClient): Cluster {
  const { clock } = context;
  const inTime = <T>(request: Promise<T>): Promise<T> => {
    const limit = deadline(clock, { timeoutMs: requestTimeoutMs }, 'request to the cluster');
    return limit.race(request).finally(() => limit.done());
  };

  const cluster: Cluster = {
    allMembers: () => allMembers(cluster, client),
    whileLocked: (work) => whileLocked(context, client, (ensureLocked) => ensureLocked().then(work)),
    serverVersions: async () => {
      const { Members, ServerRegion } = await inTime(client.value(routes.agent.members, {}));
      return (Members ?? [])
        .filter(({ Tags, Status }) => Tags?.['region'] === ServerRegion && Status !== 'left')
        .map(({ Tags }) => Tags?.['serai'] ?? '');
    },
    admitIngress: async (AdmitNode) => {
      await inTime(client.value(routes.ingress.configure, { body: { AdmitNode } }));
    },
    members: async () => {
      const { Servers, FailureTolerance } = await inTime(fetchServerHealth({ client }));
      const nodes = await inTime(client.value(routes.nodes.list, {}));
      const ingress = await inTime(unlessStatus([404], client.value(routes.ingress.status, {})));
      const ingresses = ingress?.Nodes?.filter(({ Problem }) => Problem === '').map(({ ID }) => ID) ?? [];
      return { servers: Servers ?? [], nodes: nodes ?? [], ingresses, failureTolerance: FailureTolerance };
    },
    ping: async (nodeId) => {
      await inTime(client.value(routes.client.stats, { query: { node_id: nodeId } }));
    },
    joinToken: async (Role, { hasIngress: Ingress }) => {
      const body = { Role, Ingress, NodePool: '', NodeName: '', TTL: joinTokenTtlNs, Uses: 1 };
      const { Token, Stub, Warnings } = await inTime(client.value(routes.pki.createJoinToken, { body }));
      for (const warning of Warnings ?? []) context.ui.warn(`==> WARNING: the join token: ${warning}`);
      return { token: new Secret(Token), region: Stub?.Region ?? 'global' };
    },
  };
  return cluster;
}

/** Implements `Cluster.allMembers`. */
export async function allMembers(cluster: Cluster, client: ApiClient): Promise<Members> {
  const members = await cluster.members();
  // A cluster that is too old lacks this (404, or 501 through a client). The plan then says which release it needs first.
  const machines = (await unlessStatus([404, 501], client.value(routes.machine.list, {}))) ?? [];
  const collected = machines
    .filter(({ NodeID }) => NodeID !== '' && !members.nodes.some(({ ID }) => ID === NodeID))
    .map(({ NodeID, Name }) => ({ ID: NodeID, Name, Status: 'down', Drivers: null }));
  const running = machines.filter(({ State, Version }) => State !== 'down' && Version);
  const versions = new Map(running.map(({ NodeID, Version }) => [NodeID, Version]));
  return { ...members, nodes: [...members.nodes, ...collected], versions };
}

/** Returns the cluster of a server. This needs no context and no open port besides that of SSH. */
export function clusterOverSsh(context: CommandContext, host: Machine['host']): Cluster {
  const transport: ApiTransport = async ({ method, path, body }) => {
    // The status goes to standard error, which is printed after the body.
    const output = await host.run(
      `{ log=$(serai operator api -verbose -X ${method} ${shellQuote(path)} 2>&1 >&3) || true; } 3>&1; echo; echo "$log"`,
      { input: typeof body === 'string' ? body : '' },
    );
    const status = /^\* status (\d+)$/m.exec(output)?.[1];
    if (!status) throw new AppError('unavailable', `${host.name}: ${output.trim().split('\n').at(-1)}`);
    return withText({ status: Number(status), headers: {} }, output.slice(0, output.indexOf('\n* ')));
  };
  return clusterOf(context, new ApiClient({ region: '', namespace: '', token: '' }, { transport }));
}

/** Rethrows the error of a request, as a sentence if the servers refuse it. */
export function explainRefusal(error: unknown): never {
  if (error instanceof ApiError && [400, 404, 409].includes(error.status))
    throw new Error(error.text.trim(), { cause: error });
  throw error;
}
