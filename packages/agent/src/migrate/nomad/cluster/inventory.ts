// SPDX-License-Identifier: MPL-2.0
// What has to be known of a cluster of Nomad before anything is done with it.

import { AppError } from '#base';
import { inParallel, type Json, type OldApi, part, pathPart, text } from './nomad-api.ts';

export interface OldServer {
  readonly name: string;
  readonly version: string;
  /** alive, failed, left */
  readonly status: string;
}

export interface OldNode {
  readonly id: string;
  readonly name: string;
  readonly status: string;
  readonly version: string;
  /** `host:port` of its HTTP API */
  readonly address: string;
  readonly secure: boolean;
}

export interface OldFacts {
  readonly region: string;
  readonly servers: readonly OldServer[];
  /** `host:port` of their RPC */
  readonly rpc: readonly string[];
  readonly acls: boolean;
  /** of the token that was given; '' : it has none here */
  readonly tokenType: string;
  /** RPC is encrypted */
  readonly tls: boolean;
  readonly nodes: readonly OldNode[];
  /** every job with all that it says */
  readonly jobs: readonly Json[];
  /** allocations that run, by node id */
  readonly running: ReadonlyMap<string, readonly string[]>;
  readonly csiVolumes: number;
  readonly scheduler: Json;
}

/** @throws AppError `denied` when the token is not that of a manager, `unavailable` when nobody leads the cluster */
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

/** Without one nothing of it can be read. */
async function checkLeader(api: OldApi): Promise<void> {
  const leader = await api.find('status/leader').catch((error: unknown) => {
    if (/no cluster leader/i.test(AppError.from(error).message)) return '';
    throw error;
  });
  if (leader === undefined)
    throw new AppError(
      'invalid',
      'what answers at this address is no Nomad agent: give -address the HTTP port of one, as in http://old-server:4646',
    );
  if (text(leader) === '')
    throw new AppError(
      'unavailable',
      'the old cluster has no leader, and gives no answers: bring back a majority of its servers, or let one go on alone (raft/peers.json, as Nomad describes it). Its tasks run on',
    );
}

function refusedToken(error: unknown): never {
  const { message, code } = AppError.from(error);
  if (!/403|permission denied|token not found/i.test(message)) throw error;
  throw new AppError(
    code,
    `${message}: this takes a management token of the old cluster (-token). When it is lost, "nomad acl bootstrap" there names a reset index; write that into the file server/acl-bootstrap-reset in the data directory of its leader, and the command gives a new one`,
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
