// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import test from 'node:test';
import { type LeaderObservations, leaderTimeoutMs, mayReplaceLeader } from './take-over.ts';

const off: LeaderObservations = {
  silentMs: 1_100,
  others: [900],
  unanswered: 2,
  steadyMs: 0,
  changes: 0,
  slowLeaders: 0,
};

test('a leader that no server can reach is replaced after one second', () => {
  assert.equal(mayReplaceLeader(off), true);
  assert.equal(mayReplaceLeader({ ...off, silentMs: 900 }), false);
});

test('a server does not replace the leader unless the other servers confirm that it is unreachable', () => {
  assert.equal(mayReplaceLeader({ ...off, others: [] }), false, 'no other one answers');
  assert.equal(mayReplaceLeader({ ...off, others: [100] }), false, 'another one hears the leader');
  assert.equal(mayReplaceLeader({ ...off, others: [5_000, 100, 5_000] }), false, 'one of many does');
});

test('a single unanswered probe does not replace the leader, however long it took', () => {
  assert.equal(mayReplaceLeader({ ...off, silentMs: 60_000, others: [60_000], unanswered: 1 }), false);
});

test('a leader that responds but cannot reach its state is tolerated only during an etcd election', () => {
  const behind = { ...off, unanswered: 0 };
  assert.equal(mayReplaceLeader({ ...behind, silentMs: 3_000, others: [3_000], steadyMs: 0 }), false);
  assert.equal(mayReplaceLeader({ ...behind, silentMs: 3_000, others: [3_000], steadyMs: 250 }), false);
  assert.equal(mayReplaceLeader({ ...behind, steadyMs: 500 }), true);
});

test('frequent leader changes increase the leader timeout', () => {
  assert.deepEqual(
    [0, 1, 2, 3, 4, 5, 50].map((changes) => leaderTimeoutMs(changes)),
    [1_000, 1_000, 2_000, 4_000, 8_000, 8_000, 8_000],
  );
  assert.equal(mayReplaceLeader({ ...off, changes: 2 }), false);
  assert.equal(mayReplaceLeader({ ...off, silentMs: 2_100, others: [1_900], changes: 2 }), true);
});
