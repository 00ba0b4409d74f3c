// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { IngressBackend, IngressRoute, make } from '@serai/api';
import { VirtualClock } from '#testing';
import { FailingRoutes, serverErrorReason } from './failures.ts';

const specOf = (ids: readonly string[]): IngressRoute =>
  make(IngressRoute, { Backends: ids.map((AllocID) => make(IngressBackend, { AllocID })) });

function isReportedAfter(next: IngressRoute, reason = serverErrorReason): boolean {
  const failing = new FailingRoutes(new VirtualClock());
  const route = { spec: specOf(['a', 'b']) };
  for (let count = 0; count < 10; count++) failing.failed(route, reason);
  route.spec = next;
  return failing.list().length > 0;
}

test('a service that fails every request stays reported when it loses an instance', () => {
  assert.equal(isReportedAfter(specOf(['b'])), true);
});

test('a change that may have repaired a route ends its report', () => {
  assert.equal(isReportedAfter(specOf(['b', 'c'])), false);
  assert.equal(isReportedAfter({ ...specOf(['b']), Service: 'other' }), false);
  assert.equal(isReportedAfter(specOf(['b']), 'it does not respond'), false);
});

test('one broken page does not make a route fail while another page works', () => {
  const isReported = (failed: (at: number) => string, laterMs = 0): boolean => {
    let nowMs = 0;
    const failing = new FailingRoutes(Object.assign(new VirtualClock(), { monotonicMs: () => nowMs }));
    const route = { spec: specOf(['a']) };
    failing.succeeded(route, '/?page=1');
    nowMs += laterMs;
    for (let at = 0; at < 16; at++) failing.failed(route, serverErrorReason, failed(at));
    return failing.list().length > 0;
  };
  assert.equal(
    isReported((at) => `/broken?try=${at}`),
    false,
  );
  assert.equal(
    isReported(() => '/'),
    true,
  );
  assert.equal(
    isReported((at) => `/page/${at}`),
    true,
  );
  assert.equal(
    isReported(() => '/broken', 400_000),
    true,
  );
});
