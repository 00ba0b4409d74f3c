// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { leaveObstacle } from './membership.ts';

test('a server may leave only if the others keep a quorum', () => {
  const obstacle = (live: number, copies: number): string =>
    leaveObstacle({ hasLeader: true, live, copies })?.text ?? '';
  for (const [live, copies] of [
    [2, 2],
    [3, 3],
    [3, 4],
    [4, 5],
    [2, 1],
  ] as const)
    assert.equal(obstacle(live, copies), '', `${live} of ${copies}`);
  assert.match(obstacle(2, 3), /only 1 of the other 2 servers/);
  assert.match(obstacle(3, 5), /only 2 of the other 4 servers/);
  assert.equal(obstacle(1, 1), 'it is the only one');
  assert.equal(leaveObstacle({ hasLeader: true, live: 2, copies: 3 })?.isCutOff, false);
  assert.deepEqual(leaveObstacle({ hasLeader: false, live: 3, copies: 3 }), {
    text: 'the servers have no leader',
    isCutOff: true,
  });
});
