// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { mockAlloc, mockRegistration } from '#testing';
import { chooseInstances, parseChoice } from './service-endpoints.ts';

const alloc = mockAlloc();
const instances = (count: number) =>
  Array.from({ length: count }, (_, i) => mockRegistration(alloc, { ID: `id-${i}` }));

test('the choose parameter is parsed as a count and a key', () => {
  assert.equal(parseChoice(''), undefined);
  assert.deepEqual(parseChoice('2|me'), { count: 2, key: 'me' });
  assert.deepEqual(parseChoice('10|a|b'), { count: 10, key: 'a|b' });
});

test('a malformed choose parameter is rejected with the expected format', () => {
  for (const text of ['2', '|me', '0|me', '-1|me', 'x|me', '2|', '1e3|me', `1|${'x'.repeat(2_000)}`])
    assert.throws(() => parseChoice(text), /malformed choose parameter.*"<number>\|<key>"/, text);
});

test('no more instances are returned than exist', () => {
  assert.equal(chooseInstances(instances(2), { count: 5, key: 'k' }).length, 2);
  assert.deepEqual(chooseInstances([], { count: 5, key: 'k' }), []);
});

test('different keys are distributed across the instances', () => {
  const first = new Set(
    Array.from({ length: 100 }, (_, i) => chooseInstances(instances(4), { count: 1, key: `k${i}` })[0]?.ID),
  );
  assert.equal(first.size, 4);
});

test('the same key gets the same instances, and removing one does not affect the others', () => {
  fc.assert(
    fc.property(
      fc.integer({ min: 2, max: 12 }),
      fc.integer({ min: 1, max: 4 }),
      fc.string(),
      (n, count, key) => {
        const all = instances(n);
        const chosen = chooseInstances(all, { count, key }).map(({ ID }) => ID);
        assert.deepEqual(
          chooseInstances(all.toReversed(), { count, key }).map(({ ID }) => ID),
          chosen,
        );
        const gone = all.find(({ ID }) => !chosen.includes(ID));
        const rest = all.filter((each) => each !== gone);
        assert.deepEqual(
          chooseInstances(rest, { count, key }).map(({ ID }) => ID),
          chosen,
        );
      },
    ),
  );
});

test('the selection matches that of Nomad 1.11.3 for the same instances', () => {
  const recorded = Object.entries({
    '62db5280-b212-86d4-d7ea-4bab082cf1b8': 28596,
    'a38e4fde-7062-4fe2-430c-794075258d4c': 30622,
    'bde3f677-a2c7-bf39-39f5-ccb0e0050466': 24119,
  }).map(([AllocID, Port]) => ({
    ...mockRegistration(alloc, {
      ID: `_nomad-task-${AllocID}-group-g-svc-p`,
      ServiceName: 'svc',
      Tags: ['t1'],
    }),
    AllocID,
    Port,
    Namespace: 'default',
    Address: '127.0.0.1',
  }));
  assert.deepEqual(
    ['k1', 'k2', 'k3', 'k4', 'k5'].map((key) =>
      chooseInstances(recorded, { count: 2, key })
        .map(({ Port }) => Port)
        .join(),
    ),
    ['28596,30622', '24119,28596', '30622,24119', '28596,30622', '28596,24119'],
  );
});
