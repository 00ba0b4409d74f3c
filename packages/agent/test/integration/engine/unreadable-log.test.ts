// SPDX-License-Identifier: MPL-2.0
// An etcd that can't read its log never starts. The state is recovered from its database file.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { statSync } from 'node:fs';
import { mkdir, mkdtemp, open, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { nullLogger, nullMetrics, systemClock, systemRandom } from '#base';
import { type Change, type Engine, type EngineOptions, openEngine, readEtcdDatabaseState } from '#engine';
import { loadServerId, recoverState, stateIndex } from '#storage';
import { withoutEtcd } from '../../fixtures/engine/test-etcd.ts';

const dependencies = {
  clock: systemClock,
  random: systemRandom,
  log: nullLogger,
  metrics: nullMetrics,
  certificate: () => undefined,
};

const etcd: Extract<EngineOptions, { kind: 'managed' }> = {
  kind: 'managed',
  binary: 'etcd',
  quotaBytes: 1024 ** 3,
  peerUrl: 'https://127.0.0.1:4650',
  listenUrl: 'https://127.0.0.1:4650',
  first: { kind: 'alone' },
  outlivesAgent: false,
};

async function rowsOf(engine: Engine): Promise<Map<string, string>> {
  const rows = new Map<string, string>();
  for await (const { key, value } of (await engine.open()).rows)
    rows.set(key, `${value.length} ${Buffer.from(value.subarray(0, 20)).toString()}`);
  return rows;
}

async function serverDirectory(t: TestContext): Promise<{ dataDir: string; start: () => Promise<Engine> }> {
  const dataDir = await mkdtemp(`${tmpdir()}/serai-log-`);
  t.after(() => rm(dataDir, { recursive: true, force: true, maxRetries: 10 }));
  const place = { region: 'global', serverId: 'a', directory: join(dataDir, 'server') };
  const start = async (): Promise<Engine> => {
    const { engine } = await openEngine(etcd, place, dependencies);
    t.after(() => engine.close());
    return engine;
  };
  return { dataDir, start };
}

test("the state is fully recovered when etcd's write-ahead log is corrupt", {
  skip: withoutEtcd,
}, async (t) => {
  const { dataDir, start } = await serverDirectory(t);
  const engine = await start();
  await engine.open();
  const commit = async (index: number, changes: Change[]): Promise<void> => {
    assert.equal(await engine.commit({ expect: index - 1, index, changes }), 'committed');
  };
  const many = Array.from({ length: 3000 }, (_, i) => ({
    key: `many/${i}`,
    value: Buffer.from(`first ${i}`),
  }));
  await commit(1, many);
  await engine.restore(engine.snapshot());
  await commit(3, [{ key: 'large', value: Buffer.alloc(3_000_000, 'large') }]);
  await commit(4, [
    ...many.slice(0, 100).map(({ key }) => ({ key, value: null })),
    { key: 'ä/€', value: Buffer.from('ö') },
  ]);
  await commit(
    5,
    many.slice(50, 150).map(({ key }) => ({ key, value: Buffer.from('again') })),
  );
  const rows = await rowsOf(engine);
  assert.equal(rows.size, 2952);
  await engine.close();

  const logs = join(dataDir, 'server/etcd/data/member/wal');
  const [first = ''] = (await readdir(logs)).filter((name) => name.endsWith('.wal')).sort();
  const log = await open(join(logs, first), 'r+');
  await log.write(Buffer.alloc(16, 0xff), 0, 16, 100_000);
  await log.close();
  const broken = await start();
  await assert.rejects(broken.open(), {
    code: 'invalid',
    message: /can't read its log.*recover-state -alone/,
  });
  await broken.close();

  const options = { dataDir, region: 'global', etcd };
  assert.equal(await stateIndex(options), 5);
  const { index, kept } = await recoverState(options, dependencies);
  assert.equal(index, 6);
  assert.match(kept, /etcd\.unreadable-\d+$/);
  const again = await start();
  assert.deepEqual(await rowsOf(again), rows);
  assert.equal(await again.commit({ expect: 6, index: 7, changes: [] }), 'committed');
  await again.close();
  assert.equal((await recoverState(options, dependencies)).isLogReadable, true, 'it can be read now');
});

test('a region with no state in the data directory is reported as not found', {
  skip: withoutEtcd,
}, async (t) => {
  const { dataDir, start } = await serverDirectory(t);
  await assert.rejects(stateIndex({ dataDir, region: 'global', etcd }), { code: 'not-found' });
  const engine = await start();
  await engine.open();
  await engine.close();
  await assert.rejects(stateIndex({ dataDir, region: 'other', etcd }), { code: 'not-found' });
});

test('a recovery keeps the database in place while it copies, and continues after an interruption', {
  skip: withoutEtcd,
}, async (t) => {
  const { dataDir, start } = await serverDirectory(t);
  const engine = await start();
  await engine.open();
  await engine.commit({ expect: 0, index: 1, changes: [{ key: 'a', value: Buffer.from('b') }] });
  const rows = await rowsOf(engine);
  await engine.close();
  const directory = join(dataDir, 'server/etcd');
  const inode = () => statSync(join(directory, 'data/member/snap/db'), { throwIfNoEntry: false })?.ino;
  const seen = new Set([inode()]);
  // The recovery reads the clock whenever it waits for an etcd.
  const monotonicMs = (): number => {
    seen.add(inode());
    return systemClock.monotonicMs();
  };
  const clock = Object.create(systemClock, { monotonicMs: { value: monotonicMs } });
  const options = { dataDir, region: 'global', etcd };
  const { index } = await recoverState(options, { ...dependencies, clock });
  assert.equal(seen.size, 1);

  await rename(directory, `${directory}.recovered`);
  assert.equal(await stateIndex(options), index);
  await recoverState(options, dependencies);
  const again = await start();
  assert.deepEqual(await rowsOf(again), rows);
  await again.close();
});

/** Starts a server's etcd as its agent does, commits once and stops it. Returns what that etcd reported. */
async function runOnce(dataDir: string) {
  const directory = join(dataDir, 'server');
  await mkdir(directory, { recursive: true });
  const serverId = await loadServerId(directory, systemRandom);
  const { engine, managed } = await openEngine(etcd, { region: 'global', serverId, directory }, dependencies);
  try {
    assert.ok(managed);
    const { index } = await engine.open();
    await engine.commit({ expect: index, index: index + 1, changes: [] });
    return { status: await managed.members.status(), lineage: await managed.lineage(), index: index + 1 };
  } finally {
    await engine.close();
  }
}

test("a recovery runs the server's etcd, not a newer bundled one", { skip: withoutEtcd }, async (t) => {
  const { dataDir } = await serverDirectory(t);
  await runOnce(dataDir);
  const bundleDirectory = join(dataDir, 'bundle');
  const started = join(dataDir, 'started');
  const real = execFileSync('sh', ['-c', 'command -v etcd'], { encoding: 'utf8' }).trim();
  for (const minor of ['3.5', '3.6']) {
    await mkdir(join(bundleDirectory, minor), { recursive: true });
    const script = `#!/bin/sh
[ "$1" = --version ] && echo "etcd Version: ${minor}.0" && exit
echo ${minor} >> ${started}
exec ${real} "$@"`;
    await writeFile(join(bundleDirectory, minor, 'etcd'), script, { mode: 0o755 });
  }
  const options = { dataDir, region: 'global', etcd: { ...etcd, bundleDirectory } };
  const record = join(dataDir, 'server/etcd.version');
  await writeFile(record, '3.5\n');
  await recoverState(options, dependencies);
  assert.equal(await readFile(started, 'utf8'), '3.5\n3.5\n');
  await rm(record);
  await recoverState(options, dependencies);
  assert.equal(await readFile(started, 'utf8'), '3.5\n3.5\n', "without a record, it is the host's");
});

test('repeated recoveries', { skip: withoutEtcd }, async (t) => {
  const { dataDir } = await serverDirectory(t);
  const options = { dataDir, region: 'global', etcd };
  const founder = await runOnce(dataDir);
  await recoverState(options, dependencies);
  const first = await runOnce(dataDir);
  const clock = Object.create(systemClock, { nowMs: { value: () => 1_000 } });
  const { kept } = await recoverState(options, { ...dependencies, clock });
  const second = await runOnce(dataDir);

  await t.test('each get a new cluster ID and member ID', () => {
    for (const id of ['clusterId', 'memberId'] as const)
      assert.equal(new Set([founder, first, second].map(({ status }) => status[id])).size, 3);
  });
  await t.test('advance the lineage even if the clock is behind', () => {
    assert.ok(second.lineage > first.lineage, `${first.lineage}, then ${second.lineage}`);
  });
  await t.test('keep the latest old etcd', async () => {
    const names = (await readdir(join(dataDir, 'server'))).filter((name) => name.includes('replaced'));
    assert.deepEqual(names, [basename(kept)]);
    const old = await readEtcdDatabaseState(join(kept, 'data/member/snap/db'), 'serai/global/');
    assert.equal(old.index, first.index);
  });
});

for (const name of ['ascii', 'ä'.repeat(12)]) {
  test(`a recovery works where the server's socket path only just fits: ${name}`, {
    skip: withoutEtcd,
  }, async (t) => {
    const start = join((await serverDirectory(t)).dataDir, name);
    const dataDir = start + 'x'.repeat(Math.max(0, 100 - Buffer.byteLength(`${start}/server/etcd/client:0`)));
    const { index } = await runOnce(dataDir);
    assert.equal((await recoverState({ dataDir, region: 'global', etcd }, dependencies)).index, index + 1);
  });
}
