// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Ingress_Report, make } from '@serai/api';
import { ingressNodeAttribute } from '#state';
import { mockNode, TestState, VirtualClock } from '#testing';
import { IngressNodes } from '../../ingress/nodes.ts';
import { ingressNodeIssues } from './ingress.ts';
import { isIssueActive } from './issue.ts';

test('an ingress node needs attention once its problem has lasted, and until it reports none', async () => {
  const clock = new VirtualClock();
  const state = new TestState();
  const node = mockNode({ Status: 'ready', Attributes: { [ingressNodeAttribute]: 'true' } });
  state.write((tx) => tx.put('nodes', node));
  const reports = new IngressNodes(clock);
  const report = async (Problem: string): Promise<string[]> => {
    await clock.advance(20_000);
    reports.record(make(Ingress_Report.request, { NodeID: node.ID, Problem }));
    return ingressNodeIssues(state.snapshot, reports).flatMap((issue) =>
      isIssueActive(issue, clock.nowMs()) ? issue.why : [],
    );
  };
  assert.deepEqual(await report('its agent was stopped'), []);
  assert.deepEqual(await report('port 80 is in use'), []);
  assert.deepEqual(await report('port 80 is in use'), ['port 80 is in use']);
  assert.deepEqual(await report(''), []);
  assert.deepEqual(await report('port 80 is in use'), []);
});
