// SPDX-License-Identifier: MPL-2.0
// Tests, in virtual time, the leader of three servers as its own and the other servers' health conditions change.

import assert from 'node:assert/strict';
import test from 'node:test';
import { type HealthCondition, make, Status_RaftStats } from '@serai/api';
import { AppError, nullLogger } from '#base';
import type { SharedEngine } from '#engine';
import { FakeRpc, VirtualClock } from '#testing';
import type { Peer } from '../peers.ts';
import type { PeerLink } from '../server-reports.ts';
import { LeadershipTransfer } from './transfer.ts';

const full: HealthCondition = { Stops: true, Text: 'the disk is full' };
const term = 7;
const region = 'global';
const peer = (id: string): Peer => ({
  id,
  name: `${id}.${region}`,
  region,
  datacenter: 'dc1',
  address: id,
  status: 'alive',
  build: '',
});

class Stage {
  readonly clock = new VirtualClock();
  readonly given: string[] = [];
  own: readonly HealthCondition[] = [];
  /** The health conditions of each other server, or undefined if it does not respond. */
  others: Record<string, readonly HealthCondition[] | undefined> = { b: [], c: [] };
  recentChanges = 0;
  term = term;
  readonly links: Record<string, PeerLink> = {};
  readonly reports = { unaskedMs: 0, linkTo: (id: string) => this.links[id] ?? {} };
  readonly handOver = new LeadershipTransfer(
    {
      clock: this.clock,
      log: nullLogger,
      engine: {
        shared: true,
        transferLeadership: async (to?: string) => this.given.push(to ?? '') > 0,
      } as Partial<SharedEngine> as SharedEngine,
      serverReports: this.reports,
      selfCheck: this.#selfCheck(),
      calls: { to: ({ address }) => this.#server(address) },
      servers: { livePeers: [peer('b'), peer('c')], contact: this.#contact() },
    },
    () => this.term,
  );

  #selfCheck(): { readonly conditions: readonly HealthCondition[] } {
    const stage = this;
    return {
      get conditions() {
        return stage.own;
      },
    };
  }

  #contact(): { readonly recentChanges: number } {
    const stage = this;
    return {
      get recentChanges() {
        return stage.recentChanges;
      },
    };
  }

  #server(id: string): FakeRpc {
    const rpc = new FakeRpc();
    rpc.on(Status_RaftStats, () => {
      const conditions = this.others[id];
      if (!conditions) throw new AppError('timeout', 'no answer');
      return make(Status_RaftStats.reply, { Troubles: [...conditions] });
    });
    return rpc;
  }

  async check(): Promise<readonly string[]> {
    this.given.length = 0;
    await this.handOver.check(new AbortController().signal);
    return this.given;
  }
}

test('a healthy leader keeps leadership, whatever the health of the others', async () => {
  const stage = new Stage();
  stage.others = { b: [full], c: [full] };
  assert.deepEqual(await stage.check(), []);
});

test('an unhealthy leader transfers leadership to a responsive, healthy server', async () => {
  const stage = new Stage();
  stage.own = [full];
  stage.others = { b: undefined, c: [] };
  assert.deepEqual(await stage.check(), ['c']);
});

test('leadership is not transferred if all servers are equally unhealthy', async () => {
  const stage = new Stage();
  stage.own = [full];
  stage.others = { b: [full], c: [full] };
  for (let i = 0; i < 5; i++) assert.deepEqual(await stage.check(), []);
});

test('a transfer is delayed after frequent leader changes', async () => {
  const stage = new Stage();
  stage.own = [full];
  stage.recentChanges = 4;
  assert.deepEqual(await stage.check(), []);
  await stage.clock.advance(8_000);
  assert.deepEqual(await stage.check(), ['b']);
});

test('a leader hands over once no follower that responds can reach it', async () => {
  const stage = new Stage();
  Object.assign(stage.links, { b: { failingMs: 1 }, c: { leaderSilenceMs: 11_000, term } });
  assert.deepEqual(await stage.check(), [], 'the report is about the previous leader');
  await stage.clock.advance(11_000);
  for (const b of [{ leaderSilenceMs: 2_000, term }, {}]) {
    Object.assign(stage.links, { b });
    assert.deepEqual(await stage.check(), [], 'b reaches it, or is too old to say');
  }
  Object.assign(stage.links, { b: { failingMs: 1 } });
  assert.deepEqual(await stage.check(), ['c']);
});

test('a leader does not hand over to a lagging follower that is still calling its predecessor', async () => {
  const stage = new Stage();
  await stage.clock.advance(11_000);
  Object.assign(stage.links, { b: { failingMs: 17_000 }, c: { leaderSilenceMs: 17_000, term: term - 1 } });
  assert.deepEqual(await stage.check(), []);
});

test('a lagging follower does not keep an unreachable leader from handing over', async () => {
  const stage = new Stage();
  await stage.clock.advance(11_000);
  Object.assign(stage.links, {
    b: { leaderSilenceMs: 11_000, term: term - 1 },
    c: { leaderSilenceMs: 11_000, term },
  });
  assert.deepEqual(await stage.check(), ['c']);
});

test('an unreachable leader hands over after a restored snapshot has lowered the term', async () => {
  const stage = new Stage();
  await stage.clock.advance(11_000);
  stage.term = 3;
  Object.assign(stage.links, { b: { failingMs: 1 }, c: { leaderSilenceMs: 11_000, term: 3 } });
  assert.deepEqual(await stage.check(), ['c']);
});

test('a leader without RPC in either direction hands over, but not in its first minute', async () => {
  const stage = new Stage();
  Object.assign(stage.links, { b: { failingMs: 11_000 }, c: { failingMs: 11_000 } });
  stage.reports.unaskedMs = 11_000;
  await stage.clock.advance(59_000);
  assert.deepEqual(await stage.check(), []);
  await stage.clock.advance(2_000);
  assert.deepEqual(await stage.check(), ['']);
  stage.reports.unaskedMs = 0;
  await stage.clock.advance(3_000);
  assert.deepEqual(await stage.check(), [], 'the followers still reach it');
});
