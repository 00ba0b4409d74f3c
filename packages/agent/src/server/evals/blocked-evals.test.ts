// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Evaluation, make } from '@serai/api';
import { BlockedEvals, maxRememberedClasses } from './blocked-evals.ts';

function tracker(): { blocked: BlockedEvals; unblocked: string[] } {
  const unblocked: string[] = [];
  const blocked = new BlockedEvals((evaluations) => unblocked.push(...evaluations.map((e) => e.ID)));
  blocked.setEnabled(true);
  return { blocked, unblocked };
}

const evaluation = (fields: Partial<Evaluation>): Evaluation =>
  make(Evaluation, {
    ID: 'e1',
    Namespace: 'default',
    JobID: 'web',
    Status: 'blocked',
    SnapshotIndex: 10,
    ...fields,
  });

test('new capacity in an eligible or unknown node class unblocks an evaluation, but not in an ineligible one', () => {
  const { blocked, unblocked } = tracker();
  blocked.block(evaluation({ ID: 'a', JobID: 'a', ClassEligibility: { big: true, small: false } }));
  blocked.unblock('small', 11);
  assert.deepEqual(unblocked, []);
  blocked.unblock('never seen', 12);
  assert.deepEqual(unblocked, ['a']);
  assert.deepEqual(blocked.stats(), { blocked: 0, escaped: 0 });
});

test('an escaped evaluation is unblocked by any node class', () => {
  const { blocked, unblocked } = tracker();
  blocked.block(evaluation({ EscapedComputedClass: true, ClassEligibility: { small: false } }));
  assert.deepEqual(blocked.stats(), { blocked: 1, escaped: 1 });
  blocked.unblock('small', 11);
  assert.deepEqual(unblocked, ['e1']);
});

test('capacity added between the snapshot and blocking is not missed', () => {
  const { blocked, unblocked } = tracker();
  blocked.unblock('big', 11);
  blocked.block(evaluation({ ClassEligibility: { big: true } }));
  assert.deepEqual(unblocked, ['e1']);
  blocked.block(evaluation({ ID: 'e2', SnapshotIndex: 11, ClassEligibility: { big: true } }));
  assert.deepEqual(unblocked, ['e1']);
});

test('a job has one blocked evaluation: the older one is a duplicate', () => {
  const { blocked, unblocked } = tracker();
  blocked.block(evaluation({ ID: 'old' }));
  blocked.block(evaluation({ ID: 'new' }));
  assert.deepEqual(
    blocked.takeDuplicates().map((e) => e.ID),
    ['old'],
  );
  blocked.unblockAll(20);
  assert.deepEqual(unblocked, ['new']);
});

test('system evaluations wait for their node', () => {
  const { blocked, unblocked } = tracker();
  blocked.block(evaluation({ ID: 's1', NodeID: 'n1' }));
  blocked.block(evaluation({ ID: 's2', NodeID: 'n2' }));
  blocked.unblock('any class', 9);
  assert.deepEqual(unblocked, []);
  blocked.unblockNode('n2');
  assert.deepEqual(unblocked, ['s2']);
});

test('a disabled tracker keeps no evaluations', () => {
  const { blocked, unblocked } = tracker();
  blocked.block(evaluation({}));
  blocked.setEnabled(false);
  blocked.unblockAll(30);
  blocked.block(evaluation({ ID: 'later' }));
  assert.deepEqual(blocked.stats(), { blocked: 0, escaped: 0 });
  assert.deepEqual(unblocked, []);
});

test('a system job has one blocked evaluation per node', () => {
  const { blocked } = tracker();
  for (const [ID, NodeID] of [
    ['a', 'n1'],
    ['b', 'n2'],
    ['c', 'n1'],
  ] as const)
    blocked.block(evaluation({ ID, NodeID }));
  assert.deepEqual(
    blocked.takeDuplicates().map((e) => e.ID),
    ['a'],
  );
  assert.equal(blocked.stats().blocked, 2);
});

test('capacity added while a system evaluation is being processed is not missed', () => {
  const { blocked, unblocked } = tracker();
  blocked.unblock('any', 11);
  blocked.block(evaluation({ ID: 's1', NodeID: 'n1' }));
  assert.deepEqual(unblocked, ['s1']);
  blocked.block(evaluation({ ID: 's2', NodeID: 'n1', SnapshotIndex: 11 }));
  assert.deepEqual(unblocked, ['s1']);
});

