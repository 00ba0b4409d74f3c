// SPDX-License-Identifier: MPL-2.0
// Reads the inventory of a Nomad cluster before a migration.

import { AppError } from '#base';
import { inParallel, type Json, type OldApi, part, pathPart, text } from './nomad-api.ts';

/** A server of the Nomad cluster that is being migrated. */
export interface OldServer {
  readonly name: string;
  readonly version: string;
  /** alive, failed, left */
  readonly status: string;
}

/** A client of the Nomad cluster that is being migrated. */
export interface OldNode {
  readonly id: string;
  readonly name: string;
  readonly status: string;
  readonly version: string;
  /** `host:port` of its HTTP API */
  readonly address: string;
  readonly secure: boolean;
}

/** The servers, clients, jobs and security settings of the Nomad cluster that is being migrated. */
export interface OldFacts {
  readonly region: string;
  readonly servers: readonly OldServer[];
  /** The servers' RPC addresses, as `host:port`. */
  readonly rpc: readonly string[];
  readonly acls: boolean;
  /** The type of the given token; empty without ACLs. */
  readonly tokenType: string;
  /** RPC uses TLS. */
  readonly tls: boolean;
  readonly nodes: readonly OldNode[];
  /** The full definition of every job. */
  readonly jobs: readonly Json[];
  /** The IDs of the running allocations, by node ID. */
  readonly running: ReadonlyMap<string, readonly string[]>;
  readonly csiVolumes: number;
  readonly scheduler: Json;
}

/** Reads a Nomad cluster's inventory. @throws AppError without a management token, or `unavailable` without a leader */
export async function readFacts(api: OldApi): Promise<OldFacts> {
  await checkLeader(api);
  const self = await api.find<Json>('agent/self').catch(refusedToken);
  const config = part(self, 'config');
  const acls = part(part(config, 'ACL'), 'Enabled') === true;
  const token = acls ? await api.find<Json>('acl/token/self').catch(refusedToken) : undefined;
  const members = await api.find<Json>('agent/members').catch(refusedToken);
  const region = text(part(members, 'ServerRegion')) || text(part(config, 'Region'));
  const stubs = await api.list('nodes');
  const nodes = await inParallel(stubs, async (stub) => await api.find<Json>(`node/${text(stub['ID'])}`));
  const jobStubs = await api.list('jobs?namespace=*');
  const jobs = await inParallel(jobStubs, async (stub) => {
    const query = `namespace=${pathPart(text(stub['Namespace']) || 'default')}`;
    return await api.find<Json>(`job/${pathPart(text(stub['ID']))}?${query}`);
  });
  return {
    region,
    servers: serversOf(members, region),
    rpc: (await api.find<readonly string[]>('status/peers')) ?? [],
    acls,
    tokenType: text(token?.['Type']),
    tls: part(part(config, 'TLSConfig'), 'EnableRPC') === true,
    nodes: nodes.flatMap((node) => (node ? [nodeOf(node)] : [])),
    jobs: jobs.flatMap((job) => (job ? [job] : [])),
    running: runningOf(await api.list('allocations?namespace=*&task_states=false')),
    csiVolumes: (await api.list('volumes?type=csi&namespace=*')).length,
    scheduler:
      (part(await api.find('operator/scheduler/configuration'), 'SchedulerConfig') as Json | undefined) ?? {},
  };
}

/** Without a leader, nothing can be read. */
async function checkLeader(api: OldApi): Promise<void> {
  const leader = await api.find('status/leader').catch((error: unknown) => {
    if (/no cluster leader/i.test(AppError.from(error).message)) return '';
    throw error;
  });
  if (leader === undefined)
    throw new AppError(
      'invalid',
      'this address is not a Nomad agent: set -address to the HTTP port of one, as in http://old-server:4646',
    );
  if (text(leader) === '')
    throw new AppError(
      'unavailable',
      'the old cluster has no leader: restore a majority of its servers, or recover one with raft/peers.json as Nomad documents. Its tasks keep running',
    );
}

function refusedToken(error: unknown): never {
  const { message, code } = AppError.from(error);
  if (!/403|permission denied|token not found/i.test(message)) throw error;
  throw new AppError(
    code,
    `${message}: this requires a management token of the old cluster (-token). If it is lost, "nomad acl bootstrap" prints a reset index; write that to server/acl-bootstrap-reset in the leader's data directory and run it again`,
    { cause: error },
  );
}

function serversOf(members: unknown, region: string): OldServer[] {
  const list = (part(members, 'Members') ?? []) as readonly Json[];
  return list
    .filter((member) => text(part(member['Tags'], 'region')) === region)
    .map((member) => ({
      name: text(member['Name']),
      version: text(part(member['Tags'], 'build')),
      status: text(member['Status']),
    }));
}

function nodeOf(node: Json): OldNode {
  return {
    id: text(node['ID']),
    name: text(node['Name']),
    status: text(node['Status']),
    version: text(part(node['Attributes'], 'nomad.version')),
    address: text(node['HTTPAddr']),
    secure: node['TLSEnabled'] === true,
  };
}

function runningOf(stubs: readonly Json[]): ReadonlyMap<string, readonly string[]> {
  const running = new Map<string, string[]>();
  for (const stub of stubs) {
    if (stub['ClientStatus'] !== 'running') continue;
    const id = text(stub['NodeID']);
    running.set(id, [...(running.get(id) ?? []), text(stub['ID'])]);
  }
  return running;
}
