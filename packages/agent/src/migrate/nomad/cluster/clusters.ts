// SPDX-License-Identifier: MPL-2.0
// The source and target clusters of a migration, implemented over their HTTP APIs.

import { type Allocation, type ApiClient, ApiError, parseDuration, routes } from '@serai/api';
import { AppError } from '#base';
import { openSnapshotFile, saveSnapshotFile } from '#storage';
import { type ExportOptions, exportCluster } from './bundle.ts';
import { type ClientReachability, nodeUrl } from './checks.ts';
import { type NomadInventory, type NomadNode, readInventory } from './inventory.ts';
import type { AllocOutcome, MigrationSource, MigrationTarget, QueuedJob } from './migration-dependencies.ts';
import { inParallel, type Json, memberOf, NomadApi, stringOf, urlSegment } from './nomad-api.ts';

/** Timeout in milliseconds for a client agent's response during a migration from Nomad. After it, the request fails. */
const agentTimeoutMs = 10_000;

const advertiseAdvice = 'set advertise { http = "…" } in its configuration and restart its agent';

/** How to reach the other agents of a Nomad cluster that is being migrated, and what is migrated with it. */
interface SourceOptions extends Pick<ExportOptions, 'rootKeys'> {
  /** Connects to a client, expecting `serverName` in its certificate if that is given. */
  readonly clientAt: (url: string, serverName: string | undefined) => Pick<ApiClient, 'raw'>;
  /** Reads the Consul beside the cluster. */
  readonly readConsul: (facts: NomadInventory) => Promise<ExportOptions['consul']>;
}

/** Reads a Nomad cluster's inventory and returns it as a migration source. */
export async function openMigrationSource(
  client: Pick<ApiClient, 'raw'>,
  { rootKeys, clientAt, readConsul }: SourceOptions,
): Promise<MigrationSource & { readonly agentOf: (node: NomadNode) => Promise<NomadApi> }> {
  const api = new NomadApi(client);
  const facts = await readInventory(api);
  const agents = new Map<string, NomadApi>();
  const agentOf = async (node: NomadNode): Promise<NomadApi> => {
    const agent = agents.get(node.id) ?? (await connect(node, facts.region, clientAt));
    agents.set(node.id, agent);
    return agent;
  };
  return {
    facts,
    agentOf,
    schedule: (config) => api.put('operator/scheduler/configuration', config),
    bundle: async () => await exportCluster(api, { ...facts, rootKeys, consul: await readConsul(facts) }),
    servers: async (node) => (await (await agentOf(node)).find<readonly string[]>('agent/servers')) ?? [],
    setServers: async (node, servers) => {
      const query = servers.map((each) => `address=${encodeURIComponent(each)}`).join('&');
      await (await agentOf(node)).put(`agent/servers?${query}`);
    },
    replaceAlloc: async (node, id) => {
      const alloc = await api.find<Json>(`allocation/${id}`);
      const query = `namespace=${urlSegment(stringOf(alloc?.['Namespace']))}`;
      // The client reports the allocation as stopped only if it receives it as one that it does not know.
      await (await agentOf(node)).put(`client/allocation/${id}/gc?${query}`);
      // Nomad 1.11 replaces a stopped batch allocation only on request.
      const isBatch = memberOf(alloc?.['Job'], 'Type') === 'batch';
      await api.put(`allocation/${id}/stop?${query}${isBatch ? '&reschedule=true' : ''}`);
    },
    replaceCollectedAlloc: async (id) => {
      const alloc = await api.find<Json>(`allocation/${id}`);
      if (stringOf(memberOf(alloc?.['Job'], 'Type')).endsWith('batch')) return false;
      await api.put(`allocation/${id}/stop?namespace=${urlSegment(stringOf(alloc?.['Namespace']))}`);
      return true;
    },
    jobVersions: async () => {
      const stubs = await api.list('allocations?namespace=*&task_states=false');
      return new Map(stubs.map((stub) => [stringOf(stub['ID']), Number(stub['JobVersion'])]));
    },
    queuedJobs: async () => (await api.list('jobs?namespace=*')).filter(isQueued).map(queuedJobOf),
    stopJob: async ({ namespace, id }) => {
      await api.delete(`job/${urlSegment(id)}?namespace=${urlSegment(namespace)}`);
    },
    isReady: async ({ id }) => (await api.find<Json>(`node/${id}`))?.['Status'] === 'ready',
    requestAllocUpdate: (node) => requestAllocUpdate(api, node),
    runsSerai: async (node) => {
      const stats = memberOf(await (await agentOf(node)).find('agent/self'), 'stats');
      // Another agent, such as a new server, may answer at the node's address.
      const isNode = memberOf(memberOf(stats, 'client'), 'node_id') === node.id;
      return isNode && memberOf(memberOf(stats, 'runtime'), 'serai') !== undefined;
    },
    heartbeatAgeMs: async (node) => {
      const stats = memberOf(await (await agentOf(node)).find('agent/self'), 'stats');
      return (
        (parseDuration(stringOf(memberOf(memberOf(stats, 'client'), 'last_heartbeat'))) ?? Infinity) / 1e6
      );
    },
  };
}

