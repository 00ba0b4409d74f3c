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
