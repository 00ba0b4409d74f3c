// SPDX-License-Identifier: MPL-2.0
// Tests a single server that stores its state in an etcd managed by its agent.

import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { membersFile } from '../../src/membership/known-members.ts';
import { TestEtcd, withoutEtcd } from '../fixtures/engine/test-etcd.ts';
import { root, runProgram } from './stage/program.ts';
import { Stage } from './stage/stage.ts';

const service = join(root, 'examples/jobs/service.nomad.hcl');

test('jobs run on etcd, survive kill -9 of the agent, and migrate with the state to embedded storage', {
  skip: withoutEtcd,
}, async (t) => {
  const stage = new Stage(t);
  const address = stage.address();
  const key = stage.file('key', 'a passphrase of some length\n');
  const onEtcd = { address, hcl: 'server {\n  state {\n    engine = "etcd"\n  }\n}' };

  const first = await stage.agent(onEtcd);
  await first.ready();
  await first.ok(`job run -detach ${service}`);
  await first.alloc('web', 'running');
  const before = (await first.allocs('web')).map(({ ID }) => ID);
  await first.ok(`operator snapshot save -encrypt -key-file ${key} saved.snap`);
  assert.match((await first.serai('operator snapshot inspect saved.snap')).stderr, /is encrypted/);
  await first.running.stop('SIGKILL');

  const second = await stage.agent(onEtcd);
  await second.ready();
  assert.deepEqual(
    (await second.allocs('web')).map(({ ID }) => ID),
    before,
  );
  await second.ok(`operator snapshot restore -key-file ${key} saved.snap`);
  await second.running.stop();

  const config = join(stage.directory, 'agent.hcl');
  const moved = await runProgram(['server', 'migrate-state', '-to=embedded', '-config', config], { env: {} });
  assert.match(moved.stdout, /Moved \d+ rows to embedded/, moved.stderr);

  const refused = await runProgram(['agent', '-dev', '-config', config], { env: {} });
  assert.match(refused.stderr, /the state of this server is in the embedded engine/);
  const third = await stage.agent({ address });
  assert.match(await third.ok('job status web'), /web/);
});

test('a server with its own etcd refuses an empty external one, but not one that has state', {
  skip: withoutEtcd,
}, async (t) => {
  const stage = new Stage(t);
  const etcd = await TestEtcd.start();
  t.after(() => etcd.remove());
  const onExternal = (prefix: string) => ({
    hcl: `server {\n  state {\n    endpoints = ["${etcd.endpoint}"]\n    prefix = "${prefix}"\n  }\n}`,
  });
  const first = await stage.agent(onExternal('used'));
  await first.ok('namespace apply shop');
  await first.running.stop();
  const config = join(stage.directory, 'agent.hcl');
  const text = readFileSync(config, 'utf8');
  mkdirSync(join(/data_dir = "(.*)"/.exec(text)?.[1] ?? '', 'server', 'etcd'));

  const empty = stage.file('empty.hcl', text.replace('"used"', '"empty"'));
  const refused = await runProgram(['agent', '-dev', '-config', empty], { env: {} });
  assert.match(refused.stderr, /is in its own etcd .* the external etcd has none/);
  const second = await stage.agent(onExternal('used'));
  assert.match(await second.ok('namespace list'), /shop/);
});

test('a server reports an interrupted recovery before it looks for its peers', {
  skip: withoutEtcd,
}, async (t) => {
  const stage = new Stage(t);
  const first = await stage.agent({ hcl: 'server {\n  state {\n    engine = "etcd"\n  }\n}' });
  await first.running.stop();
  const text = readFileSync(join(stage.directory, 'agent.hcl'), 'utf8');
  const directory = join(/data_dir = "(.*)"/.exec(text)?.[1] ?? '', 'server', 'etcd');
  renameSync(directory, `${directory}.recovered`);

  const peer = stage.address();
  const known = { gossip: [`${peer}:4648`], rpc: [`${peer}:4647`] };
  writeFileSync(join(directory, '..', membersFile), JSON.stringify(known));
  const config = join(stage.directory, 'agent.hcl');
  const refused = await runProgram(['agent', '-dev', '-config', config], { env: {} });
  assert.match(refused.stderr, /a recovery was interrupted/);
});