function isQueued(stub: Json): boolean {
  if (stub['Type'] !== 'batch' || stub['Status'] === 'dead' || stub['Stop'] === true) return false;
  if (stub['Periodic'] === true || stub['ParameterizedJob'] === true) return false;
  const groups = Object.values(memberOf(stub['JobSummary'], 'Summary') ?? {});
  return !groups.some((group) => Number(memberOf(group, 'Running')) > 0);
}

function queuedJobOf(stub: Json): QueuedJob {
  const id = stringOf(stub['ID']);
  const isPeriodicLaunch = id.startsWith(`${stringOf(stub['ParentID'])}/periodic-`);
  return { namespace: stringOf(stub['Namespace']), id, isPeriodicLaunch };
}

/**
 * Nomad's API can't request an allocation update, but a signal adds a task event, which causes one. SIGCONT does not
 * affect a running process.
 */
export async function requestAllocUpdate(api: NomadApi, node: Pick<NomadNode, 'id'>): Promise<boolean> {
  if ((await api.find<Json>(`node/${node.id}`))?.['Status'] !== 'initializing') return false;
  for (const alloc of (await api.find<readonly Json[]>(`node/${node.id}/allocations`)) ?? []) {
    const query = `namespace=${urlSegment(stringOf(alloc['Namespace']))}`;
    for (const [Task, state] of Object.entries((alloc['TaskStates'] ?? {}) as Json)) {
      if (memberOf(state, 'State') !== 'running') continue;
      try {
        await api.put(`client/allocation/${stringOf(alloc['ID'])}/signal?${query}`, {
          Task,
          Signal: 'SIGCONT',
        });
        return true;
      } catch (error) {
        // The task may have ended under the new servers.
        if (!(error instanceof ApiError)) throw error;
      }
    }
  }
  return false;
}

/** Nomad's certificates usually name only the agent's role and region, not its address. */
async function connect(
  node: NomadNode,
  region: string,
  clientAt: SourceOptions['clientAt'],
): Promise<NomadApi> {
  const roles = node.secure ? [`client.${region}.nomad`, `server.${region}.nomad`] : [];
  let failure: unknown;
  for (const name of [undefined, ...roles]) {
    const agent = new NomadApi(clientAt(nodeUrl(node), name), { timeoutMs: agentTimeoutMs });
    try {
      await agent.find('agent/servers');
      return agent;
    } catch (error) {
      failure ??= error;
      if (error instanceof ApiError || AppError.from(error).code === 'timeout') break;
    }
  }
  throw failure;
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
  return await inParallel(there, async (node) => ({ node, ...(await inspectAgent(node, agentOf(node))) }));
}

