// SPDX-License-Identifier: MPL-2.0
// Runs inside the throw-away machine: migrates a live Nomad cluster with ten tasks step by step, and compares their PIDs
// after each step.

import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { root, until } from '../nomad/machine/agent.ts';
import { batchJob } from './jobs.ts';
import {
  type AgentName,
  api,
  file,
  isOldNomad,
  must,
  type Outcome,
  run,
  start,
  stop,
  taskPids,
  tokens,
  urlOf,
} from './machine.ts';
import { commonConfig, consulReader, consulUrl, nodes, nomadConfig, startOldCluster } from './old-cluster.ts';
import { recordOldSide } from './record.ts';

const tenant = await startOldCluster();
const before = taskPids();

/** Runs a step, which must leave every task's process alone unless it replaces some on purpose. */
async function step(title: string, work: () => Promise<void>, { keepsPids = true } = {}): Promise<void> {
  await work();
  if (keepsPids) assert.deepEqual(taskPids(), before, title);
  console.log(`ok: ${title}`);
}

const importArgs = (...more: string[]): string[] => [
  ...[
    'import',
    'nomad',
    `-to=${urlOf('new')}`,
    `-to-token=${tokens.serai}`,
    `-to-ca-cert=${root}/nomad-agent-ca.pem`,
  ],
  ...[`-consul=${consulUrl}`, ...more],
];
/** Runs a command against the new servers with the old management token. */
const serai = (noun: string, verb: string, ...args: string[]): Promise<Outcome> =>
  run('serai', [noun, verb, `-address=${urlOf('new')}`, ...args]);

interface Alloc {
  readonly ID: string;
  readonly NodeName: string;
  readonly ClientStatus: string;
}

async function allocOf(
  job: string,
  at: AgentName = 'new',
  namespace = 'default',
): Promise<Alloc & { readonly directory: string }> {
  return await until(`a running allocation of ${job}`, async () => {
    const all = await api<Alloc[]>(at, `job/${job}/allocations?namespace=${namespace}`);
    const found = all.find(({ ClientStatus }) => ClientStatus === 'running');
    return found && { ...found, directory: `${root}/${found.NodeName}/alloc/${found.ID}/t` };
  });
}

/** Returns everything in the old cluster that an import changes. */
async function oldSide(): Promise<unknown> {
  const { SchedulerConfig } = await api<{ SchedulerConfig: object }>(
    'n1',
    'operator/scheduler/configuration',
  );
  const allocs = await api<(Alloc & { DesiredStatus: string })[]>('n1', 'allocations?namespace=*');
  return {
    scheduler: { ...SchedulerConfig, ModifyIndex: 0 },
    allocs: allocs.map(({ ID, ClientStatus, DesiredStatus }) => [ID, ClientStatus, DesiredStatus]).sort(),
    servers: await must(
      'nomad',
      'node',
      'config',
      `-address=${urlOf('n2')}`,
      '-tls-server-name=client.global.nomad',
      '-servers',
    ),
  };
}

/** Waits until `web` has called `api` through the mesh once more. */
async function untilMeshCall(at: AgentName): Promise<void> {
  const calls = `${(await allocOf('web', at)).directory}/local/calls`;
  const { size } = await until('the calls', () => statSync(calls));
  await until('a call through the mesh', () => statSync(calls).size > size || undefined);
}

/** Changes the variable of both `app` jobs, and waits for their templates, which read it with the tasks' identities. */
async function untilRendered(color: string): Promise<void> {
  for (const namespace of ['default', 'prod']) {
    await api('new', `var/nomad/jobs/app?namespace=${namespace}`, {
      body: { Items: { color: `${color} ${namespace}` } },
    });
    const path = `${(await allocOf('app', 'new', namespace)).directory}/local/color`;
    await until(
      `${color} in ${namespace}`,
      () => readFileSync(path, 'utf8') === `${color} ${namespace}` || undefined,
    );
  }
}

