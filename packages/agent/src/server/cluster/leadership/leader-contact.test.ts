// SPDX-License-Identifier: MPL-2.0
// Tests, in virtual time, what a follower knows about its leader, and when it forwards calls.
import assert from 'node:assert/strict';
import test, { type TestContext } from 'node:test';
import { make, Status_RaftStats } from '@serai/api';
import { nullLogger } from '#base';
import { recordLeader } from '#state';
import { FakeRpc, TestState, VirtualClock } from '#testing';
import { LeaderContact } from './leader-contact.ts';

async function follower(t: TestContext) {
  const clock = new VirtualClock();
  const state = new TestState(clock);
  const network = { dead: '', requests: 0 };
  const to = ({ address }: { readonly address: string }): FakeRpc =>
    new FakeRpc().on(Status_RaftStats, () => {
      network.requests += 1;
      if (address === network.dead) return new Promise<never>(() => {});
      return make(Status_RaftStats.reply, { LastContact: '0s' });
    });
  const contact = new LeaderContact(
    { serverId: 'self', region: 'global' },
    {
      clock,
      store: state.store,
      log: nullLogger,
      engine: { committedIndex: async () => 1 },
      calls: { to },
      isLeader: () => false,
      livePeers: () => [],
    },
  );
  const elect = (id: string): unknown =>
    state.write((tx) => recordLeader(tx, { ServerID: id, Name: id, Address: id }, 0));
  elect('a');
  await contact.start();
  t.after(() => contact.stop());
  await clock.advance(1);
  return { clock, network, contact, elect };
}

test("a follower sends nothing while the leader's health reports arrive, and they set the last contact", async (t) => {
  const { clock, network, contact } = await follower(t);
  network.requests = 0;
  for (let i = 0; i < 30; i++) {
    await clock.advance(2_000);
    contact.onReport('a', '100ms');
  }
  contact.onReport('b', '0s');
  assert.deepEqual([network.requests, contact.silenceMs, contact.known?.id], [0, 100, 'a']);
});

test('no call is forwarded to a dead leader, and concurrent calls share one check', async (t) => {
  const { clock, network, contact } = await follower(t);
  Object.assign(network, { dead: 'a', requests: 0 });
  await clock.advance(500);
  const both = Promise.all([contact.reachable(), contact.reachable()]);
  await clock.advance(1_000);
  assert.deepEqual([await both, network.requests], [[undefined, undefined], 1]);
});

test('calls to a leader that handed over get time to finish', async (t) => {
  const { clock, contact, elect } = await follower(t);
  const before = await contact.reachable();
  elect('b');
  const after = await contact.reachable();
  await clock.advance(1_000);
  assert.equal(before?.lost.aborted, false);
  await clock.advance(2_000);
  assert.deepEqual([before?.lost.aborted, after?.lost.aborted, after?.leader.id], [true, false, 'b']);
});

test('calls to a dead leader end as soon as it has a successor', async (t) => {
  const { clock, network, contact, elect } = await follower(t);
  const before = await contact.reachable();
  network.dead = 'a';
  await clock.advance(5_000);
  assert.equal(before?.lost.aborted, false);
  elect('b');
  await clock.advance(1);
  assert.equal(before?.lost.aborted, true);
});

test('calls to a dead leader end without a successor too, and resume when it returns', async (t) => {
  const { clock, network, contact } = await follower(t);
  const before = await contact.reachable();
  network.dead = 'a';
  await clock.advance(15_000);
  assert.deepEqual([before?.lost.aborted, contact.known], [true, undefined]);
  network.dead = '';
  await clock.advance(6_000);
  assert.equal((await contact.reachable())?.lost.aborted, false);
});

test("commits don't hide that the leader's RPC is silent, and a new leader starts afresh", async (t) => {
  const { clock, network, contact, elect } = await follower(t);
  network.dead = 'a';
  contact.onReport('a', '0s');
  await clock.advance(11_000);
  elect('a');
  assert.equal(contact.rpcSilenceMs, 11_000);
  elect('b');
  assert.equal(contact.rpcSilenceMs, 0);
});
