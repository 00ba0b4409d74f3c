// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { ClientAllocations_PullImage, make, Node_UpdateStatus } from '@serai/api';
import { must } from '#base';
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

test('a release of some services stores only the values that they use', async (t) => {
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
  const compose = async (line: string): Promise<string> => {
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
    assert.equal(code, 0, ui.all);
    return ui.all;
  };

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