async function assertPortsRespond(): Promise<void> {
  for (const port of [8081, 8082])
    assert.equal(
      await until(`port ${port}`, async () => (await fetch(`http://10.77.0.1:${port}/`)).text()),
      'hello\n',
    );
}

/** Starts a client of the new servers, and waits until it has registered. */
async function startClient(name: AgentName, program: 'nomad' | 'serai'): Promise<void> {
  const log = (): string => readFileSync(`${root}/${name}.log`, 'utf8');
  const { length } = log();
  const config = `-config=${file(`${name}.hcl`, nomadConfig(name, 'new'))}`;
  if (program === 'nomad') start(name, 'nomad', 'agent', config);
  else start(name, 'serai', 'import', 'client', ...configsOf(name));
  await until(
    `${name} to register`,
    () => log().slice(length).includes('node registration complete') || undefined,
  );
}

const configsOf = (name: AgentName): string[] =>
  [`${root}/${name}.hcl`, `${root}/serai-import-clients/${name}.hcl`]
    .filter(existsSync)
    .map((path) => `-config=${path}`);

const catalog = async (path: string, token: string = tokens.consul): Promise<Response> =>
  await fetch(`http://127.0.0.1:28500/v1/${path}`, { headers: { 'x-consul-token': token } });

await step('Nomad runs ten tasks, and Connect carries calls', async () => {
  await untilMeshCall('n1');
  await assertPortsRespond();
  await recordOldSide();
  const ports = 'ports {\n http = 28500\n https = -1\n dns = -1\n }';
  const config = `${commonConfig('new', 'server')}\ncatalog {\n enabled = true\n ${ports}\n }`;
  start('new', 'serai', 'agent', `-config=${file('new.hcl', config)}`);
  await until('Serai', () =>
    api('new', 'acl/bootstrap', { body: { BootstrapSecret: tokens.serai }, token: '' }),
  );
});
const untouched = await oldSide();

await step('a refused import changes nothing', async () => {
  for (const [args, reason] of [
    [[`-token=${tenant}`], /management token/],
    [['-by-hand', `-consul-token=${consulReader}`], /global-management/],
    [[], /STOP client n1 would be left behind/],
  ] as const) {
    const { code, output } = await run('serai', importArgs(...args));
    assert.equal(code, 1, output);
    assert.match(output, reason);
  }
  assert.deepEqual(await oldSide(), untouched);
});

await step('an interrupted import rolls itself back', async () => {
  const { code, output } = await run('serai', importArgs('-by-hand'), (seen, child) => {
    if (seen.includes('4/6') && !child.killed) child.kill('SIGINT');
  });
  assert.notEqual(code, 0, output);
  assert.match(output, /was interrupted.+accepts changes again/s);
  assert.deepEqual(await oldSide(), untouched);
});

await step('-undo takes a complete import back', async () => {
  await must('serai', ...importArgs('-by-hand'));
  console.log(await must('serai', ...importArgs('-undo')));
  assert.deepEqual(await oldSide(), untouched);
  assert.deepEqual(await api('new', 'jobs?namespace=*', { token: tokens.serai }), []);
});

await step('the new servers take over the Nomad clients', async () => {
  console.log(await must('serai', ...importArgs('-by-hand')));
  await stop('n1');
  await startClient('n1', 'nomad');
  await untilRendered('blue');
  await untilMeshCall('new');
  const submitted = await serai('job', 'run', '-detach', file('once.hcl', batchJob));
  assert.equal(submitted.code, 0, submitted.output);
  await until(
    'a new task on a client that was not restarted',
    async () =>
      (await api<Alloc[]>('new', 'job/once/allocations'))[0]?.ClientStatus === 'complete' || undefined,
  );
  await stop('n2');
  await startClient('n2', 'nomad');
  await untilRendered('white');
});

