// SPDX-License-Identifier: MPL-2.0
// Runs a Nomad or Serai server with one client of each kind, and ACLs. The client of the other kind is tested on what
// Nomad's clients and servers exchange through the allocation itself: workload identities, payloads and disk migration
// tokens.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { eventually } from '../../stage/program.ts';
import {
  type Alloc,
  clientBlocks,
  NomadCluster,
  portOf,
  serverBlock,
  waitTimeoutMs,
} from '../takeover/nomad-cluster.ts';
import { AgentApi } from './agent-api.ts';

export interface Scene {
  readonly nomad: string;
  readonly directory: string;
  /** The product that runs the server, or the authoritative region. */
  readonly kind: 'nomad' | 'serai';
}

/** The secret of the bootstrap management token. */
export const managementSecret = 'b0000000-0000-4000-8000-00000000000b';
const acls = 'acl {\n  enabled = true\n}\n';
const slots = { server: 0, serai: 1, nomad: 2 } as const;

interface Cluster {
  readonly agents: NomadCluster;
  readonly api: AgentApi;
  /** The name of the client whose product differs from the server's. */
  readonly guest: 'nomad' | 'serai';
  /** Node IDs by name. */
  readonly nodes: ReadonlyMap<string, string>;
}

export async function bothClients(t: TestContext, { nomad, directory, kind }: Scene): Promise<void> {
  const agents = new NomadCluster(nomad, directory);
  t.after(() => agents.end());
  const start = (name: keyof typeof slots, program: 'nomad' | 'serai', blocks: string): void =>
    agents.start(name, program, ['agent', `-config=${agents.configure(name, slots[name], acls + blocks)}`]);
  start('server', kind, serverBlock);
  const api = await managed(portOf(slots.server, 'http'));
  // Start the clients after the server, because Nomad's client waits 30 seconds before it retries an unavailable
  // server.
  for (const name of ['serai', 'nomad'] as const)
    start(name, name, clientBlocks(portOf(slots.server, 'rpc')));
  const nodes = await eventually('both clients are ready', waitTimeoutMs, async () => {
    const found = await api.get<readonly { ID: string; Name: string; Status: string }[]>('/v1/nodes');
    const ready = found.filter(({ Status }) => Status === 'ready');
    return ready.length === 2 ? new Map(ready.map(({ ID, Name }) => [Name, ID])) : undefined;
  });
  const cluster: Cluster = { agents, api, nodes, guest: kind === 'nomad' ? 'serai' : 'nomad' };
  await t.test('a task gets its workload identity and uses it to read its own data', () => identity(cluster));
  await t.test('an agent resolves the permissions of a token', () => rights(cluster));
  await t.test('a dispatched job gets its payload unchanged', () => payload(cluster));
  await t.test('an ephemeral disk migrates between the clients in both directions', () => disk(cluster));
}

/** Returns an API client with a management token, once there is a leader that accepts the token. */
export async function managed(port: number): Promise<AgentApi> {
  const api = new AgentApi(port, managementSecret);
  await eventually('a leader', waitTimeoutMs, async () => {
    await new AgentApi(port, '').put('/v1/acl/bootstrap', { BootstrapSecret: managementSecret });
    return true;
  });
  return api;
}

interface JobOptions {
  readonly id: string;
  readonly script: string;
  /** The name of the only node that may run the job. */
  readonly node?: string;
  readonly job?: object;
  readonly group?: object;
  readonly task?: object;
}

async function register({ api }: Cluster, { id, script, node, job, group, task }: JobOptions): Promise<void> {
  const constraint = { LTarget: `\${node.unique.name}`, RTarget: node, Operand: '=' };
  const Job = {
    ID: id,
    Name: id,
    Datacenters: ['*'],
    Constraints: node === undefined ? [] : [constraint],
    TaskGroups: [
      {
        Name: 'g',
        Count: 1,
        Tasks: [
          {
            Name: 't',
            Driver: 'raw_exec',
            Config: { command: '/bin/sh', args: ['-c', script] },
            Resources: { CPU: 20, MemoryMB: 32 },
            ...task,
          },
        ],
        ...group,
      },
    ],
    ...job,
  };
  await api.put('/v1/jobs', { Job });
}

/** Waits for an allocation of the job with this status and an ID other than `not`, and returns it. */
async function allocOf({ api }: Cluster, job: string, status = 'running', not = ''): Promise<Alloc> {
  return await eventually(`job ${job} is ${status}`, waitTimeoutMs, async () => {
    const allocs = await api.get<readonly Alloc[]>(`/v1/job/${encodeURIComponent(job)}/allocations`);
    return allocs.find(({ ID, ClientStatus }) => ClientStatus === status && ID !== not);
  });
}

/** Waits for a task to write a file, and returns its contents. */
async function written({ agents }: Cluster, { NodeName, ID }: Alloc, path: string): Promise<string> {
  const file = join(agents.directory, NodeName, 'alloc', ID, path);
  return await eventually(`${path} is written`, waitTimeoutMs, () => readFileSync(file, 'utf8') || undefined);
}

