// SPDX-License-Identifier: MPL-2.0
// Tests several servers on one etcd: leader election, which server may write, and temporary etcd outages.

import assert from 'node:assert/strict';
import { after, before, describe, type TestContext, test } from 'node:test';
import { nullLogger, systemClock, systemRandom } from '#base';
import { type CommittedBatch, EtcdEngine } from '#engine';
import { compact } from '../../../src/engine/etcd/compaction.ts';
import { transact } from '../../../src/engine/etcd/transact.ts';
import { MuteLink } from '../../fixtures/engine/mute-link.ts';
import { TestEtcd, withoutEtcd } from '../../fixtures/engine/test-etcd.ts';

const put = (key: string, text: string) => ({ key, value: Buffer.from(text) });

async function indexesOf(engine: EtcdEngine, from: number, upTo: number): Promise<CommittedBatch[]> {
  const batches: CommittedBatch[] = [];
  for await (const batch of engine.follow(from)) {
    batches.push(batch);
    if (batch.index >= upTo) break;
  }
  return batches;
}

/** Drops etcd's history, so that a server that replays it gets a reset. */
async function compactAll({ client }: EtcdEngine): Promise<void> {
  const { revision } = await transact(client, { guards: [], operations: [] });
  await compact(client, revision);
}

describe('servers on etcd', { skip: withoutEtcd }, () => {
  let etcd: TestEtcd;
  let prefixes = 0;
  before(async () => {
    etcd = await TestEtcd.start();
  });
  after(() => etcd.remove());

  async function server(t: TestContext, endpoint: string, prefix: string): Promise<EtcdEngine> {
    const engine = new EtcdEngine(
      { endpoints: [endpoint], prefix, leaseSeconds: 2 },
      { clock: systemClock, random: systemRandom, log: nullLogger },
    );
    t.after(() => engine.close());
    await engine.open();
    return engine;
  }

  function servers(t: TestContext, count: number): Promise<EtcdEngine[]> {
    const prefix = `servers/${prefixes++}/`;
    return Promise.all(Array.from({ length: count }, () => server(t, etcd.endpoint, prefix)));
  }

  /** Campaigns for leadership. `stop` resigns, as a server does on graceful shutdown. */
  function candidate(engine: EtcdEngine, name: string) {
    const abort = new AbortController();
    const roles: string[] = [];
    const waiting = new Set<() => void>();
    const done = (async () => {
      for await (const role of engine.leadership(name, abort.signal)) {
        roles.push(role);
        for (const wake of waiting) wake();
      }
    })();
    const is = async (role: string): Promise<void> => {
      while (roles.at(-1) !== role) {
        await new Promise<void>((resolve) => waiting.add(resolve));
      }
    };
    const stop = (): Promise<void> => {
      abort.abort();
      return done;
    };
    return { roles, is, stop };
  }

  test("one server's commits reach the others, and only one server may write", async (t) => {
    const [a, b] = (await servers(t, 2)) as [EtcdEngine, EtcdEngine];
    const seen = indexesOf(b, 0, 3);
    assert.equal(await a.commit({ expect: 0, index: 1, changes: [put('k', 'a')] }), 'committed');
    assert.equal(await b.commit({ expect: 1, index: 2, changes: [put('k', 'b')] }), 'committed');
    assert.equal(await a.commit({ expect: 1, index: 2, changes: [put('k', 'late')] }), 'fenced');
    assert.equal(await a.commit({ expect: 2, index: 3, changes: [] }), 'committed');
    assert.deepEqual(
      (await seen).map(({ index, changes }) => [index, String(changes[0]?.value ?? '')]),
      [
        [1, 'a'],
        [2, 'b'],
        [3, ''],
      ],
    );
  });

  test('a server that missed a restore by another writes to the restored state', async (t) => {
    const [a, b] = (await servers(t, 2)) as [EtcdEngine, EtcdEngine];
    await a.commit({ expect: 0, index: 1, changes: [put('old', '1')] });
    const seen = indexesOf(b, 1, 2);
    await a.restore(a.snapshot());
    assert.deepEqual(await seen, [{ index: 2, changes: [], reset: true }]);
    assert.equal(await b.commit({ expect: 2, index: 3, changes: [put('new', '2')] }), 'committed');
    const keys: string[] = [];
    for await (const { key } of (await a.open()).rows) keys.push(key);
    assert.deepEqual(keys, ['new', 'old']);
  });

  test('a restarted server takes over its previous position in the election', async (t) => {
    const [before, after] = (await servers(t, 2)) as [EtcdEngine, EtcdEngine];
    // The former leader's lease is kept alive, so waiting for it to expire would take forever.
    const former = candidate(before, 'a');
    await former.is('leader');
    const now = candidate(after, 'a');
    await Promise.all([now.is('leader'), former.is('follower')]);
    await Promise.all([now.stop(), former.stop()]);
  });

  test('one server leads, the next takes over immediately when it stops, and leadership can be transferred', async (t) => {
    const [a, b, c] = (await servers(t, 3)) as [EtcdEngine, EtcdEngine, EtcdEngine];
    const first = candidate(a, 'a');
    await first.is('leader');
    const second = candidate(b, 'b');
    await second.is('follower');
    const third = candidate(c, 'c');
    await third.is('follower');
    assert.equal(await b.transferLeadership('c'), true);
    await Promise.all([third.is('leader'), first.is('follower')]);
    assert.equal(await a.transferLeadership('nobody'), false);
    await third.stop();
    // Both were queued behind the third, in no particular order.
    await Promise.race([first.is('leader'), second.is('leader')]);
    await Promise.all([first.stop(), second.stop()]);
    assert.equal(third.roles.at(-1), 'leader');
  });

  test('a leader keeps its place if etcd kept its lease while it got no responses', async (t) => {
    const [b] = (await servers(t, 1)) as [EtcdEngine];
    const a = await server(t, etcd.endpoint, `servers/${prefixes - 1}/`);
    const first = candidate(a, 'a');
    await first.is('leader');
    const second = candidate(b, 'b');
    await second.is('follower');
    const call = a.client.call.bind(a.client);
    const lossy = t.mock.method(a.client, 'call', async (...args: Parameters<typeof call>) => {
      const response = await call(...args);
      if (args[0].endsWith('LeaseKeepAlive')) throw new Error('the response was lost');
      return response;
    });
    await first.is('follower');
    lossy.mock.restore();
    await Promise.race([first.is('leader'), second.is('leader')]);
    const roles = [...second.roles];
    await Promise.all([first.stop(), second.stop()]);
    assert.deepEqual(roles, ['follower']);
  });

  test('a commit whose response is lost succeeds, even after another server has committed on top of it', async (t) => {
    const [b] = (await servers(t, 1)) as [EtcdEngine];
    const link = await MuteLink.to(etcd.endpoint, t);
    const a = await server(t, link.endpoint, `servers/${prefixes - 1}/`);
    assert.equal(await a.commit({ expect: 0, index: 1, changes: [put('k', '1')] }), 'committed');
    link.mute();
    const written = a.commit({ expect: 1, index: 2, changes: [put('k', '2')] });
    while ((await b.committedIndex()) < 2) await systemClock.sleep(10);
    assert.equal(await b.commit({ expect: 2, index: 3, changes: [put('k', '3')] }), 'committed');
    assert.equal(await b.commit({ expect: 3, index: 4, changes: [put('k', '4')] }), 'committed');
    link.mend();
    assert.equal(await written, 'committed');
    assert.equal(await a.commit({ expect: 2, index: 3, changes: [put('k', 'late')] }), 'fenced');
  });

  test('a former leader follows from its last commit, even if a response was lost during its term', async (t) => {
    const [a, b] = (await servers(t, 2)) as [EtcdEngine, EtcdEngine];
    const call = a.client.call.bind(a.client);
    const sentTwice = (...args: Parameters<typeof call>) => call(...args).then(() => call(...args));
    t.mock.method(a.client, 'call', sentTwice, { times: 1 });
    for (const index of [1, 2, 3])
      assert.equal(await a.commit({ expect: index - 1, index, changes: [] }), 'committed');
    await compactAll(b);
    await b.commit({ expect: 3, index: 4, changes: [] });
    assert.deepEqual(await indexesOf(a, 3, 4), [{ index: 4, changes: [] }]);
  });

  test('a server that has reloaded the state follows from there', async (t) => {
    const [a, b] = (await servers(t, 2)) as [EtcdEngine, EtcdEngine];
    for (const index of [1, 2, 3]) await b.commit({ expect: index - 1, index, changes: [] });
    await compactAll(b);
    const { index } = await a.open();
    await b.commit({ expect: 3, index: 4, changes: [] });
    assert.deepEqual(await indexesOf(a, index, 4), [{ index: 4, changes: [] }]);
  });

  test('every server learns who the leader is', async (t) => {
    const [a, b] = (await servers(t, 2)) as [EtcdEngine, EtcdEngine];
    const names = b.leaders()[Symbol.asyncIterator]();
    const next = async (): Promise<unknown> => (await names.next()).value;
    assert.equal(await next(), '');
    const only = candidate(a, 'server-a');
    assert.equal(await next(), 'server-a');
    assert.deepEqual([await b.isRenewing('server-a'), await b.isRenewing('server-b')], [true, false]);
    await only.stop();
    assert.equal(await next(), '');
    await names.return?.();
  });

  test('when etcd is killed and restarts, the leader steps down, writes resume and nothing is missed', async (t) => {
    const [a, b] = (await servers(t, 2)) as [EtcdEngine, EtcdEngine];
    const leader = candidate(a, 'a');
    await leader.is('leader');
    await a.commit({ expect: 0, index: 1, changes: [put('k', '1')] });
    const seen = indexesOf(b, 0, 2);
    await etcd.kill();
    await leader.is('follower');
    const written = a.commit({ expect: 1, index: 2, changes: [put('k', '2')] });
    await etcd.run();
    assert.equal(await written, 'committed');
    assert.deepEqual(
      (await seen).map(({ index }) => index),
      [1, 2],
    );
    await leader.is('leader');
    await leader.stop();
  });
});
