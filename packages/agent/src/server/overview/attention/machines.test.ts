// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  conditionAttributes,
  HostVolume,
  make,
  type Node,
  type NodeCondition,
  serverAttribute,
  VolumeMount,
  VolumeRequest,
} from '@serai/api';
import { mockJob, mockTaskGroup, TestCluster } from '#testing';
import type { ServerReport } from '../../cluster/server-reports.ts';
import { unavailableVolume } from '../placement/unavailable-volume.ts';
import type { Issue } from './issue.ts';
import { heldVolumes, oneIssuePerMachine } from './machines.ts';
import { nodeIssues } from './nodes.ts';
import { serverIssues } from './servers.ts';

/** The third of three servers, whose node holds a volume. */
async function machine(t: TestContext) {
  const cluster = await TestCluster.start(t);
  const { node } = await cluster.addNode({ Name: 'm3' });
  const { writes } = cluster.server.context;
  const change = (fields: Partial<Node>) =>
    writes.write('test', (tx) => tx.put('nodes', { ...(tx.node(node.ID) ?? node), ...fields }));
  const Attributes = { ...node.Attributes, [serverAttribute]: '3' };
  await change({ Attributes });
  const volume = { ID: 'ab120000-0000-4000-8000-000000000000', Namespace: 'default', Name: 'data' };
  await writes.write('test', (tx) =>
    tx.put('hostVolumes', make(HostVolume, { ...volume, NodeID: node.ID, State: 'ready' })),
  );
  const issues = (ofNode: Partial<Node>, ofServer: Partial<ServerReport>): Issue[] => {
    const reports = ['1', '2', '3'].map((id) => ({
      id,
      name: `m${id}`,
      conditions: [],
      downSinceMs: undefined,
      ...(id === '3' ? ofServer : {}),
    }));
    const view = { region: 'west', runsEtcd: true, noQuorumSinceMs: undefined, isRevoked: () => false };
    return oneIssuePerMachine(cluster.state, [
      ...nodeIssues([{ ...node, Status: 'ready', Attributes, ...ofNode }]),
      ...serverIssues({ ...view, reports }),
    ]);
  };
  return { cluster, node, change, issues };
}

test('a machine that is off is one issue, which says how to start it and what it holds', async (t) => {
  const { cluster, issues } = await machine(t);
  const [issue, ...more] = issues({ Status: 'down' }, { downSinceMs: 1 });
  assert.deepEqual([issue?.what, issue?.command, more], ['Node m3 is down', 'serai up', []]);
  assert.match(issue?.next ?? '', /^start .* gone for good.*serai node remove m3/);
  const why = (isShown: boolean): string =>
    issue?.detail?.({
      placement: () => ({ why: '', next: '' }),
      volumesOn: heldVolumes(cluster.state, () => isShown),
    }).why ?? '';
  assert.match(why(true), /2 of 3 servers are healthy.*It holds volume data \(no backup\)$/);
  assert.doesNotMatch(why(false), /volume/, 'the reader may not see its namespace');
  // Whichever is noticed first, it is the same alert.
  assert.ok(issue?.cause);
  assert.equal(issues({}, { downSinceMs: 1 })[0]?.cause, issue.cause);
  assert.equal(issues({ Status: 'down' }, {})[0]?.cause, issue.cause);
});

test('a full disk is one issue, and what it breaks stays the same alert', async (t) => {
  const { issues } = await machine(t);
  const failure = (id: string): NodeCondition => ({ id, kind: 'failure', what: id, fix: `fix ${id}` });
  const [issue, ...more] = issues(
    { Attributes: conditionAttributes([failure('alloc-disk')]) },
    { conditions: ['etcd', 'audit-log', 'disk'].map(failure) },
  );
  assert.deepEqual(
    [issue?.what, issue?.next, more],
    ['Server m3 is unhealthy (disk)', 'on that machine: fix disk', []],
  );
  assert.equal(issues({}, { conditions: [failure('audit-log')] })[0]?.cause, issue?.cause);
});

test('a group whose volume is on a drained node is told to move it', async (t) => {
  const { cluster, node, change } = await machine(t);
  const Volumes = { data: make(VolumeRequest, { Name: 'data', Type: 'host', Source: 'data' }) };
  const group = mockTaskGroup({ Count: 1, Volumes });
  const VolumeMounts = [make(VolumeMount, { Volume: 'data', Destination: '/data' })];
  const Tasks = (group.Tasks ?? []).map((task) => ({ ...task, VolumeMounts }));
  const job = mockJob({ ID: 'db', TaskGroups: [{ ...group, Tasks }] });
  await cluster.server.context.writes.write('test', (tx) => tx.put('jobs', job));
  const ways = [
    { kind: 'constraint', text: 'volume data is on another node', nodes: 2, only: 2, node },
  ] as const;
  const explain = (showsNodes: boolean) =>
    unavailableVolume({ state: cluster.state, job, group }, { free: 0, ways, obstacles: ways }, showsNodes);
  assert.equal(explain(true), undefined);
  await change({ SchedulingEligibility: 'ineligible' });
  assert.deepEqual(
    [explain(true)?.why, explain(true)?.command],
    ['volume data is on node m3, which is ineligible', 'serai volume move -namespace=default ab120000'],
  );
  assert.doesNotMatch(explain(false)?.why ?? '', /m3/);
});
