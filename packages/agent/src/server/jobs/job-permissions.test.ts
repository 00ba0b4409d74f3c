// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DriverInfo, isolationAttribute, make, SentinelPolicy, VolumeRequest } from '@serai/api';
import type { Action } from '#acl';
import { mockAlloc, mockJob, mockNode, mockTask, mockTaskGroup, TestCluster } from '#testing';
import { requireExecPermissions, requireUserPermissions } from './job-permissions.ts';

/**
 * Returns the additional permissions that exec into a task requires, given the attributes that the node reports for its
 * driver.
 */
function asked(attributes: Readonly<Record<string, string>> | undefined, taskName = 't'): readonly Action[] {
  const driver = 'some';
  const group = mockTaskGroup({ Name: 'g', Tasks: [mockTask({ Name: 't', Driver: driver })] });
  const alloc = mockAlloc({ TaskGroup: 'g', Job: mockJob({ TaskGroups: [group] }) });
  const info = attributes && make(DriverInfo, { Attributes: attributes, Detected: true, Healthy: true });
  const node = mockNode({ Drivers: info ? { [driver]: info } : {} });
  const actions: Action[] = [];
  requireExecPermissions({ demand: (action) => actions.push(action) }, { alloc, node, taskName });
  return actions;
}

test('exec into a task requires alloc-node-exec unless the node reports that the driver isolates tasks', () => {
  const node = [{ on: 'namespace', namespace: 'default', capability: 'alloc-node-exec' }];
  const isolation = isolationAttribute('some');
  assert.deepEqual(asked({ [isolation]: 'chroot' }), []);
  assert.deepEqual(asked({ [isolation]: 'image' }), []);
  assert.deepEqual(asked({ [isolation]: 'none' }), node);
  assert.deepEqual(asked({}), node, 'an older client');
  assert.deepEqual(asked(undefined), node, 'a driver that the node does not have');
  assert.deepEqual(asked({ [isolation]: 'image' }, 'other'), node, 'a task that the job does not have');
});

test("exec into a Nomad client's containers needs no alloc-node-exec, although it reports no isolation", () => {
  const isDemanded = (Driver: string, Attributes: Record<string, string>): boolean => {
    const group = mockTaskGroup({ Name: 'g', Tasks: [mockTask({ Name: 't', Driver })] });
    const alloc = mockAlloc({ TaskGroup: 'g', Job: mockJob({ TaskGroups: [group] }) });
    const node = { ...mockNode({ Drivers: { [Driver]: make(DriverInfo, { Detected: true }) } }), Attributes };
    const actions: Action[] = [];
    requireExecPermissions({ demand: (action) => actions.push(action) }, { alloc, node, taskName: 't' });
    return actions.length > 0;
  };
  const linux = { 'kernel.name': 'linux' };
  for (const driver of ['docker', 'exec', 'java', 'podman']) assert.equal(isDemanded(driver, linux), false);
  assert.equal(isDemanded('raw_exec', linux), true);
  assert.equal(isDemanded('java', { 'kernel.name': 'darwin' }), true);
  assert.equal(isDemanded('exec', { ...linux, 'serai.version': '0.6.0' }), true);
});

test('exec into a raw_exec task needs no alloc-node-exec only if its job is confined and its node confines', () => {
  const isDemanded = (Driver: string, ConfinedAs: number, confines: string): boolean => {
    const group = mockTaskGroup({ Name: 'g', Tasks: [mockTask({ Name: 't', Driver })] });
    const alloc = mockAlloc({ TaskGroup: 'g', Job: mockJob({ TaskGroups: [group], ConfinedAs }) });
    const node = mockNode({ Attributes: { 'driver.raw_exec.confines': confines } });
    const actions: Action[] = [];
    requireExecPermissions({ demand: (action) => actions.push(action) }, { alloc, node, taskName: 't' });
    return actions.length > 0;
  };
  assert.equal(isDemanded('raw_exec', 7, 'true'), false);
  assert.deepEqual(
    [isDemanded('raw_exec', 0, 'true'), isDemanded('raw_exec', 7, ''), isDemanded('qemu', 7, 'true')],
    [true, true, true],
  );
});

test('choosing a user takes the permissions for the volumes, and passes the Sentinel policies', async (t) => {
  const cluster = await TestCluster.start(t);
  const Policy = 'main = rule { job.task_groups[0].tasks[0].user != "0" }';
  await cluster.server.context.writes.write('add policy', (tx) =>
    tx.put(
      'sentinelPolicies',
      make(SentinelPolicy, { Name: 'no-root', EnforcementLevel: 'soft-mandatory', Policy }),
    ),
  );
  const Volumes = { keys: make(VolumeRequest, { Type: 'host', Source: 'keys' }) };
  const group = mockTaskGroup({
    Name: 'g',
    Volumes,
    Tasks: [mockTask({ Name: 't', Driver: 'docker', User: '1000' })],
  });
  const alloc = mockAlloc({ TaskGroup: 'g', Job: mockJob({ TaskGroups: [group] }) });
  const actions: Action[] = [];
  const guard = { caller: { id: 'someone' } as never, demand: (action: Action) => actions.push(action) };
  const choose = (user: string): void =>
    requireUserPermissions(
      guard,
      { alloc, node: mockNode(), taskName: 't', user },
      { state: cluster.state, nowMs: 0 },
    );
  choose('7');
  assert.deepEqual(actions.at(-1), { on: 'host-volume', name: 'keys', capability: 'mount-readwrite' });
  assert.throws(() => choose('0'), /no-root/);
});