async function identity(cluster: Cluster): Promise<void> {
  const { guest, api } = cluster;
  const port = portOf(slots[guest], 'http');
  const throughGuest = new AgentApi(port, managementSecret);
  for (const job of ['named', 'other'])
    await throughGuest.put(`/v1/var/nomad/jobs/${job}`, { Path: `nomad/jobs/${job}`, Items: { of: job } });
  const EmbeddedTmpl = '{{ with nomadVar "nomad/jobs/named" }}{{ .of }}{{ end }}';
  await register(cluster, {
    id: 'named',
    node: guest,
    script: `echo hello
      printf %s "$NOMAD_TOKEN" > "$NOMAD_ALLOC_DIR/data/env"
      cp "$NOMAD_SECRETS_DIR/nomad_token" "$NOMAD_ALLOC_DIR/data/file"
      exec sleep 100000`,
    task: { Identity: { Env: true, File: true }, Templates: [{ EmbeddedTmpl, DestPath: 'local/var' }] },
  });
  const alloc = await allocOf(cluster, 'named');
  assert.equal(await written(cluster, alloc, 't/local/var'), 'named');
  const token = await written(cluster, alloc, 'alloc/data/file');
  assert.equal(await written(cluster, alloc, 'alloc/data/env'), token);
  const [, claims = ''] = token.split('.');
  const { nomad_job_id, nomad_allocation_id, nomad_task } = JSON.parse(
    Buffer.from(claims, 'base64url').toString(),
  ) as Record<string, unknown>;
  assert.deepEqual([nomad_job_id, nomad_allocation_id, nomad_task], ['named', alloc.ID, 't']);
  const task = new AgentApi(port, token);
  const { Items } = await task.get<{ readonly Items: unknown }>('/v1/var/nomad/jobs/named');
  assert.deepEqual(Items, { of: 'named' });
  assert.equal(await task.statusOf('/v1/var/nomad/jobs/other'), 403);
  const log = `/v1/client/fs/logs/${alloc.ID}?task=t&type=stdout&plain=true`;
  assert.equal(await api.text(log), 'hello\n');
}

/** Checks that the client agent enforces ACLs on its own API, with the policies that it gets from its servers. */
async function rights({ api, guest }: Cluster): Promise<void> {
  const port = portOf(slots[guest], 'http');
  const statusFor = (token: string): Promise<number> => new AgentApi(port, token).statusOf('/v1/agent/self');
  const tokenFor = async (name: string, Rules: string): Promise<string> => {
    await api.put(`/v1/acl/policy/${name}`, { Name: name, Rules });
    const token = { Name: name, Type: 'client', Policies: [name] };
    return (await api.put<{ readonly SecretID: string }>('/v1/acl/token', token)).SecretID;
  };
  const allowed = await tokenFor('agents', 'agent {\n  policy = "read"\n}');
  const other = await tokenFor('nodes', 'node {\n  policy = "read"\n}');
  const found = [managementSecret, allowed, other, ''].map(statusFor);
  assert.deepEqual(await Promise.all(found), [200, 200, 403, 403]);
}

async function payload(cluster: Cluster): Promise<void> {
  const { guest, api } = cluster;
  await register(cluster, {
    id: 'mail',
    node: guest,
    script: 'test -s "$NOMAD_TASK_DIR/letter"',
    job: { Type: 'batch', ParameterizedJob: { Payload: 'required' } },
    task: { DispatchPayload: { File: 'letter' } },
  });
  // A payload that compresses well.
  const letter = `Grüße aus Köln, ${'und noch einmal, '.repeat(500)}Ende\n`;
  const { DispatchedJobID } = await api.put<{ readonly DispatchedJobID: string }>('/v1/job/mail/dispatch', {
    Payload: Buffer.from(letter).toString('base64'),
  });
  const alloc = await allocOf(cluster, DispatchedJobID, 'complete');
  assert.equal(await written(cluster, alloc, 't/local/letter'), letter);
}

async function disk(cluster: Cluster): Promise<void> {
  const { api, nodes } = cluster;
  const once = (file: string): string => `[ -e "${file}" ] || printf %s "$NOMAD_ALLOC_ID" > "${file}"`;
  await register(cluster, {
    id: 'disk',
    script: `${once('$NOMAD_ALLOC_DIR/data/first')}; ${once('$NOMAD_TASK_DIR/first')}; exec sleep 100000`,
    group: { EphemeralDisk: { Sticky: true, Migrate: true, SizeMB: 150 } },
  });
  const first = await allocOf(cluster, 'disk');
  const seen = [first.NodeName];
  let alloc = first;
  for (let move = 0; move < 2; move++) {
    for (const path of ['alloc/data/first', 't/local/first']) await written(cluster, alloc, path);
    const node = `/v1/node/${nodes.get(alloc.NodeName)}/eligibility`;
    await api.put(node, { Eligibility: 'ineligible' });
    await api.put(`/v1/allocation/${alloc.ID}/stop`);
    alloc = await allocOf(cluster, 'disk', 'running', alloc.ID);
    await api.put(node, { Eligibility: 'eligible' });
    seen.push(alloc.NodeName);
    for (const path of ['alloc/data/first', 't/local/first'])
      assert.equal(await written(cluster, alloc, path), first.ID, `${path} on ${alloc.NodeName}`);
  }
  assert.equal(new Set(seen).size, 2);
  assert.equal(seen[0], seen[2]);
}
