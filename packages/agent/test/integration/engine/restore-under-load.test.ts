// SPDX-License-Identifier: MPL-2.0
// A snapshot is restored while writers write and another server follows, on both engines.

import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { Readable } from 'node:stream';
import { type TestContext, test } from 'node:test';
import { nullLogger, nullMetrics, systemClock, systemRandom } from '#base';
import { EmbeddedEngine, type Engine, EtcdEngine } from '#engine';
import { readArchive, StateFollower, StateStore, WriteLoop, writeArchive } from '#state';
import { mockEval } from '#testing';
import { TestEtcd, withoutEtcd } from '../../fixtures/engine/test-etcd.ts';

const base = { clock: systemClock, random: systemRandom, log: nullLogger };

async function bytesOf(body: Readable): Promise<Buffer> {
  const chunks: Buffer[] = [];
  for await (const chunk of body) chunks.push(chunk as Buffer);
  return Buffer.concat(chunks);
}

async function check(t: TestContext, engine: Engine, other: Engine | undefined): Promise<void> {
  const store = new StateStore({}, base);
  await store.load(await engine.open());
  const writes = new WriteLoop({}, { ...base, engine, store, metrics: nullMetrics });
  await writes.start();
  t.after(() => writes.stop());
  const put = (id: string) => writes.write('put', (tx) => tx.put('evals', mockEval({ ID: id })));

  for (let i = 0; i < 300; i++) void put(`saved-${i}`);
  await put('saved-last');
  const archive = await bytesOf((await writeArchive({ engine })).body);

  const mirror = new StateStore({}, base);
  if (other) await mirror.load(await other.open());
  const follower = other && new StateFollower({ ...base, engine: other, store: mirror });
  await follower?.start();
  t.after(() => follower?.stop());

  const answered = new Map<string, number>();
  let isOver = false;
  const writers = Array.from({ length: 8 }, async (_, writer) => {
    for (let i = 0; !isOver; i++) {
      const id = `load-${writer}-${i}`;
      answered.set(id, (await put(id)).index);
    }
  });
  while (answered.size < 50) await systemClock.sleep(5);
  const restored = await readArchive({ engine, store, writes }, Readable.from([archive]));
  const before = answered.size;
  while (answered.size < before + 50) await systemClock.sleep(5);
  isOver = true;
  await Promise.all(writers);

  const { tables, index } = store.snapshot();
  for (const [id, at] of answered) {
    assert.equal(
      tables.evals.rows.get(id) !== undefined,
      at > restored,
      `${id} of ${at}, restored at ${restored}`,
    );
  }
  assert.ok(tables.evals.rows.get('saved-299'));
  const again = new StateStore({}, base);
  await again.load(await engine.open());
  assert.equal(again.index, index);
  assert.deepEqual(again.snapshot().tables.evals.rows.values(), tables.evals.rows.values());
  if (!other) return;
  await mirror.snapshotAt(index);
  assert.deepEqual(mirror.snapshot().tables.evals.rows.values(), tables.evals.rows.values());
}

test('restore under load: embedded', async (t) => {
  const directory = await mkdtemp(`${tmpdir()}/serai-load-`);
  const engine = new EmbeddedEngine({ directory }, base);
  t.after(async () => {
    await engine.close();
    await rm(directory, { recursive: true, force: true, maxRetries: 10 });
  });
  await check(t, engine, undefined);
});

test('restore under load: etcd, with a follower', { skip: withoutEtcd }, async (t) => {
  const etcd = await TestEtcd.start();
  const options = { endpoints: [etcd.endpoint], prefix: 'load/' };
  const engine = new EtcdEngine(options, base);
  const other = new EtcdEngine(options, base);
  t.after(async () => {
    await Promise.all([engine.close(), other.close()]);
    await etcd.remove();
  });
  await check(t, engine, other);
});
