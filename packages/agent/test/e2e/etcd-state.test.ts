// SPDX-License-Identifier: MPL-2.0
// Tests a single server that stores its state in an etcd managed by its agent.

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { withoutEtcd } from '../fixtures/engine/test-etcd.ts';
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
