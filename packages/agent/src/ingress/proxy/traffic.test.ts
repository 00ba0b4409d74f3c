// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Route } from './route-table.ts';
import { TrafficCounter } from './traffic.ts';

test('a canceled request is an error only if the backend has left it waiting', () => {
  const route = { spec: { Namespace: 'dev', JobID: 'shop', Service: 'web' } } as Route;
  const counter = new TrafficCounter();
  counter.count(route, 0, 300);
  counter.count(route, 0, 15_000);
  counter.count(route, 200, 15_000);
  assert.deepEqual(
    counter.take().map(({ Requests, Errors }) => [Requests, Errors]),
    [[3, 1]],
  );
});
