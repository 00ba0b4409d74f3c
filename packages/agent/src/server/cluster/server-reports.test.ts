// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { conditionAttributes, make, type ReplyOf, Status_RaftStats } from '@serai/api';
import { AppError, Conditions, nullLogger } from '#base';
import { FakeRpc, VirtualClock } from '#testing';
import type { Peer } from './peers.ts';
import { ServerReports } from './server-reports.ts';

const peer: Peer = {
  id: 'b',
  name: 'b.global',
  region: 'global',
  datacenter: 'dc1',
  address: 'b',
  status: 'alive',
  build: '',
};

test("another server's conditions are collected, and its silence is noticed before gossip does", async (t) => {
  const clock = new VirtualClock();
  let answer: Partial<ReplyOf<typeof Status_RaftStats>> | AppError = {};
  const rpc = new FakeRpc();
  rpc.on(Status_RaftStats, () => {
    if (answer instanceof AppError) throw answer;
    return make(Status_RaftStats.reply, answer);
  });
  const reports = new ServerReports(
    { id: 'a', name: 'a.global' },
    {
      engine: { shared: true },
      calls: { to: () => rpc },
      clock,
      log: nullLogger,
      servers: { members: [peer], stableSince: () => '', contact: { known: undefined, onReport: () => {} } },
      conditions: new Conditions(clock),
    },
  );
  await reports.start();
  t.after(() => reports.stop());
  const after = async (seconds: number, next: Partial<ReplyOf<typeof Status_RaftStats>> | AppError) => {
    answer = next;
    for (let i = 0; i < seconds; i++) await clock.advance(1_000);
    const report = reports.all[1];
    return report?.downSinceMs === undefined
      ? report?.conditions.map(({ kind, what }) => `${kind}: ${what}`).join()
      : 'down';
  };
  const sink = conditionAttributes([{ kind: 'warning', id: 'sink', what: 'it is down', fix: '' }]);
  assert.equal(await after(4, { Conditions: sink }), 'warning: it is down');
  await after(4, { LeaderSilence: '11s', LastTerm: 3 });
  assert.deepEqual(reports.linkTo(peer.id), { leaderSilenceMs: 11_000, term: 3 });
  const full = conditionAttributes([{ kind: 'failure', id: 'disk', what: 'it is full', fix: '' }]);
  assert.equal(await after(4, { Conditions: full }), 'failure: it is full');
  const timeout = new AppError('timeout', 'no response');
  assert.equal(await after(10, timeout), 'failure: it is full');
  assert.equal(await after(10, timeout), 'down');
  assert.equal(await after(4, {}), '');
  assert.equal(await after(30, new AppError('denied', 'Permission denied')), '');
});

test('a broken link between two servers is told from a server that is down or has just returned', async (t) => {
  const clock = new VirtualClock();
  let answers: Record<string, Record<string, boolean>> = {};
  const to = ({ address }: { readonly address: string }): FakeRpc => {
    const rpc = new FakeRpc();
    rpc.on(Status_RaftStats, () => {
      const Links = answers[address];
      if (!Links) throw new AppError('timeout', 'no response');
      return make(Status_RaftStats.reply, { Links });
    });
    return rpc;
  };
  const members = ['b', 'c'].map((id) => ({ ...peer, id, name: id, address: id }));
  const servers = { members, stableSince: () => '', contact: { known: undefined, onReport: () => {} } };
  const reports = new ServerReports(
    { id: 'a', name: 'a' },
    {
      engine: { shared: true },
      calls: { to },
      clock,
      log: nullLogger,
      servers,
      conditions: new Conditions(clock),
    },
  );
  await reports.start();
  t.after(() => reports.stop());
  const after = async (seconds: number, next: typeof answers): Promise<string> => {
    answers = next;
    for (let i = 0; i < seconds; i++) await clock.advance(1_000);
    return reports.all
      .flatMap(({ id, unreachableFrom = [] }) => unreachableFrom.map((from) => `${from}>${id}`))
      .join();
  };
  assert.equal(await after(20, { b: {}, c: {} }), '', 'no link is known yet');
  assert.equal(await after(4, { b: {}, c: { a: false, b: false } }), 'c>a,c>b');
  assert.equal(await after(10, { c: { b: true } }), '', 'b restarts');
  assert.equal(await after(10, { c: { b: true } }), 'a>b');
  assert.equal(await after(4, { c: { b: false } }), '', 'b is down');
  assert.equal(await after(10, { b: { a: false, c: false }, c: { b: false } }), '', 'b has just returned');
});