test('only evaluations that were blocked by plan conflicts are retried periodically', () => {
  const { blocked, unblocked } = tracker();
  blocked.block(evaluation({ ID: 'refused', JobID: 'a', TriggeredBy: 'max-plan-attempts' }));
  blocked.block(evaluation({ ID: 'waits', JobID: 'b', TriggeredBy: 'queued-allocs' }));
  blocked.unblockConflicts();
  assert.deepEqual(unblocked, ['refused']);
});

test('unblockAll retries each evaluation once, based on its snapshot index', () => {
  const { blocked, unblocked } = tracker();
  blocked.block(evaluation({ ID: 'e', ClassEligibility: { big: false } }));
  blocked.unblockAll(30);
  assert.deepEqual(unblocked, ['e']);
  blocked.block(evaluation({ ID: 'older', SnapshotIndex: 29, ClassEligibility: { big: false } }));
  assert.deepEqual(unblocked, ['e', 'older'], 'it looked before');
  blocked.block(evaluation({ ID: 'same', SnapshotIndex: 30, ClassEligibility: { big: false } }));
  assert.deepEqual(unblocked, ['e', 'older'], 'the same change does not wake it again and again');
});

test('disabling the tracker clears its recorded unblock indexes', () => {
  const { blocked, unblocked } = tracker();
  blocked.unblock('big', 5_000);
  blocked.unblockAll(6_000);
  blocked.setEnabled(false);
  blocked.setEnabled(true);
  blocked.block(evaluation({ ID: 'a', JobID: 'a', EscapedComputedClass: true }));
  blocked.block(evaluation({ ID: 'b', JobID: 'b' }));
  blocked.block(evaluation({ ID: 'c', JobID: 'c', NodeID: 'n' }));
  assert.deepEqual(unblocked, []);
});

test('the number of tracked node classes is bounded, and an evicted class counts as changed', () => {
  const { blocked, unblocked } = tracker();
  for (let i = 0; i <= maxRememberedClasses; i++) blocked.unblock(`class ${i}`, 100 + i);
  const none = Object.fromEntries(
    Array.from({ length: maxRememberedClasses + 1 }, (_, i) => [`class ${i}`, false]),
  );
  blocked.block(evaluation({ ID: 'before', SnapshotIndex: 99, ClassEligibility: none }));
  assert.deepEqual(unblocked, ['before'], 'the class that was forgotten may be one it could use');
  blocked.block(evaluation({ ID: 'after', SnapshotIndex: 100, ClassEligibility: none }));
  assert.deepEqual(unblocked, ['before']);
});

test('a removed evaluation is no longer tracked or unblocked', () => {
  const { blocked, unblocked } = tracker();
  blocked.block(evaluation({ ID: 'a', NodeID: 'n1' }));
  assert.ok(blocked.has('a'));
  blocked.remove('a');
  blocked.remove('never there');
  blocked.unblockNode('n1');
  assert.deepEqual([blocked.has('a'), unblocked], [false, []]);
});

/** Returns a tracker with the queue `a1` to `a3`, and `low` with a lower priority. The first has been unblocked. */
function queues(): ReturnType<typeof tracker> {
  const unblocked: string[] = [];
  const blocked = new BlockedEvals(
    (evaluations) => unblocked.push(...evaluations.map((e) => e.ID)),
    ({ ID }) => ID[0],
  );
  blocked.setEnabled(true);
  for (const ID of ['a3', 'a1', 'a2']) blocked.block(evaluation({ ID, JobID: ID, Priority: 50 }));
  blocked.block(evaluation({ ID: 'low', JobID: 'low', Priority: 10 }));
  blocked.unblock('any', 11);
  assert.deepEqual(unblocked.splice(0), ['a1']);
  return { blocked, unblocked };
}

test('a queue that is due again after each failure does not starve lower priorities', () => {
  const { blocked, unblocked } = queues();
  blocked.unblock('any', 12);
  blocked.block(evaluation({ ID: 'a1', JobID: 'a1', Priority: 50, SnapshotIndex: 11 }));
  assert.deepEqual(unblocked.toSorted(), ['a1', 'low']);
});

