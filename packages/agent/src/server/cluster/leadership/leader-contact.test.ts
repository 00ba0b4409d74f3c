// SPDX-License-Identifier: MPL-2.0
// Tests, in virtual time, how one of three servers reacts to responses from the leader, the third server and the state
// store.
import assert from 'node:assert/strict';
import test, { type TestContext } from 'node:test';
import { formatDuration, make, Status_RaftStats } from '@serai/api';
import { nullLogger, type Timer } from '#base';
import { recordLeader } from '#state';
import { FakeRpc, TestState, VirtualClock } from '#testing';
import type { Peer } from '../peers.ts';
import { LeaderContact } from './leader-contact.ts';

const region = 'global';
const never = new Promise<never>(() => {});
const peer = (id: string): Peer => ({
  ...{ id, name: `${id}.${region}`, region, datacenter: 'dc1' },
  ...{ address: id, status: 'alive', build: '' },
});

/** A clock whose timers fire late, as on an overloaded machine. */
class LateClock extends VirtualClock {
  lateMs = 0;

  override after(delayMs: number, callback: () => void): Timer {
    return super.after(delayMs + this.lateMs, callback);
  }
}

class Stage {
  readonly clock = new LateClock();
  readonly state = new TestState(this.clock);
  readonly replaced: number[] = [];
  /**
   * Milliseconds since the leader was last active, as the server reports it, or undefined if the server does not
   * respond.
   */
  leaderSays: () => number | undefined = () => 0;
  otherSays: () => number | undefined = () => 0;
  stateAnswers = true;
  readonly contact: LeaderContact;

  constructor(t: TestContext) {
    const { clock, state } = this;
    this.contact = new LeaderContact(
      { serverId: 'self', region },
      {
        clock,
        store: state.store,
        log: nullLogger,
        engine: { committedIndex: () => (this.stateAnswers ? Promise.resolve(1) : never) },
        calls: { to: ({ address }) => this.#server(address) },
        isLeader: () => false,
        livePeers: () => [peer('leader'), peer('other')],
        onGone: async ({ id }) => {
          assert.equal(id, 'leader');
          this.replaced.push(clock.monotonicMs());
        },
      },
    );
    t.after(() => this.contact.stop());
  }

  async start(): Promise<void> {
    this.state.write((tx) => recordLeader(tx, { ServerID: 'leader', Name: 'leader', Address: 'leader' }, 0));
    await this.contact.start();
    await this.clock.advance(10_000);
    assert.deepEqual(this.replaced, []);
  }

  /** Returns the milliseconds until the leader is replaced, or undefined if that does not happen within `limitMs`. */
  async replacedWithin(limitMs: number): Promise<number | undefined> {
    const sinceMs = this.clock.monotonicMs();
    await this.clock.advance(limitMs);
    return this.replaced[0] === undefined ? undefined : this.replaced[0] - sinceMs;
  }

  #server(address: string): FakeRpc {
    return new FakeRpc().on(Status_RaftStats, () => {
      const ms = address === 'leader' ? this.leaderSays() : this.otherSays();
      return ms === undefined
        ? never
        : make(Status_RaftStats.reply, { LastContact: formatDuration(ms * 1e6) });
    });
  }
}

/** Returns a function that gives the milliseconds elapsed since this call. */
const since = ({ clock }: Stage): (() => number) => {
  const startMs = clock.monotonicMs();
  return () => clock.monotonicMs() - startMs;
};

test('an unresponsive leader is replaced after one second', async (t) => {
  const stage = new Stage(t);
  await stage.start();
  stage.leaderSays = () => undefined;
  stage.otherSays = since(stage);
  const afterMs = (await stage.replacedWithin(3_000)) ?? Infinity;
  assert.ok(afterMs >= 1_000 && afterMs <= 1_500, `${afterMs} ms`);
});

