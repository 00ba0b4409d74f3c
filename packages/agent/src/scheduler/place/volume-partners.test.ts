// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { canonicalizeJob } from '#model';
import { mockNode, mockTask, SchedulerHarness, seraiAttributes } from '#testing';

const { Driver, Config } = mockTask();
const port = { Networks: [{ ReservedPorts: [{ Label: 'http', Value: 80 }] }] };
const on = (RTarget: string): object => ({
  Constraints: [{ LTarget: '${node.unique.id}', Operand: '=', RTarget }],
});
const group = (Name: string, volumes: readonly string[], more: object = {}): object => ({
  Name,
  Volumes: Object.fromEntries(
    volumes.map((name) => [
      name,
      { Type: 'host', Source: `default/${name}`, Create: true, AccessMode: 'single-node-multi-writer' },
    ]),
  ),
  Tasks: [{ Name, Driver, Config }],
  ...more,
});

/** Returns the nodes of the groups. Bin packing prefers `busy`, where port 80 is taken. */
function nodesOf(...TaskGroups: object[]): string[] {
  const harness = new SchedulerHarness();
  const Attributes = { ...mockNode().Attributes, ...seraiAttributes };
  harness.putNodes(mockNode({ ID: 'busy', Attributes }), mockNode({ ID: 'free', Attributes }));
  const proxy = group('proxy', [], { ...port, ...on('busy') });
  harness.evaluate(harness.putJob(canonicalizeJob({ ID: 'proxy', TaskGroups: [proxy] })));
  harness.evaluate(harness.putJob(canonicalizeJob({ ID: 'shop', TaskGroups })));
  return harness.allocsByJob('default', 'shop').map(({ NodeID }) => NodeID);
}

test('a new volume goes to a node that suits all groups that share it', () => {
  assert.deepEqual(nodesOf(group('app', ['a'])), ['busy']);
  assert.deepEqual(nodesOf(group('app', ['a']), group('web', ['a'], port)), ['free', 'free']);
  assert.deepEqual(nodesOf(group('app', ['a']), group('db', ['b'], on('free')), group('web', ['a', 'b'])), [
    'free',
    'free',
    'free',
  ]);
  assert.deepEqual(nodesOf(group('app', ['a']), group('web', ['a'], on('none'))), ['busy']);
});

test('a mount that becomes files starts beside its single writer', () => {
  const harness = new SchedulerHarness();
  harness.putNodes(mockNode({ Attributes: { ...mockNode().Attributes, ...seraiAttributes } }));
  const release = (SeedMode: string, more: object): string[] => {
    const VolumeMounts = [{ Volume: 'a', Destination: '/a', Seed: 'local/a', SeedMode }];
    const app = group('app', ['a'], { Tasks: [{ Name: 'app', Driver, Config, VolumeMounts }], ...more });
    harness.evaluate(harness.putJob(canonicalizeJob({ ID: 'shop', TaskGroups: [app] })));
    return harness.allocsByJob('default', 'shop').map(({ DesiredStatus }) => DesiredStatus);
  };

  const a = { Type: 'host', Source: 'default/a', Create: true, AccessMode: 'single-node-single-writer' };
  assert.deepEqual(release('', { Volumes: { a } }), ['run']);
  for (const { ID } of harness.allocsByJob('default', 'shop')) {
    harness.updateAlloc(ID, { ClientStatus: 'running' });
    harness.setHealth(ID, true);
  }

  assert.deepEqual(release('files', { Update: { Surge: 1 } }), ['run', 'run']);
});