await step("Nomad's and Consul's tokens keep their permissions, and no more", async () => {
  await api('new', 'job/app?namespace=prod', { token: tenant });
  await assert.rejects(api('new', 'job/app', { token: tenant }), /403/);
  assert.equal(await (await catalog('kv/shop/mode?raw', consulReader)).text(), 'open');
  assert.equal((await catalog('kv/private/lock', consulReader)).status, 403);
  assert.match(await (await catalog('kv/private/lock')).text(), /"Flags": ?3304740253564472344/);
  assert.match(await (await catalog('query/any-ldap/execute')).text(), /10\.77\.0\.9/);
});

await step('Serai clients adopt all tasks, networks and volumes', async () => {
  await stop('consul');
  for (const name of nodes) {
    await stop(name);
    await startClient(name, 'serai');
  }
  await untilRendered('black');
  const identity = `${(await allocOf('app')).directory}/secrets/nomad_other.jwt`;
  await until(
    'a renewed identity',
    () =>
      Buffer.from(readFileSync(identity, 'utf8').split('.')[1] ?? '', 'base64url').includes('serai_job') ||
      undefined,
  );
  assert.doesNotMatch(readFileSync(`${root}/n3.log`, 'utf8'), /lost output/);
  await assertPortsRespond();
  await untilMeshCall('new');
  assert.match((await serai('mesh', 'explain', 'other', 'api')).output, /is denied/);
  await until(
    'api in the catalog',
    async () => (await (await catalog('health/service/api?passing')).text()).includes('"api"') || undefined,
  );
  if (!isOldNomad) assert.match((await serai('volume', 'status', '-type=host')).output, /data .+ ready/);
});

await step('a client goes back to Nomad with its networks, and returns', async () => {
  await stop('n3');
  await must('serai', 'import', 'client', '-undo', ...configsOf('n3'));
  start('consul', 'consul', 'agent', `-config-file=${root}/consul.json`);
  await until(
    'Consul',
    async () => (await (await fetch(`${consulUrl}/v1/status/leader`)).json()) || undefined,
  );
  assert.doesNotMatch(await must('sh', '-c', 'ps -eo args'), /mesh-worker/);
  await startClient('n3', 'nomad');
  await assertPortsRespond();
  await untilMeshCall('new');
  assert.deepEqual(taskPids(), before);
  await stop('n3');
  await stop('consul');
  await startClient('n3', 'serai');
  await untilMeshCall('new');
});

await step('the same job files replace nothing', async () => {
  for (const name of readdirSync(root).filter((each) => each.endsWith('.nomad.hcl'))) {
    const { code, output } = await serai('job', 'plan', name);
    // Serai has other defaults for the `sidecar_task` block, which it ignores.
    if (/^(api|web)\./.test(name)) assert.match(output, /\(1 in-place update\)/);
    else assert.equal(code, 0, output);
  }
});

await step(
  "replacements run on Serai's clients, and Nomad's networks are removed",
  async () => {
    for (const job of ['app', 'db', 'edge', 'site', 'shop', 'api']) {
      const { ID } = await allocOf(job);
      await api('new', `allocation/${ID}/stop`, { body: {} });
      await until(`the replacement of ${job}`, async () => (await allocOf(job)).ID !== ID || undefined);
      await until(`the old network of ${job} to go`, async () => {
        const left = await must(
          'sh',
          '-c',
          'iptables-save; ls /run/netns; docker ps; cat /var/lib/cni/networks/nomad/1* /run/cni/nomad/1* || :',
        );
        return !left.includes(ID) || undefined;
      });
    }
    await assertPortsRespond();
    await untilMeshCall('new');
    const [volume] = readdirSync(`${root}/n2/host_volumes`);
    await until(
      'both rows',
      () => readFileSync(`${root}/n2/host_volumes/${volume}/rows`, 'utf8') === 'row\nrow\n' || undefined,
    );
  },
  { keepsPids: false },
);
process.exit(0);
