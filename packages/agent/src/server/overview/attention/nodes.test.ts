// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { conditionAttributes, DriverInfo, make, serverAttribute } from '@serai/api';
import type { StateReader } from '#state';
import { mockNode } from '#testing';
import { nodeDescriptions } from '../../nodes/node-descriptions.ts';
import { brokenLinkIssues, nodeIssues } from './nodes.ts';

test("a ready node's host conditions need attention, except for open ports", () => {
  const Attributes = conditionAttributes([
    { kind: 'protection', id: 'cgroups', what: 'no memory limits', fix: 'reboot' },
    { kind: 'exposure', id: 'published-ports', what: 'port 80 is open', fix: 'close it' },
  ]);
  assert.deepEqual(
    nodeIssues([mockNode({ Attributes })]).map(({ kind, why, next }) => [kind, why, next]),
    [['node-condition', 'no memory limits', 'on that machine: reboot']],
  );
});

test("a node's failure is a high issue with its own command and age", () => {
  const Attributes = conditionAttributes([
    {
      kind: 'failure',
      id: 'a.b',
      what: 'the disk is full',
      fix: 'delete files',
      command: 'df',
      sinceMs: 5_000,
    },
  ]);
  const [issue] = nodeIssues([mockNode({ Name: 'm3', Attributes })]);
  assert.deepEqual(
    [issue?.severity, issue?.what, issue?.why, issue?.command, issue?.sinceMs],
    ['high', 'Node m3 is unhealthy (a_b)', 'the disk is full; it gets no new allocations', 'df', 5_000],
  );
});

test('unhealthy drivers are grouped by the number of nodes, not of drivers', () => {
  const Drivers = Object.fromEntries([...'abcd'].map((name) => [name, make(DriverInfo, { Detected: true })]));
  const nodes = [1, 2, 3, 4].map((at) => mockNode({ Name: `m${at}`, Drivers }));
  assert.deepEqual(
    nodeIssues(nodes.slice(0, 1)).map(({ what }) => what),
    [...'abcd'].map((name) => `Driver ${name} on node m1 is unhealthy`),
  );
  const [many, ...more] = nodeIssues(nodes);
  assert.deepEqual([many?.what, more], ['4 nodes of datacenter dc1 have an unhealthy driver', []]);
  assert.match(many?.why ?? '', /^m1, m2, m3, m4; /);
});

test('a revoked node is to be removed, not restarted', () => {
  const revoked = { Name: 'm3', Status: 'down', StatusDescription: nodeDescriptions.revoked };
  const [client] = nodeIssues([mockNode(revoked)]);
  const [server] = nodeIssues([mockNode({ ...revoked, Attributes: { [serverAttribute]: 'id' } })]);
  assert.deepEqual([client?.kind, client?.command], ['node-revoked', 'serai node remove m3']);
  assert.doesNotMatch(client?.next ?? '', /restart/);
  assert.deepEqual([client?.severity, server?.severity], ['low', 'high']);
});

test('a broken link is an issue only if its peer is ready and sends heartbeats', () => {
  const Attributes = conditionAttributes([
    { kind: 'operation', id: 'cluster-link', what: 'm1 does not respond', fix: 'allow UDP port 4651' },
  ]);
  const node = mockNode({ Name: 'm2', Attributes });
  const found = (Status: string, State: string, silent = new Map<string, number>()): string[] => {
    const state = { get: () => ({ Paths: [{ NodeID: 'm1', State }] }), node: () => ({ Status }) };
    const links = brokenLinkIssues(state as unknown as StateReader, node, silent);
    return [...nodeIssues([node]), ...links].map(({ what }) => what);
  };
  assert.deepEqual(found('ready', 'broken'), ['Node m2 fails the host check (cluster-link)']);
  assert.deepEqual(found('down', 'broken'), []);
  assert.deepEqual(found('ready', 'broken', new Map([['m1', 1]])), []);
  assert.deepEqual(found('ready', 'connecting'), [], 'the peer has just returned');
});
