// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { systemClock } from '#base';
import { dataDirLayout } from '#bootstrap';
import { hasSocketKeeper, KeeperDirectory } from '#supervisor';
import { FakeTerminal } from '#testing';
import { dispatch } from '../run.ts';

async function dataDirectory(t: TestContext): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'serai-down-'));
  t.after(() => rm(directory, { recursive: true, force: true, maxRetries: 10 }));
  return directory;
}

async function run(home: string, argv: readonly string[]): Promise<{ code: number; err: string }> {
  const ui = new FakeTerminal();
  const code = await dispatch([...argv], {
    ui,
    env: { HOME: home },
    cwd: home,
    clock: systemClock,
    signal: new AbortController().signal,
    readInput: async () => '',
    readBytes: async () => new Uint8Array(0),
    stdinIsPiped: false,
  });
  return { code, err: ui.err };
}

test('-leave fails if a stopped server is still a member', async (t) => {
  const dataDir = await dataDirectory(t);
  const leave = () => run(dataDir, ['down', '-leave', `-data-dir=${dataDir}`]);
  assert.deepEqual(await leave(), { code: 0, err: '' }, 'a client has nothing to leave');
  const { memberFile } = dataDirLayout(dataDir);
  await mkdir(dirname(memberFile), { recursive: true });
  await writeFile(memberFile, '{"peerUrl":"https://10.0.0.1:4650"}');
  const { code, err } = await leave();
  assert.equal(code, 1);
  assert.match(err, /did not leave the cluster, because it is not running/);
  await writeFile(memberFile, '{"lost":true}');
  assert.deepEqual(await leave(), { code: 0, err: '' }, 'it has already left');
});

test('-stop-tasks stops the proxies of an agent that has already exited', {
  skip: !hasSocketKeeper(),
}, async (t) => {
  const dataDir = await dataDirectory(t);
  const keepers = ['client/ingress', 'client/mesh/proxy', 'resolvers/proxy'].map(
    (path) => new KeeperDirectory(join(dataDir, path), systemClock),
  );
  for (const keeper of keepers) {
    await mkdir(keeper.path, { recursive: true });
    await keeper.write('command', '/bin/sleep\x0030\0');
    await keeper.write('config.json', '{}');
    await keeper.start('test');
  }
  const running = (): boolean[] => keepers.map((keeper) => keeper.send(''));
  await run(dataDir, ['down', `-data-dir=${dataDir}`]);
  assert.deepEqual(running(), [true, true, true]);
  assert.equal((await run(dataDir, ['down', '-stop-tasks', `-data-dir=${dataDir}`])).code, 0);
  assert.deepEqual(running(), [false, false, false]);
  assert.ok(!keepers.some(({ path }) => existsSync(join(path, 'config.json'))), 'it holds private keys');
});

test('the commands for a stopped server refuse an external etcd', async (t) => {
  const dataDir = await dataDirectory(t);
  const config = join(dataDir, 'agent.json');
  const address = '127.0.0.1';
  await writeFile(
    config,
    JSON.stringify({
      data_dir: dataDir,
      advertise: { http: address, rpc: address, serf: address },
      server: { enabled: true, state: { endpoints: ['https://etcd.invalid:2379'] } },
    }),
  );
  for (const command of [
    ['migrate-state', '-to=etcd'],
    ['recover-state', '-alone'],
  ]) {
    const { code, err } = await run(dataDir, ['server', ...command, `-config=${config}`]);
    assert.equal(code, 1);
    assert.match(err, /does not work with an external etcd/);
  }
});
