// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AllocDeploymentStatus, type Job, make, type Node } from '@serai/api';
import { must } from '#base';
import { canonicalizeJob, validateJob } from '#model';
import { mockAlloc, mockNode, mockTask, SchedulerHarness, seraiAttributes } from '#testing';
import { hostVolumeError } from './feasible/host-volumes.ts';
import { evaluateNodePlan } from './node-plan.ts';

function jobOf(
  CODE: string,
  { Handover = 'ports', MemoryMB = 32, hasVolume = false, ID = 'shop', Mode = 'cluster' } = {},
): Job {
  const { Driver, Config } = mockTask();
  const data = { Name: 'data', Type: 'host', Source: 'data', AccessMode: 'single-node-single-writer' };
  const group = {
    Name: 'web',
    Update: Handover ? { Handover } : {},
    Networks: [{ Mode, ReservedPorts: [{ Label: 'http', Value: 8080 }] }],
    Volumes: hasVolume ? { data } : {},
    Tasks: [{ Name: 'web', Driver, Config, Env: { CODE }, Resources: { CPU: 20, MemoryMB } }],
  };
  return canonicalizeJob({ ID, Name: ID, TaskGroups: [group] });
}

function nodeOf(ID: string, runsSerai: boolean): Node {
  const node = mockNode({ ID });
  const resources = must(node.NodeResources, 'resources');
  const networks = resources.Networks ?? [];
  return {
    ...node,
    Attributes: { ...node.Attributes, ...(runsSerai && seraiAttributes) },
    NodeResources: {
      ...resources,
      Networks: networks.flatMap((each) => [each, { ...each, Mode: 'cluster' }]),
    },
    HostVolumes: { data: { Name: 'data', Path: '/data', ReadOnly: false, ID: '' } },
  };
}

/** Runs a job on node `a`, and then adds the empty node `b`. */
function start(first: Job, { runsSerai = true } = {}) {
  const harness = new SchedulerHarness();
  const live = () => harness.allocs.filter(({ DesiredStatus }) => DesiredStatus === 'run');
  const list = (): string[] =>
    live()
      .map(({ Job: job, NodeID }) => `${job?.TaskGroups?.[0]?.Tasks?.[0]?.Env?.['CODE']}@${NodeID}`)
      .sort();
  let current = first;
  const run = (job: Job): string[] => {
    current = harness.putJob(job);
    harness.evaluate(current);
    return list();
  };
  const report = (Healthy: boolean): string[] => {
    const DeploymentStatus = make(AllocDeploymentStatus, { Healthy });
    for (const { ID } of live().filter(({ ClientStatus }) => ClientStatus === 'pending'))
      harness.updateAlloc(ID, { ClientStatus: 'running', DeploymentStatus });
    harness.evaluate(current);
    return list();
  };
  harness.putNodes(nodeOf('a', runsSerai));
  run(first);
  assert.deepEqual(report(true), ['one@a']);
  harness.putNodes(nodeOf('b', true));
  return { run, report, live };
}

test('a new allocation starts beside the old one, which stops once that is healthy', () => {
  const { run, report } = start(jobOf('one'));
  assert.deepEqual(run(jobOf('two')), ['one@a', 'two@a']);
  assert.deepEqual(run(jobOf('three')), ['one@a', 'three@a']);
  assert.deepEqual(report(true), ['three@a']);
});

test('adding a handover, and going back from one that failed, keeps the allocation', () => {
  const plain = jobOf('one', { Handover: '' });
  const { run, report, live } = start(plain);
  const ids = (): string[] => live().map(({ ID }) => ID);
  const before = ids();
  run(jobOf('one'));
  run(jobOf('two'));
  assert.deepEqual(report(false), ['one@a', 'two@a']);
  run(plain);
  assert.deepEqual(ids(), before);
});

test('the old allocation stops first without the setting, on a Nomad client, or without capacity for both', () => {
  assert.equal(start(jobOf('one')).run(jobOf('two', { Handover: '' })).length, 1);
  assert.deepEqual(start(jobOf('one'), { runsSerai: false }).run(jobOf('two')), ['two@a']);
  const large = { MemoryMB: 5_000 };
  assert.deepEqual(start(jobOf('one', large)).run(jobOf('two', large)), ['two@a']);
});

test('a single-writer volume is shared only on request', () => {
  const after = (Handover: string): string[] =>
    start(jobOf('one', { hasVolume: true })).run(jobOf('two', { hasVolume: true, Handover }));
  assert.deepEqual(after('ports'), ['two@a']);
  assert.deepEqual(after('ports_and_volumes'), ['one@a', 'two@a']);
});

test("Nomad's client never has two writers of a single-writer volume", () => {
  const job = jobOf('one', { hasVolume: true, Handover: 'ports_and_volumes' });
  const { TaskGroups } = job;
  const user = { job, group: must(TaskGroups?.[0], 'group'), name: 'shop.web[0]' };
  const others = [mockAlloc({ Job: job, TaskGroup: 'web', Name: user.name, NodeID: 'a' })];
  const errorOn = (runsSerai: boolean) =>
    hostVolumeError(new SchedulerHarness(), user, { node: nodeOf('a', runsSerai), others });
  assert.equal(errorOn(true), undefined);
  assert.ok(errorOn(false));
});

test('no other job, namespace or replica gets the port', () => {
  const { run, live } = start(jobOf('one'));
  run(jobOf('two'));
  const old = must(live()[0], 'old');
  const next = must(live()[1], 'new');
  const job = must(next.Job, 'job');
  const fits = (change: Partial<typeof next>): boolean =>
    evaluateNodePlan(
      { node: () => nodeOf('a', true), allocsByNode: () => [old] },
      {
        nodeAllocation: new Map([['a', [{ ...next, ...change }]]]),
        nodeUpdate: new Map(),
        nodePreemptions: new Map(),
      },
      'a',
    ).fits;
  const changes = [
    {},
    { Name: 'shop.web[1]' },
    { Job: { ...job, ID: 'x' } },
    { Job: { ...job, Namespace: 'x' } },
  ];
  assert.deepEqual(changes.map(fits), [true, false, false, false]);
  assert.deepEqual(run(jobOf('x', { ID: 'other' })), ['one@a', 'two@a', 'x@b']);
});

test('a handover needs the cluster network and a known value', () => {
  assert.match(validateJob(jobOf('one', { Mode: 'bridge' })).errors.join(), /network mode "cluster"/);
  assert.match(validateJob(jobOf('one', { Handover: 'yes' })).errors.join(), /must be "ports" or/);
});
