// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type RouteFreshness, readyResponse } from './ready.ts';

const cases: readonly (readonly [string, RouteFreshness, reachable: number, unreachable: number, number])[] =
  [
    ['the only app has crashed', 'current', 0, 1, 200],
    ['the quorum is lost', 'no-servers', 2, 0, 200],
    ['the quorum is lost, and so are all apps but one', 'no-servers', 1, 2, 200],
    ['the quorum is lost, and nothing is published', 'no-servers', 0, 0, 200],
    ['the node is cut off from the servers and all instances', 'no-servers', 0, 2, 503],
    ['the agent is down', 'agent-down', 2, 0, 200],
    ['the agent is down, and one of two sites has moved', 'agent-down', 1, 1, 503],
  ];

for (const [name, freshness, reachableRoutes, unreachableRoutes, status] of cases)
  test(`load balancers get ${status} if ${name}`, () => {
    const node = { isStopping: false, isDrained: false, hasExpired: false };
    assert.equal(readyResponse({ ...node, freshness, reachableRoutes, unreachableRoutes }).status, status);
  });
