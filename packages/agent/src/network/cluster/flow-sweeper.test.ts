// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ipv4Text, rangeLayout } from '#model';
import { type FlowPlan, flowsToEnd } from './flow-sweeper.ts';

const range = '10.56.0.0/13';
const source = '10.56.0.4';
const target = '10.56.1.4';
const other = '10.56.2.4';
const destination = ipv4Text(rangeLayout(range).services.first);
const none = new Set<string>();

/** Whether a UDP flow to an instance that has left its name's backends is balanced again. */
function isForgotten(changes: Partial<FlowPlan>, isReplied = true): boolean {
  const flow = { protocol: 'udp', source, sourcePort: '4000', destination, port: '53', target, isReplied };
  const plan: FlowPlan = {
    range,
    callers: new Map([[source, '/netns']]),
    known: new Set([source, target, other]),
    services: new Map([[destination, [other]]]),
    dead: none,
    stale: none,
    vouched: none,
    superseded: none,
    ...changes,
  };
  return flowsToEnd([flow], plan).forget.length > 0;
}

const stale = new Set([target]);

test('a UDP session leaves an instance that is not ready, but not one whose agent merely restarts', () => {
  assert.deepEqual(
    [{}, { stale }, { stale, dead: stale }].map((each) => isForgotten(each)),
    [true, false, true],
  );
});

test('an unanswered UDP sender starts over once its node vouches for it', () => {
  const vouched = new Set([`${source} ${target}`]);
  assert.deepEqual([isForgotten({ stale, vouched }, false), isForgotten({ stale, vouched })], [true, false]);
});
