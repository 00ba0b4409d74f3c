// SPDX-License-Identifier: MPL-2.0
// Federates two clusters from `serai up` with the steps of the high availability guide.

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { runProgram } from '../stage/program.ts';
import { lanOf } from './stage/lan.ts';
import { skipWithoutMachines } from './stage/machine.ts';
import type { MachineUser } from './stage/machine-user.ts';
import { holds } from './stage/mesh.ts';

const job = `job "hello" {
  region = "west"
  type   = "batch"
  task "hello" {
    driver = "raw_exec"
    config { command = "/bin/true" }
  }
}`;

const configOf = ({ data }: MachineUser): string => join(data, 'serai.hcl');
const gossipKeyOf = ({ data }: MachineUser): string =>
  JSON.parse(readFileSync(join(data, 'server/serf.keyring'), 'utf8'))[0];

test('two clusters are federated, run jobs for each other, and keep a common root CA', {
  skip: skipWithoutMachines(),
}, async (t) => {
  const { bootUser: boot } = await lanOf(t);
  const east = await boot('east', '10.77.0.1');
  const west = await boot('west', '10.77.0.2');
  const inHome = (file: string): string => join(east.home, file);
  await runProgram(['tls', 'ca', 'create'], { cwd: east.home, env: {} });
  const rootCa = [`-cert=${inHome('nomad-agent-ca.pem')}`, `-key=${inHome('nomad-agent-ca-key.pem')}`];
  for (const server of [east, west]) {
    await server.ok(['up', ...server.place(), `-region=${server.name}`]);
    await server.ok(['ca', 'import', ...rootCa]);
    await holds(
      'the old root is removed',
      async () => (await server.serai(['ca', 'rotate', '-finish'])).code === 0,
    );
  }
  const createToken = async (...flags: string[]): Promise<string> =>
    (await east.ok(['acl', 'token', 'create', '-global', ...flags, '-t', '{{.SecretID}}'])).trim();
  const replication = await createToken('-type=management');
  const admin = await createToken('-type=management');
  const keyring = ['operator', 'gossip', 'keyring'];
  const oldKey = gossipKeyOf(west);
  await west.ok([...keyring, 'install', gossipKeyOf(east)]);
  await west.ok([...keyring, 'use', gossipKeyOf(east)]);
  await west.ok([...keyring, 'remove', oldKey]);
  await west.ok(['server', 'join', east.address]);
  const config = readFileSync(configOf(west), 'utf8')
    .replace(/^server \{/m, 'server {\nauthoritative_region = "east"')
    .replace(/^acl \{/m, `acl {\nreplication_token = "${replication}"`);
  writeFileSync(configOf(west), config);
  await west.ok(['down']);
  await west.ok(['up']);
  await holds('both regions accept the global token', async () =>
    /east/.test((await west.serai(['node', 'status', '-region=east'], { NOMAD_TOKEN: admin })).stdout),
  );
  await holds("west's machine token has become a local one", async () =>
    /Global += false/.test(await west.ok(['acl', 'token', 'self'])),
  );

  writeFileSync(inHome('deploy.hcl'), 'namespace "default" { policy = "write" }');
  await east.ok(['acl', 'policy', 'apply', 'deploy', inHome('deploy.hcl')]);
  await east.ok(['namespace', 'apply', '-enabled-task-drivers=*,raw_exec', 'default']);
  const deployer = { NOMAD_TOKEN: await createToken('-policy=deploy') };
  await holds(
    'the token is replicated',
    async () => (await west.serai(['job', 'status'], deployer)).code === 0,
  );
  await holds('the grant is replicated', async () =>
    /raw_exec/.test(await west.ok(['namespace', 'inspect', 'default'])),
  );
  writeFileSync(inHome('hello.hcl'), job);
  const run = await east.serai(['job', 'run', inHome('hello.hcl')], deployer);
  assert.equal(run.code, 0, run.stderr);
  assert.match(await west.ok(['job', 'status']), /hello/);
  assert.doesNotMatch(await east.ok(['job', 'status']), /hello/);

  await east.ok(['ca', 'rotate']);
  const finish = await east.serai(['ca', 'rotate', '-finish']);
  assert.equal(finish.code, 1);
  assert.match(finish.stderr, /the regions would lose contact/);
  assert.match(await east.ok(['node', 'status', '-region=west']), /west/);
});