test('jobs that take turns at failing do not starve a lower priority', () => {
  const { blocked, unblocked } = tracker();
  const waiting = (ID: string, Priority: number) =>
    evaluation({ ID, JobID: ID, Priority, SnapshotIndex: 11 });
  for (const each of [waiting('one', 50), waiting('two', 50), waiting('low', 40)]) blocked.block(each);
  blocked.unblock('any', 12);
  assert.deepEqual(unblocked.splice(0), ['one', 'two']);
  for (const id of ['one', 'two']) blocked.block(waiting(id, 50));
  assert.deepEqual(unblocked, ['one', 'two', 'low']);
});

test('a retry without an outcome holds up lower priorities only until the periodic check', () => {
  const { blocked, unblocked } = queues();
  blocked.unblockConflicts();
  assert.deepEqual(unblocked, ['low']);
});

test('the last retry of a queue also holds up lower priorities, until it has an outcome', () => {
  for (const hasFailed of [false, true]) {
    const { blocked, unblocked } = queues();
    for (const id of ['a1', 'a2']) blocked.remove(id);
    assert.deepEqual(unblocked.splice(0), ['a2', 'a3']);
    if (hasFailed) blocked.block(evaluation({ ID: 'a3', JobID: 'a3', Priority: 50, SnapshotIndex: 11 }));
    else blocked.remove('a3');
    assert.deepEqual(unblocked, ['low']);
  }
});

test('a queue continues after a retry that has ended, or was placed in part', () => {
  const { blocked, unblocked } = queues();
  blocked.remove('a1');
  assert.deepEqual(unblocked, ['a2']);

  let shape: string | undefined = 'same';
  const other = new BlockedEvals(
    (evaluations) => unblocked.push(...evaluations.map((e) => e.ID)),
    () => shape,
  );
  other.setEnabled(true);
  for (const ID of ['b1', 'b2']) other.block(evaluation({ ID, JobID: ID }));
  other.unblockAll(11);
  shape = undefined;
  other.block(evaluation({ ID: 'b1', JobID: 'b1', SnapshotIndex: 11 }));
  assert.deepEqual(unblocked, ['a2', 'b1', 'b2']);
});

test('whatever the order of retries and freed capacity, nothing that fits keeps waiting', () => {
  for (let seed = 1; seed <= 300; seed++) {
    let state = seed;
    const below = (limit: number): number => {
      state = (state * 48_271) % 2_147_483_647;
      return state % limit;
    };
    // The first character of an ID is the job's size and its shape.
    const sizeOf = ({ ID }: Evaluation): number => Number(ID[0]);
    const woken: Evaluation[] = [];
    const blocked = new BlockedEvals(
      (evaluations) => woken.push(...evaluations),
      ({ ID, Priority }) => `${ID[0]} ${Priority}`,
    );
    blocked.setEnabled(true);
    const all = Array.from({ length: 30 }, (_, at) => {
      const ID = `${1 + below(3)}-${at}`;
      return evaluation({ ID, JobID: ID, JobModifyIndex: at, Priority: below(3) });
    });
    for (const each of all) blocked.block(each);

    let free = 0;
    let index = 10;
    const outcomes: (() => void)[] = [];
    for (let events = 6; events + woken.length + outcomes.length > 0; ) {
      const step = below(4);
      const [next] = step === 0 ? woken.splice(below(woken.length || 1), 1) : [];
      if (next && sizeOf(next) <= free) {
        free -= sizeOf(next);
        outcomes.push(() => blocked.remove(next.ID));
      } else if (next) {
        const failed = { ...next, SnapshotIndex: index };
        outcomes.push(() => blocked.block(failed));
      }
      if (step === 1) outcomes.splice(below(outcomes.length || 1), 1)[0]?.();
      if (step !== 2 || events === 0 || below(4) > 0) continue;
      events -= 1;
      free += below(12);
      blocked.remove(all.filter(({ ID }) => blocked.has(ID))[below(30)]?.ID ?? '');
      blocked.unblock('any', ++index);
    }
    assert.deepEqual(
      all.filter((each) => blocked.has(each.ID) && sizeOf(each) <= free),
      [],
      `seed ${seed}`,
    );
  }
});
