// SPDX-License-Identifier: MPL-2.0
// The source and target clusters of a migration, implemented over their HTTP APIs.

import { type ApiClient, routes } from '@serai/api';
import { AppError } from '#base';
import { openSnapshotFile, saveSnapshotFile } from '#storage';
import { type ExportOptions, exportCluster } from './bundle.ts';
import { type ClientReachability, nodeUrl } from './checks.ts';
import type { MigrationSource, MigrationTarget } from './cluster-migration.ts';
import { type NomadNode, readInventory } from './inventory.ts';
import { inParallel, type Json, memberOf, NomadApi } from './nomad-api.ts';

/** Timeout in milliseconds for a client agent's response during a migration from Nomad. After it, the request fails. */
const agentTimeoutMs = 10_000;

/** Reads a Nomad cluster's inventory and returns it as a migration source. `clientAt` connects to one of its clients. */
export async function openMigrationSource(
  client: ApiClient,
  { rootKeys, clientAt }: Pick<ExportOptions, 'rootKeys'> & { readonly clientAt: (url: string) => ApiClient },
): Promise<MigrationSource & { readonly agentOf: (node: NomadNode) => NomadApi }> {
  const api = new NomadApi(client);
  const facts = await readInventory(api);
  const agentOf = (node: NomadNode): NomadApi =>
    new NomadApi(clientAt(nodeUrl(node)), {
      timeoutMs: agentTimeoutMs,
    });
  return {
    facts,
    agentOf,
    schedule: (config) => api.put('operator/scheduler/configuration', config),
    bundle: () => exportCluster(api, { region: facts.region, rootKeys }),
    servers: async (node) => (await agentOf(node).find<readonly string[]>('agent/servers')) ?? [],
    setServers: async (node, servers) => {
      const query = servers.map((each) => `address=${encodeURIComponent(each)}`).join('&');
      await agentOf(node).put(`agent/servers?${query}`);
    },
  };
}

/**
 * Checks, for a migration to Serai, whether each Nomad client that is not down can be pointed at other servers through
 * its API.
 */
export async function checkClientReachability({
  facts,
  agentOf,
}: Pick<Awaited<ReturnType<typeof openMigrationSource>>, 'facts' | 'agentOf'>): Promise<
  readonly ClientReachability[]
> {
  const there = facts.nodes.filter(({ status }) => status !== 'down');
  return await inParallel(there, async (node) => ({ node, problem: await problemOf(agentOf(node)) }));
}

async function problemOf(agent: NomadApi): Promise<string | undefined> {
  try {
    const self = await agent.find<Json>('agent/self');
    // Such a client always uses the server in its own process.
    if (memberOf(memberOf(self, 'stats'), 'nomad') !== undefined)
      return 'its agent is a server, too: after the import restart it with server { enabled = false }';
    return undefined;
  } catch (error) {
    return `its agent does not respond: ${AppError.from(error).message}`;
  }
}

/**
 * Reads the settings of the Serai cluster that a Nomad cluster migrates to, and returns the operations that the
 * migration performs on it.
 */
export async function openMigrationTarget(client: ApiClient): Promise<MigrationTarget> {
  const { config } = await client.value(routes.agent.self, {});
  const { RPC } = await client.value(routes.agent.tls, {});
  return {
    facts: {
      region: String(memberOf(config, 'Region') ?? ''),
      acls: memberOf(memberOf(config, 'ACL'), 'Enabled') === true,
      rpcTls: RPC as 'off' | 'both' | 'required',
      rpc: (await client.value(routes.status.peers, {})) ?? [],
    },
    import: async (lines, { trial }) => {
      const report = await client.value(routes.operator.import, { query: { trial }, body: piecesOf(lines) });
      return { counts: report.Counts ?? {}, remarks: report.Remarks ?? [] };
    },
    save: async (path) => void (await saveSnapshotFile(client, { path, stale: false, key: undefined })),
    restore: async (path) => {
      await client.value(routes.operator.snapshotRestore, { body: await openSnapshotFile(path) });
    },
    knows: async (node) =>
      ((await client.value(routes.nodes.list, {})) ?? []).some(({ ID }) => ID === node.id),
    reach: async (node) => {
      const signal = AbortSignal.timeout(agentTimeoutMs);
      await client.value(routes.client.stats, { query: { node_id: node.id }, signal });
    },
    running: async () => {
      const stubs = await client.value(routes.allocations.list, { options: { namespace: '*' } });
      return new Set(
        (stubs ?? []).filter(({ ClientStatus }) => ClientStatus === 'running').map(({ ID }) => ID),
      );
    },
  };
}

/** Joins lines into chunks of about 256 KiB, since each chunk becomes one frame. */
async function* piecesOf(lines: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  const pieceBytes = 256 * 1024;
  let waiting: Uint8Array[] = [];
  let bytes = 0;
  for (const line of lines) {
    waiting.push(line);
    bytes += line.length;
    if (bytes < pieceBytes) continue;
    yield Buffer.concat(waiting);
    waiting = [];
    bytes = 0;
  }
  if (bytes > 0) yield Buffer.concat(waiting);
}
