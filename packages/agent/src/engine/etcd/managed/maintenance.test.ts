// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MetricsRegistry, nullLogger } from '#base';
import { VirtualClock } from '#testing';
import type { EtcdMembers } from './etcd-members.ts';
import { EtcdMaintenance } from './maintenance.ts';

const mebibyte = 1024 * 1024;

interface Database {
  bytes: number;
  used: number;
  /** The part of `used` that old versions take up. */
  old?: number;
  full: boolean;
  /** The member that raised the alarm. The local member is 1. */
  by?: bigint;
}

function harness(database: Database) {
  const done: string[] = [];
  const learners = [{ id: 7n, name: 'new', learner: true, peerUrls: [], clientUrls: [] }];
  let refusals = 2;
  const members = {
    list: async () => learners,
    promote: async () => {
      if (refusals-- > 0) throw new Error('not caught up');
      learners.pop();
      done.push('promoted');
    },
    status: async () => ({ memberId: 1n, revision: 5, dbBytes: database.bytes, dbBytesInUse: database.used }),
    alarms: async () => (database.full ? [{ memberId: database.by ?? 1n, kind: 'nospace' }] : []),
    compactTo: async () => {
      database.used -= database.old ?? 0;
      database.old = 0;
      done.push('versions forgotten');
    },
    defragment: async () => {
      database.bytes = database.used;
      done.push('defragmented');
    },
    clearAlarm: async () => {
      database.full = false;
      done.push('alarm cleared');
    },
  };
  const clock = new VirtualClock();
  const metrics = new MetricsRegistry({ nowMs: () => clock.nowMs() });
  const upkeep = new EtcdMaintenance(
    { quotaBytes: 1000 * mebibyte },
    { members: members as unknown as EtcdMembers, clock, log: nullLogger, metrics },
  );
  const stop = new AbortController();
  const running = upkeep.run(stop.signal);
  const look = async (): Promise<void> => {
    for (let i = 0; i < 4; i++) {
      await clock.waitForTimers();
      await clock.advance(10_000);
    }
  };
  const end = (): Promise<void> => {
    stop.abort();
    return running;
  };
  return { done, look, stop: end };
}

test('a new member is promoted to voter as soon as possible', async () => {
  const { done, look, stop } = harness({ bytes: 100 * mebibyte, used: 10 * mebibyte, full: false });
  await look();
  await stop();
  assert.deepEqual(done, ['promoted']);
});

test('a database that is mostly free space is defragmented', async () => {
  const { done, look, stop } = harness({ bytes: 900 * mebibyte, used: 300 * mebibyte, full: false });
  await look();
  await stop();
  assert.deepEqual(done, ['promoted', 'defragmented']);
});

test('a full database accepts writes again only when there is free space', async () => {
  const full = true;
  const bytes = 1000 * mebibyte;
  const room = harness({ bytes, used: 990 * mebibyte, old: 500 * mebibyte, full });
  await room.look();
  await room.stop();
  assert.deepEqual(room.done, ['promoted', 'versions forgotten', 'defragmented', 'alarm cleared']);
  const none = harness({ bytes, used: 990 * mebibyte, full });
  await none.look();
  await none.stop();
  assert.equal(none.done.filter((what) => what === 'defragmented').length, 1, 'nothing to win');
  assert.ok(!none.done.includes('alarm cleared'));
  const raised = harness({ bytes: 100 * mebibyte, used: 100 * mebibyte, full });
  await raised.look();
  await raised.stop();
  assert.deepEqual(
    raised.done,
    ['promoted', 'versions forgotten', 'alarm cleared'],
    'the quota is larger now',
  );
});

test('the alarm of a member that never returns is eventually cleared', async () => {
  const database = { bytes: 100 * mebibyte, used: 100 * mebibyte, full: true, by: 2n };
  const { done, look, stop } = harness(database);
  await look();
  assert.ok(!done.includes('alarm cleared'), 'it may do that itself');
  await look();
  await look();
  await stop();
  assert.ok(done.includes('alarm cleared'));
});
