// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '#testing';
import { maxPlanningWaitMs, PlanSerializer, serialPlanningMs } from './plan-serializer.ts';

function setUp() {
  const clock = new VirtualClock();
  const order = new PlanSerializer(clock);
  const begun: string[] = [];
  const plan = (name: string) => {
    const work = Promise.withResolvers<void>();
    const done = order.take(() => {
      begun.push(name);
      return work.promise;
    });
    done.catch(() => {});
    return work;
  };
  return { clock, order, begun, plan };
}

test('workers plan concurrently until a plan conflicts, and again after a cooldown', async () => {
  const { clock, order, begun, plan } = setUp();
  plan('a');
  plan('b');
  order.recordConflict();
  await clock.advance(serialPlanningMs);
  plan('c');
  assert.deepEqual(begun, ['a', 'b', 'c']);
});

test('after a conflict, workers plan serially, even if one of them fails', async () => {
  const { clock, order, begun, plan } = setUp();
  order.recordConflict();
  const a = plan('a');
  const b = plan('b');
  plan('c');
  await clock.advance(1);
  assert.deepEqual(begun, ['a']);
  a.resolve();
  await clock.advance(1);
  assert.deepEqual(begun, ['a', 'b']);
  b.reject(new Error('no'));
  await clock.advance(1);
  assert.deepEqual([begun, clock.pendingTimers], [['a', 'b', 'c'], 0]);
});

test('the wait behind a slow worker is bounded', async () => {
  const { clock, order, begun, plan } = setUp();
  order.recordConflict();
  plan('slow');
  plan('next');
  await clock.advance(maxPlanningWaitMs);
  assert.deepEqual(begun, ['slow', 'next']);
});