async function inspectAgent(
  node: NomadNode,
  agent: Promise<NomadApi>,
): Promise<Omit<ClientReachability, 'node'>> {
  try {
    const self = await (await agent).find<Json>('agent/self');
    // Nomad often advertises Docker's bridge address, which is the same on every machine.
    if (memberOf(memberOf(memberOf(self, 'stats'), 'client'), 'node_id') !== node.id)
      return { problem: `another agent answers at its address ${node.address}; ${advertiseAdvice}` };
    const config = memberOf(self, 'config');
    const leaves = memberOf(config, 'LeaveOnInt') === true || memberOf(config, 'LeaveOnTerm') === true;
    const drainsOnShutdown = leaves && Boolean(memberOf(memberOf(config, 'Client'), 'Drain'));
    // Such a client always uses the server in its own process.
    const isServer = memberOf(memberOf(self, 'stats'), 'nomad') !== undefined;
    const problem = 'its agent is a server, too: after the import restart it without its server block';
    return { problem: isServer ? problem : undefined, drainsOnShutdown };
  } catch (error) {
    return { problem: `its agent does not respond at ${node.address}: ${AppError.from(error).message}` };
  }
}

/**
 * Reads the settings of the Serai cluster that a Nomad cluster migrates to, and returns the operations that the
 * migration performs on it.
 */
export async function openMigrationTarget(client: ApiClient): Promise<MigrationTarget> {
  const { config } = await client.value(routes.agent.self, {});
  const { RPC } = await client.value(routes.agent.tls, {});
  const vaults = [memberOf(config, 'Vault'), ...Object.values(memberOf(config, 'VaultClusters') ?? {})];
  const catalogAcl = memberOf(memberOf(config, 'Catalog'), 'ACL');
  return {
    facts: {
      region: String(memberOf(config, 'Region') ?? ''),
      acls: memberOf(memberOf(config, 'ACL'), 'Enabled') === true,
      catalog: memberOf(memberOf(config, 'Catalog'), 'Enabled') === true,
      catalogDenies:
        memberOf(catalogAcl, 'Enabled') === true && memberOf(catalogAcl, 'DefaultPolicy') !== 'allow',
      vault: vaults.some((block) => memberOf(block, 'Enabled') === true),
      oidcIssuer: String(memberOf(memberOf(config, 'Server'), 'OidcIssuer') ?? ''),
      ownCa: memberOf(memberOf(config, 'TLSConfig'), 'Auto') === true,
      rpcTls: RPC as 'off' | 'both' | 'required',
      rpc: (await client.value(routes.status.peers, {})) ?? [],
    },
    import: async (lines, { trial }) => {
      const report = await client.value(routes.operator.import, { query: { trial }, body: piecesOf(lines) });
      return { counts: report.Counts ?? {}, remarks: report.Remarks ?? [], replaced: report.Replaced ?? [] };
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
    jobs: async () => {
      const stubs = await client.value(routes.jobs.list, { options: { namespace: '*' } });
      return (stubs ?? []).map(({ Namespace, ID, Status, Stop }) => ({
        namespace: Namespace ?? 'default',
        id: ID,
        hasFinished: Status === 'dead' && !Stop,
      }));
    },
    allocations: async () => {
      const stubs = await client.value(routes.allocations.list, { options: { namespace: '*' } });
      return new Map((stubs ?? []).map((stub) => [stub.ID, outcomeOf(stub)]));
    },
    jobVersions: async () => {
      const stubs = await client.value(routes.allocations.list, { options: { namespace: '*' } });
      return new Map((stubs ?? []).map((stub) => [stub.ID, stub.JobVersion]));
    },
  };
}

function outcomeOf({
  DesiredStatus,
  ClientStatus,
}: Pick<Allocation, 'DesiredStatus' | 'ClientStatus'>): AllocOutcome {
  if (DesiredStatus !== 'run' || ClientStatus === 'failed' || ClientStatus === 'lost') return 'stopped';
  if (ClientStatus === 'complete') return 'finished';
  return ClientStatus === 'running' ? 'running' : 'pending';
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
