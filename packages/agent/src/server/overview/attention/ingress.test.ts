// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Ingress_Report, make } from '@serai/api';
import { type IngressCertificateRow, ingressNodeAttribute } from '#state';
import { mockNode, TestState, VirtualClock } from '#testing';
import { IngressNodes } from '../../ingress/nodes.ts';
import { dnsProviderIssues, ingressNodeIssues } from './ingress.ts';
import { isIssueActive } from './issue.ts';

test('an ingress node needs attention once its problem has lasted, and until it reports none', async () => {
  const clock = new VirtualClock();
  const state = new TestState();
  const node = mockNode({ Status: 'ready', Attributes: { [ingressNodeAttribute]: 'true' } });
  state.write((tx) => tx.put('nodes', node));
  const reports = new IngressNodes(clock);
  const report = async (Problem: string): Promise<string[]> => {
    await clock.advance(15_000);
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

test("a failing DNS provider is one issue for all its names, without the other challenges' errors", () => {
  const row = (ID: string, problem: string): IngressCertificateRow => {
    const Problem = `dns-01: ${problem}; http-01: the CA reports: refused`;
    const failure: Partial<IngressCertificateRow> = { ID, Problem, ChallengeProblems: { 'dns-01': problem } };
    return { ...failure, FailingSinceMs: 1 } as IngressCertificateRow;
  };
  const denied = 'lego reports: bad authentication';
  const rows = [row('a.test', denied), row('b.test', denied), row('c.test', 'the CA reports: no record')];
  const [issue, other] = dnsProviderIssues('rfc2136', rows);
  assert.deepEqual([issue?.why, other], [denied, undefined]);
  assert.match(`${issue?.what} ${issue?.command}`, /a.test and 1 more .*-dns-credentials/);
});

test('the leader keeps at most 500 unreachable backends of a node', () => {
  const reports = new IngressNodes(new VirtualClock());
  const Unreachable = Object.fromEntries(Array.from({ length: 501 }, (_, at) => [`b${at}`, 'refused']));
  reports.record(make(Ingress_Report.request, { NodeID: 'node', Unreachable }));
  assert.equal(reports.unreachable().size, 500);
});
