// SPDX-License-Identifier: MPL-2.0
// Tests large writes: etcd must be able to read back what it accepted, and a server that is far behind must catch up.

import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { after, before, describe, type TestContext, test } from 'node:test';
import { nullLogger, systemClock, systemRandom } from '#base';
import { type Change, EmbeddedEngine, type Engine, EtcdEngine } from '#engine';
import { TestEtcd, withoutEtcd } from '../../fixtures/engine/test-etcd.ts';

const mebibyte = 1024 * 1024;
/** The limits that the guide once recommended. With them, etcd before 3.5.5 accepts writes that it can't read back. */
const generous = { operations: 10_001, bytes: 20 * mebibyte };

/** Returns the value sizes by key, because the values themselves are long. */
async function sizesOf(engine: Engine): Promise<Map<string, number>> {
  const sizes = new Map<string, number>();
  for await (const { key, value } of (await engine.open()).rows) sizes.set(key, value.length);
  return sizes;
}

describe('a large state in etcd', { skip: withoutEtcd }, () => {
  let etcd: TestEtcd;
  before(async () => {
    etcd = await TestEtcd.start(
      `--max-txn-ops=${generous.operations}`,
      `--max-request-bytes=${generous.bytes}`,
      `--quota-backend-bytes=${4096 * mebibyte}`,
    );
  });
  after(() => etcd.remove());

  async function server(t: TestContext, prefix: string): Promise<EtcdEngine> {
    const engine = new EtcdEngine(
      { endpoints: [etcd.endpoint], prefix, limits: generous },
      { clock: systemClock, random: systemRandom, log: nullLogger },
    );
    t.after(() => engine.close());
    await engine.open();
    return engine;
  }

  async function fill(engine: EtcdEngine, count: number): Promise<void> {
    const value = Buffer.alloc(engine.limits.maxBytes - 100, 'x');
    for (let index = 1; index <= count; index++) {
      const changes: Change[] = [{ key: `row/${index}`, value }];
      assert.equal(await engine.commit({ expect: index - 1, index, changes }), 'committed');
    }
  }

  test('the largest commits and a restore of them survive a restart of etcd', async (t) => {
    const engine = await server(t, 'large/');
    const { maxChanges } = engine.limits;
    const small = Array.from({ length: maxChanges }, (_, i) => ({
      key: `small/${i}`,
      value: Buffer.alloc(700),
    }));
    await fill(engine, 12);
    assert.equal(await engine.commit({ expect: 12, index: 13, changes: small }), 'committed');
    await engine.restore(engine.snapshot());
    const sizes = await sizesOf(engine);
    assert.equal(sizes.size, 12 + maxChanges);

    await etcd.kill();
    await etcd.run();
    assert.deepEqual(await sizesOf(engine), sizes);
  });

  test('a row too large for etcd is rejected by name, and nothing changes', async (t) => {
    const engine = await server(t, 'row/');
    await engine.commit({ expect: 0, index: 1, changes: [{ key: 'a', value: Buffer.from('1') }] });
    const directory = await mkdtemp(`${tmpdir()}/serai-large-`);
    t.after(() => rm(directory, { recursive: true, force: true }));
    const files = new EmbeddedEngine({ directory }, { log: nullLogger });
    t.after(() => files.close());
    assert.equal((await sizesOf(files)).size, 0);
    const value = Buffer.alloc(12 * mebibyte);
    await files.commit({ expect: 0, index: 1, changes: [{ key: 'jobs\0default\0huge', value }] });
    await assert.rejects(engine.restore(files.snapshot()), {
      code: 'limit',
      message: /"jobs\/default\/huge" has 12582929 bytes.*nothing was changed/,
    });
    assert.deepEqual([...(await sizesOf(engine)).keys()], ['a']);
  });

  test('a follower that missed more than fits in one message reloads the state', async (t) => {
    const writer = await server(t, 'missed/');
    const follower = await server(t, 'missed/');
    await fill(writer, 12);
    for await (const batch of follower.follow(0)) {
      assert.deepEqual(batch, { index: 12, changes: [], reset: true });
      break;
    }
    assert.equal((await sizesOf(follower)).size, 12);
    const next = follower.follow(12)[Symbol.asyncIterator]();
    const coming = next.next();
    await writer.commit({ expect: 12, index: 13, changes: [{ key: 'b', value: Buffer.from('2') }] });
    assert.equal((await coming).value?.index, 13);
    await next.return?.(undefined);
  });
});
