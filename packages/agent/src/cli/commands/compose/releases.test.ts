// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { ClientAllocations_PullImage, make, Node_UpdateStatus } from '@serai/api';
import { must } from '#base';
import { findTaskGroup } from '#model';
import { FakeRpc, FakeTerminal, mockNode, mockNodeResources, TestCluster, testHttp } from '#testing';
import { dispatch } from '../../run.ts';

const file = `
name: shop
x-app: &app { image: "app:\${TAG}", restart: always }
services:
  base: { <<: *app, profiles: [never], hostname: "\${HOST}" }
  web: { extends: base, profiles: !reset [], environment: [URL], ports: ["\${PORT}:80"] }
  db: { image: "db:\${DB_TAG}", restart: always, environment: [DB_PW, DEBUG], env_file: db.env }
`;

async function start(t: TestContext) {
  const cluster = await TestCluster.start(t);
  const { Attributes, Drivers } = mockNode();
  const network = must(mockNodeResources().Networks?.[0], 'network');
  const node = await cluster.addNode({
    Attributes: { ...Attributes, 'serai.version': '0.6.0', 'driver.docker': '1' },
    Drivers: { docker: must(Drivers?.['raw_exec'], 'driver') },
    NodeResources: mockNodeResources({ Networks: [network, { ...network, Mode: 'cluster' }] }),
  });
  const pulled = { References: [`sha256:${'1'.repeat(64)}`], Volumes: null, Error: '' };
  const caller = cluster.server.localCaller({
    reverse: new FakeRpc().on(ClientAllocations_PullImage, () => pulled),
  });
  t.after(() => caller.stop());
  await caller.call(
    Node_UpdateStatus,
    make(Node_UpdateStatus.request, { Region: 'global', NodeID: node.id, Status: 'ready' }),
  );
  const { port } = await testHttp(t, { dependencies: { rpc: cluster.rpc } });

  const cwd = mkdtempSync(join(tmpdir(), 'serai-values-'));
  t.after(() => rmSync(cwd, { recursive: true, maxRetries: 10 }));
  const write = (name: string, text: string): void => writeFileSync(join(cwd, name), text);
  const compose = async (line: string, expected = 0): Promise<string> => {
    const ui = new FakeTerminal();
    // The cluster's time passes as fast as it can, which must not time requests out.
    const clock = {
      nowMs: () => cluster.clock.nowMs(),
      monotonicMs: () => cluster.clock.monotonicMs(),
      sleep: async () => {},
      after: () => ({ cancel: () => {} }),
    };
    const env = {
      NOMAD_ADDR: `http://127.0.0.1:${port}`,
      DOCKER_HOST: `unix://${join(cwd, 'none.sock')}`,
      HOME: cwd,
    };
    const readInput = async (path: string): Promise<string> => readFileSync(path, 'utf8');
    const context = { ui, env, clock, signal: t.signal, cwd, readInput };
    let code: number | undefined;
    void dispatch(['compose', ...line.split(' ')], context as never).then((result) => {
      code = result;
    });
    while (code === undefined) {
      await cluster.advance(200);
      await new Promise(setImmediate);
    }
    assert.equal(code, expected, ui.all);
    return ui.all;
  };
  return { cluster, node, cwd, write, compose };
}

test('a release of some services stores only the values that they use', async (t) => {
  const { cwd, write, compose } = await start(t);
  const dotEnv = (n: number): string =>
    `TAG=${n}\nHOST=h${n}\nPORT=800${n}\nPW=pw${n}\nURL=u:\${PW}@db\nDB_TAG=${n}\nDB_PW=db${n}\n`;
  write('compose.yaml', file);
  write('.env', dotEnv(1));
  write('db.env', 'MODE=production');
  await compose('up');
  write('.env', `${dotEnv(2)}DEBUG=1`);
  write('db.env', 'MODE=laptop');
  await compose('up web');

  rmSync(join(cwd, 'db.env'));
  write('.env', 'URL=u:${PW}@db');
  assert.match(await compose('up'), /Nothing has changed/);
  assert.match(await compose('env list'), /^file:db\.env .* stored +false$/m);
  assert.match(await compose('env unset file:db.env'), /Deleted file:db\.env/);
});

test('an optional dependency counts only in a command that selects it', async (t) => {
  const { cluster, write, compose } = await start(t);
  const depends_on = { mail: { condition: 'service_healthy', required: false } };
  const release = (tag: number): void => {
    const app = { image: `app:${tag}`, restart: 'always' };
    const services = { web: { ...app, depends_on }, mail: { ...app, profiles: ['mail'] } };
    write('compose.yaml', JSON.stringify({ name: 'shop', services }));
  };
  release(1);
  await compose('up');
  await compose('up mail');
  await compose('stop -yes mail');
  for (const [at, line] of ['up', 'up web', 'up --no-deps web'].entries()) {
    release(at + 2);
    assert.match(await compose(line), /web: healthy/);
    assert.ok(!findTaskGroup(cluster.job('shop'), 'web')?.DependsOn?.length);
  }
  await compose('down');
  await compose('up');
  for (const line of ['up --profile mail', 'up --profile mail web', 'up web mail'])
    assert.match(await compose(line, 1), /would let it start although mail fails/);
});

test('after "down", no service is listed, not even one that had exited', async (t) => {
  const { node, write, compose } = await start(t);
  const { outcome } = node;
  node.outcome = (alloc) =>
    alloc.TaskGroup === 'web' ? { status: 'complete', healthy: true, event: 'Terminated' } : outcome(alloc);
  // A fake node reports only on a task of this name.
  const depends_on = { web: { condition: 'service_completed_successfully' } };
  const services = { web: { image: 'app:1' }, app: { image: 'app:1', restart: 'always', depends_on } };
  write('compose.yaml', JSON.stringify({ name: 'shop', services }));
  await compose('up');
  assert.match(await compose('ps -all'), /^web .* exited/m);
  await compose('down');
  assert.match(await compose('ps -all'), /No services are running/);
});