/** Lets `other` lead until it is replaced after `silentMs` of silence. Afterward it responds only if it is alive. */
async function replaceOther(stage: Stage, { silentMs, isAlive }: { silentMs: number; isAlive: boolean }) {
  const lead = (id: string): unknown =>
    stage.state.write((tx) => recordLeader(tx, { ServerID: id, Name: id, Address: id }, 0));
  lead('other');
  await stage.clock.advance(30_000);
  stage.otherSays = () => undefined;
  await stage.clock.advance(silentMs);
  lead('leader');
  if (isAlive) stage.otherSays = () => 0;
  await stage.clock.advance(30_000);
  stage.otherSays = () => 0;
}

const [slow, dead, resigned] = [
  { silentMs: 1_200, isAlive: true },
  { silentMs: 1_200, isAlive: false },
  { silentMs: 0, isAlive: true },
];
for (const [what, earlier, restMs, timeoutMs] of [
  ['a slow leader', [slow], 0, 2_000],
  ['two slow leaders', [slow, slow], 0, 4_000],
  ['two slow leaders ten minutes ago', [slow, slow], 600_000, 1_000],
  ['a dead leader', [dead], 0, 1_000],
  ['a leader that resigned', [resigned], 0, 1_000],
] as const)
  test(`after ${what}, an unresponsive leader is replaced in ${timeoutMs} ms`, async (t) => {
    const stage = new Stage(t);
    await stage.start();
    for (const each of earlier) await replaceOther(stage, each);
    await stage.clock.advance(restMs);
    stage.leaderSays = () => undefined;
    stage.otherSays = since(stage);
    const afterMs = (await stage.replacedWithin(10_000)) ?? Infinity;
    assert.ok(afterMs >= timeoutMs - 250 && afterMs <= timeoutMs + 600, `${afterMs} ms`);
  });

test('an overloaded server still replaces an unresponsive leader', async (t) => {
  const stage = new Stage(t);
  await stage.start();
  stage.clock.lateMs = 400;
  assert.equal(await stage.replacedWithin(10_000), undefined, 'it answers');
  stage.leaderSays = () => undefined;
  stage.otherSays = since(stage);
  assert.ok(await stage.replacedWithin(5_000));
});

test('a leader that another server can reach is not replaced, and calls wait instead of being forwarded', async (t) => {
  const stage = new Stage(t);
  await stage.start();
  assert.equal(stage.contact.responsive?.leader.id, 'leader');
  stage.leaderSays = () => undefined;
  assert.equal(await stage.replacedWithin(60_000), undefined);
  assert.equal(stage.contact.responsive, undefined);
  stage.otherSays = () => undefined;
  assert.equal(
    await stage.replacedWithin(60_000),
    undefined,
    'nobody answers: this server is the lonely one',
  );
});

test('a leader that has lost its own etcd is replaced, but not if etcd is unavailable to all servers', async (t) => {
  const stage = new Stage(t);
  await stage.start();
  stage.stateAnswers = false;
  stage.leaderSays = stage.otherSays = since(stage);
  assert.equal(await stage.replacedWithin(4_000), undefined);
  stage.stateAnswers = true;
  await stage.clock.advance(300);
  stage.leaderSays = stage.otherSays = () => 0;
  assert.equal(await stage.replacedWithin(10_000), undefined);
  stage.leaderSays = stage.otherSays = since(stage);
  const afterMs = (await stage.replacedWithin(3_000)) ?? Infinity;
  assert.ok(afterMs >= 1_000 && afterMs <= 1_500, `${afterMs} ms`);
});

test('pending calls to a replaced leader are aborted', async (t) => {
  const stage = new Stage(t);
  await stage.start();
  const before = stage.contact.responsive;
  stage.state.write((tx) => recordLeader(tx, { ServerID: 'other', Name: 'other', Address: 'other' }, 0));
  assert.equal(stage.contact.responsive?.leader.id, 'other');
  await stage.clock.advance(1_000);
  assert.equal(before?.replaced.aborted, false, 'it may be about to answer');
  await stage.clock.advance(2_000);
  assert.equal(before?.replaced.aborted, true);
  assert.equal(stage.contact.responsive?.replaced.aborted, false);
});
