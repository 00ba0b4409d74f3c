// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import type { Event } from './event.ts';
import { type EventScope, eventFilter, maxTopicKeys, maxTopics } from './event-filter.ts';

const scope = (namespace: string): EventScope => ({
  visible: (event) => namespace === '*' || event.namespace === namespace,
  view: () => namespace,
});

function event(fields: Partial<Event>): Event {
  return {
    topic: 'Job',
    type: 'JobRegistered',
    key: 'web',
    namespace: 'default',
    filterKeys: null,
    payload: () => ({}),
    ...fields,
  };
}

const alloc = event({ topic: 'Allocation', key: 'a1', filterKeys: ['web', ''] });
const node = event({ topic: 'Node', key: 'n1', namespace: '' });

function lets(
  topics: Readonly<Record<string, readonly string[]>> | null,
  of: Event,
  namespace = 'default',
): boolean {
  return eventFilter(topics, scope(namespace)).matches(of);
}

test('no topics and the wildcard topic both match all events', () => {
  for (const topics of [null, {}, { '*': ['*'] }, { '*': [] }])
    assert.deepEqual([lets(topics, event({})), lets(topics, alloc), lets(topics, node)], [true, true, true]);
});

test('a topic matches its own events', () => {
  assert.equal(lets({ Job: ['*'] }, event({})), true);
  assert.equal(lets({ Job: ['*'] }, alloc), false);
  assert.equal(lets({ Job: ['*'], Node: ['*'] }, node), true);
  assert.equal(lets({ Unheard: ['*'] }, node), false);
});

test("a key matches the object's key or one of its filter keys", () => {
  assert.equal(lets({ Allocation: ['a1'] }, alloc), true);
  assert.equal(lets({ Allocation: ['web'] }, alloc), true);
  assert.equal(lets({ Allocation: ['other', 'web'] }, alloc), true);
  assert.equal(lets({ Allocation: ['other'] }, alloc), false);
  assert.equal(lets({ '*': ['web'] }, alloc), true);
  assert.equal(lets({ '*': ['web'] }, node), false);
});

test('an empty filter key matches nothing', () => {
  assert.equal(lets({ Allocation: [''] }, alloc), false);
});

test('a wildcard key applies even alongside other keys', () => {
  assert.equal(lets({ Allocation: ['other', '*'] }, alloc), true);
});

test('a filter matches events in its namespace, in all for the wildcard, and events without a namespace', () => {
  assert.equal(lets(null, event({}), 'other'), false);
  assert.equal(lets(null, event({}), '*'), true);
  assert.equal(lets(null, node, 'other'), true);
});

test('Object.prototype property names are treated as ordinary topics and keys', () => {
  assert.equal(lets({ constructor: ['*'] }, event({})), false);
  assert.equal(lets({ Job: ['__proto__'] }, event({})), false);
});

test('too many topics or keys are rejected', () => {
  const topics = Object.fromEntries(Array.from({ length: maxTopics + 1 }, (_, i) => [`t${i}`, ['*']]));
  assert.throws(() => eventFilter(topics, scope('default')), /may name 64 topics, not 65/);
  const keys = Array.from({ length: maxTopicKeys + 1 }, (_, i) => `k${i}`);
  assert.throws(() => eventFilter({ Job: keys }, scope('default')), /may name 1024 keys, not 1025/);
});

test('filters with the same signature match the same events', () => {
  const names = fc.constantFrom('Job', 'Allocation', '*', 'web', 'a1');
  const topics = fc.dictionary(names, fc.array(names, { maxLength: 3 }), { maxKeys: 3 });
  const namespace = fc.constantFrom('default', '*', 'other');
  fc.assert(
    fc.property(topics, topics, namespace, namespace, (a, b, inA, inB) => {
      const one = eventFilter(a, scope(inA));
      const two = eventFilter(b, scope(inB));
      if (one.signature !== two.signature) return;
      for (const each of [event({}), alloc, node]) assert.equal(one.matches(each), two.matches(each));
    }),
  );
  assert.equal(
    eventFilter({ Job: ['b', 'a'], Node: ['*'] }, scope('x')).signature,
    eventFilter({ Node: [], Job: ['a', 'b'] }, scope('x')).signature,
  );
});
