// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, TrafficPoint } from '@serai/api';
import { failingRequests, latencyP95 } from './traffic.ts';

/** Judges intervals of 20 seconds, each as `errors/requests` or `-`. Returns the interval in which the errors began. */
function onset(intervals: string, changedMs = 0): number | undefined {
  const all = intervals.split(' ');
  const Traffic = all.flatMap((text, at) => {
    const [Errors = 0, Requests = 0] = text.split('/').map(Number);
    return text === '-' ? [] : make(TrafficPoint, { Group: 'web', Time: at * 20, Requests, Errors });
  });
  const [failing] = failingRequests({ Traffic, Until: all.length * 20 }, changedMs);
  return failing && failing.sinceMs / 20_000;
}

test('requests are failing from a twentieth of errors, since the first of them', () => {
  assert.equal(onset('0/50 0/50 20/50 50/50'), 2);
  assert.equal(onset('0/500 0/500 5/5'), 2);
  assert.equal(onset('0/50 9/50 0/50 9/50 9/50 0/2'), 1);
  assert.equal(onset('9/50 0/50 0/50 0/50 0/50 50/50'), 5);
  assert.equal(onset('1/1 - - - - - 1/1 -'), 0);
});

test('rare errors, a recovery and old errors are no failure', () => {
  assert.equal(onset('4/100 4/100 4/100'), undefined);
  assert.equal(onset('0/5 1/5'), undefined);
  assert.equal(onset('50/50 50/50 0/5'), undefined);
  assert.equal(onset(`50/50${' -'.repeat(15)}`), undefined);
});

test('one good request after a rollback ends the failure, and one error does not', () => {
  assert.equal(onset('10/10 0/1', 15_000), undefined);
  assert.equal(onset('10/10 1/2', 15_000), 0);
  assert.equal(onset('10/10 0/1'), 0);
});

test("one service's errors are not hidden by another's requests", () => {
  const Traffic = [
    make(TrafficPoint, { Group: 'web', Requests: 9_000 }),
    make(TrafficPoint, { Group: 'api', Requests: 10, Errors: 10 }),
  ];
  assert.deepEqual(failingRequests({ Traffic, Until: 20 }), [
    { group: 'api', requests: 10, errors: 10, sinceMs: 0 },
  ]);
});

test('the 95th percentile is interpolated within its bucket', () => {
  assert.equal(latencyP95([90, 0, 0, 0, 10]), 75);
  assert.equal(latencyP95([...Array(11).fill(0), 1]), 10_000);
  assert.equal(latencyP95([0, 0]), undefined);
});
