// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorRate, erroringInstances } from './error-rate.ts';

/** Returns the reported percentage after requests that succeed (`.`) or fail (`x`). */
function reported(requests: string, { everyMs = 1_000, laterMs = 0 } = {}): number | undefined {
  const rate = new ErrorRate();
  let nowMs = 0;
  for (const request of requests) {
    nowMs += everyMs;
    rate.count(request === 'x', nowMs);
  }
  const problem = erroringInstances([{ errorRate: rate }], nowMs + laterMs)[0]?.[1];
  return problem === undefined ? undefined : Number.parseInt(problem, 10);
}

test('a steady share of errors is reported from a twentieth, at any request rate', () => {
  for (const everyMs of [1, 100, 2_000]) {
    assert.equal(reported('.....x....'.repeat(500), { everyMs }), 10);
    assert.equal(reported(`${'.'.repeat(49)}x`.repeat(500), { everyMs }), undefined);
  }
});

test('three errors are reported, and two are not', () => {
  assert.equal(reported(''), undefined);
  assert.equal(reported('xx'), undefined);
  assert.equal(reported('xxx'), 100);
});

test('hours of good requests hide new errors for only a few seconds', () => {
  assert.equal(reported('.'.repeat(100_000) + '.x'.repeat(15), { everyMs: 100 }), 9);
});

test('errors end soon after many good requests, and late without them', () => {
  assert.equal(reported('xxx.'), 75);
  assert.equal(reported('xxx.', { laterMs: 30_000 }), 75);
  assert.equal(reported(`xxx${'.'.repeat(20)}`, { laterMs: 11_000 }), undefined);
  assert.equal(reported('xxx', { laterMs: 290_000 }), 100);
  assert.equal(reported('xxx', { laterMs: 310_000 }), undefined);
});

test('errors that are hours apart do not add up', () => {
  assert.equal(reported('x.x.x', { everyMs: 3_600_000 }), undefined);
});

test("errors that are spread over a route's instances add up", () => {
  const instances = [0, 1, 2].map(() => ({ errorRate: new ErrorRate() }));
  for (const [at, request] of [...`${'.'.repeat(67)}xxxxx`].entries())
    instances[at % 3]?.errorRate.count(request === 'x', at);
  assert.deepEqual(
    erroringInstances(instances, 100).map(([, problem]) => Number.parseInt(problem, 10)),
    [8, 8],
  );
});
