// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import test from 'node:test';
import type { HealthCondition } from '@serai/api';
import { Conditions, nullLogger } from '#base';
import { VirtualClock } from '#testing';
import { etcdUnresponsiveMs, healthierLeader, SelfCheck } from './self-check.ts';

const full: HealthCondition = { Stops: true, Text: 'the disk is full' };
const low: HealthCondition = { Stops: false, Text: 'the disk is almost full' };

test('a healthier server is chosen as leader, and the leader stays if there is none', () => {
  const others = (...conditions: readonly (readonly HealthCondition[])[]) =>
    conditions.map((each, i) => ({ id: `s${i + 2}`, conditions: each }));
  assert.equal(healthierLeader([full], others([low], [])), 's3');
  assert.equal(
    healthierLeader([full], others([full], [low])),
    's3',
    'the best one, even when it is not well',
  );
  assert.equal(healthierLeader([low], others([full], [])), 's3');
  assert.equal(healthierLeader([full], others([full, low], [full])), undefined, 'all are in the same state');
  assert.equal(healthierLeader([low], others([low], [full])), undefined);
  assert.equal(healthierLeader([full], []), undefined, 'nobody else is there');
  assert.equal(healthierLeader([], others([])), undefined);
});

test('etcd being unresponsive for several seconds is a health condition until it responds again', async (t) => {
  const clock = new VirtualClock();
  let answers = true;
  const never = new Promise<never>(() => {});
  const engine = { shared: true, committedIndex: () => (answers ? Promise.resolve(1) : never) };
  const conditions = new Conditions(clock);
  conditions.raise({ id: 'disk', kind: 'pressure', what: low.Text, fix: '' });
  conditions.raise({ id: 'sink', what: 'a warning, which does not impair the server', fix: '' });
  const selfCheck = new SelfCheck({ engine, clock, log: nullLogger, conditions });
  await selfCheck.start();
  t.after(() => selfCheck.stop());
  const texts = (): readonly string[] => selfCheck.conditions.map(({ Text }) => Text);
  for (let i = 0; i < 20; i++) await clock.advance(1_000);
  assert.deepEqual(texts(), [low.Text]);
  answers = false;
  await clock.advance(etcdUnresponsiveMs / 2);
  assert.deepEqual(texts(), [low.Text], 'etcd may elect');
  for (let i = 0; i < 10; i++) await clock.advance(1_000);
  assert.deepEqual(texts(), [low.Text, 'its etcd is not responding']);
  answers = true;
  for (let i = 0; i < 10; i++) await clock.advance(1_000);
  assert.deepEqual(texts(), [low.Text]);
});

test('a busy server whose etcd responds slowly stays healthy, and so keeps its leadership', async (t) => {
  const clock = new VirtualClock();
  const engine = { shared: true, committedIndex: () => clock.sleep(1_500).then(() => 1) };
  const selfCheck = new SelfCheck({ engine, clock, log: nullLogger, conditions: new Conditions(clock) });
  await selfCheck.start();
  t.after(() => selfCheck.stop());
  for (let i = 0; i < 40; i++) {
    await clock.advance(500);
    assert.deepEqual(selfCheck.conditions, []);
  }
});

test('one probe that hangs at a dead member of etcd is no health condition', async (t) => {
  const clock = new VirtualClock();
  let probes = 0;
  const engine = {
    shared: true,
    committedIndex: () => clock.sleep(++probes === 2 ? 60_000 : 10).then(() => 1),
  };
  const selfCheck = new SelfCheck({ engine, clock, log: nullLogger, conditions: new Conditions(clock) });
  await selfCheck.start();
  t.after(() => selfCheck.stop());
  for (let i = 0; i < 100; i++) {
    await clock.advance(100);
    assert.deepEqual(selfCheck.conditions, []);
  }
});

test('an etcd that stays slow is a health condition, so that the leader hands over', async (t) => {
  const clock = new VirtualClock();
  let latencyMs = 1_500;
  const engine = { shared: true, committedIndex: () => clock.sleep(latencyMs).then(() => 1) };
  const selfCheck = new SelfCheck({ engine, clock, log: nullLogger, conditions: new Conditions(clock) });
  await selfCheck.start();
  t.after(() => selfCheck.stop());
  for (let i = 0; i < 80; i++) await clock.advance(500);
  assert.deepEqual(selfCheck.conditions, [{ Stops: true, Text: 'its etcd is not responding' }]);

  latencyMs = 10;
  for (let i = 0; i < 10; i++) await clock.advance(500);
  assert.deepEqual(selfCheck.conditions, []);
});
