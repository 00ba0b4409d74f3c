// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  DrainStrategy,
  make,
  minute,
  Node_UpdateDrain,
  Node_UpdateEligibility,
  Overview_Impact,
  type UpdateStrategy,
} from '@serai/api';
import { must } from '#base';
import { canonicalizeJob } from '#model';
import { type FakeOutcome, mockNode, mockTask, seraiAttributes, TestCluster } from '#testing';

const healthy = { status: 'running', healthy: true } as const;
const unhealthy = { status: 'running', healthy: false } as const;

function jobOf(
  CODE: string,
  Update: Partial<UpdateStrategy>,
  { Count = 1, isCompose = true, MemoryMB = 32 },
) {
  const { Driver, Config } = mockTask();
  const group = {
    Name: 'web',
    Count,
    ...(!Update.Canary && { Run: 'until_success' }),
    Update: { ...Update, AutoRevert: true, ProgressDeadline: 0 },
    Networks: Update.Handover ? [{ Mode: 'cluster', ReservedPorts: [{ Label: 'http', Value: 8080 }] }] : [],
    Tasks: [{ Name: 'web', Driver, Config, Env: { CODE }, Resources: { CPU: 20, MemoryMB } }],
  };
  const Meta = isCompose ? { compose_project: 'shop' } : {};
  return canonicalizeJob({ ID: 'shop', Name: 'shop', Meta, TaskGroups: [group] });
}

/** Runs a service on node `a`, and then adds node `b`. Later allocations are pending until `report`. */
async function start(
  t: TestContext,
  update: Partial<UpdateStrategy>,
  of: { Count?: number; isCompose?: boolean; isAlone?: boolean } = {},
) {
  const cluster = await TestCluster.start(t);
  const resources = must(mockNode().NodeResources, 'resources');
  const Networks = (resources.Networks ?? []).flatMap((each) => [each, { ...each, Mode: 'cluster' }]);
  const Attributes = { ...mockNode().Attributes, ...seraiAttributes };
  const addNode = (Name: string) =>
    cluster.addNode(
      { Name, Attributes, NodeResources: { ...resources, Networks } },
      { outcome: () => ({ status: 'pending' }) },
    );
  const { id: NodeID } = await addNode('a');
  const after = async (work?: Promise<unknown>): Promise<string> => {
    await work;
    await cluster.settle();
    await cluster.advance(2_000, 1_000);
    return cluster
      .live('shop')
      .map(({ Job, NodeName }) => `${Job?.TaskGroups?.[0]?.Tasks?.[0]?.Env?.['CODE']}@${NodeName}`)
      .join(' ');
  };
  const report = (outcome: FakeOutcome, status = 'pending'): Promise<string> => {
    for (const alloc of cluster.live('shop'))
      if (alloc.ClientStatus === status) cluster.nodeOf(alloc).force(alloc.ID, outcome);
    return after();
  };
  const release = (code: string) => after(cluster.run(jobOf(code, update, of)));
  await release('one');
  assert.match(await report(healthy), /^one@a/);
  if (!of.isAlone) await addNode('b');
  return {
    cluster,
    after,
    report,
    release,
    drain: () =>
      after(
        cluster.call(Node_UpdateDrain, { NodeID, DrainStrategy: make(DrainStrategy, { Deadline: minute }) }),
      ),
    cancel: () => after(cluster.call(Node_UpdateDrain, { NodeID, MarkEligible: true })),
    status: () => cluster.state.node(NodeID)?.LastDrain?.Status,
    preview: async (Action = 'drain') =>
      must((await cluster.call(Overview_Impact, { Action, NodeID })).Impact?.Allocations?.[0], 'row'),
  };
}

for (const [mode, update] of Object.entries({ surge: { Surge: 1 }, handover: { Handover: 'ports' } })) {
  test(`${mode}: a drained Compose service serves until its replacement is healthy, also under a new leader`, async (t) => {
    const { cluster, after, drain, report, status, preview } = await start(t, update);
    assert.equal((await preview()).StopsFirst, undefined);
    assert.equal(await drain(), 'one@a one@b');
    assert.equal(await after(cluster.restart()), 'one@a one@b');
    assert.equal(await report(healthy), 'one@b');
    assert.equal(status(), 'complete');
  });

  test(`${mode}: an unhealthy replacement blocks the drain until its deadline`, async (t) => {
    const { cluster, after, drain, report, status, preview } = await start(t, update);
    await drain();
    assert.equal(await report(unhealthy), 'one@a one@b');
    assert.equal((await preview('drain-waits')).WaitsForFailing, 1);
    assert.equal(await after(cluster.advance(60_000)), 'one@b');
    assert.equal(status(), 'complete');
  });

  test(`${mode}: a service that fits nowhere else stops as announced, and returns with its node`, async (t) => {
    const { drain, cancel, status, preview } = await start(t, update, { isAlone: true });
    assert.equal((await preview()).Fate, 'waits');
    assert.equal(await drain(), '');
    assert.equal(status(), 'complete');
    assert.equal(await cancel(), 'one@a');
  });

  test(`${mode}: a canceled drain keeps the old instance`, async (t) => {
    const { cluster, after, drain, cancel, report } = await start(t, update);
    const id = cluster.live('shop')[0]?.ID;
    for (const outcome of [{ status: 'running' }, unhealthy, { status: 'failed' }] as const) {
      assert.equal(await drain(), 'one@a one@b');
      await report(outcome);
      assert.equal(await cancel(), 'one@a');
      assert.equal(await after(cluster.advance(60_000)), 'one@a');
    }
    assert.equal(cluster.live('shop')[0]?.ID, id);
  });

  for (const first of ['drain', 'release'])
    for (const isGood of [true, false])
      test(`${mode}: a drain and a ${isGood ? 'good' : 'bad'} release both end, with the ${first} first`, async (t) => {
        const { cluster, drain, release, report, status } = await start(t, update);
        if (first === 'drain') await drain();
        await release('two');
        assert.equal(await drain(), 'one@a two@b');
        if (!isGood) assert.equal(await report(unhealthy), 'one@a one@b');
        assert.equal(await report(healthy), isGood ? 'two@b' : 'one@b');
        assert.deepEqual([status(), cluster.deployments('shop')[0]?.Status], ['complete', 'successful']);
      });
}

test('replicas move one at a time, and only one stops if they fit nowhere else', async (t) => {
  const { drain, report } = await start(t, { Surge: 2 }, { Count: 2 });
  assert.equal(await drain(), 'one@a one@a one@b');
  assert.equal(await report(healthy), 'one@a one@b one@b');
  assert.equal(await report(healthy), 'one@b one@b');
  const alone = await start(t, { Surge: 2 }, { Count: 2, isAlone: true });
  assert.equal(await alone.drain(), 'one@a');
});

test('the wait ends if the old instance breaks, or if its replacement has finished its work', async (t) => {
  for (const [outcome, of] of [
    [unhealthy, 'running'],
    [{ status: 'complete', event: 'Terminated' }, 'pending'],
  ] as const) {
    const { drain, report, status } = await start(t, { Surge: 1 });
    assert.equal(await drain(), 'one@a one@b');
    await report(outcome, of);
    assert.equal(status(), 'complete', of);
  }
});

test('job files, stop-first services and those that share volumes stop first, as the preview says', async (t) => {
  for (const [update, isCompose] of [
    [{ Surge: 1 }, false],
    [{}, true],
    [{ Handover: 'ports_and_volumes' }, true],
  ] as const) {
    const { drain, preview } = await start(t, update, { isCompose });
    assert.equal((await preview()).StopsFirst, true);
    assert.equal(await drain(), 'one@b');
  }
});

for (const [outcome, isPinned, isNeeded] of [
  ['ends if the database stays down', true, true],
  ['goes on if the database moves', false, true],
  ['goes on if an unrelated service stays down', true, false],
] as const)
  test(`the wait ${outcome}`, async (t) => {
    const { cluster, after, drain, report, status } = await start(t, { Surge: 1 });
    const job = jobOf('one', { Surge: 1 }, {});
    const b = must(cluster.nodes[1], 'node').id;
    const DependsOn = isNeeded ? [{ Name: 'db', Condition: 'started' }] : [];
    const web = { ...must(job.TaskGroups?.[0], 'group'), DependsOn };
    const db = {
      ...must(jobOf('one', {}, {}).TaskGroups?.[0], 'group'),
      Name: 'db',
      Constraints: isPinned ? [{ LTarget: `\${node.unique.name}`, Operand: '=', RTarget: 'a' }] : [],
    };
    await cluster.call(Node_UpdateEligibility, { NodeID: b, Eligibility: 'ineligible' });
    await after(cluster.run({ ...job, TaskGroups: [web, db] }));
    await report(healthy, 'running');
    assert.equal(await report(healthy), 'one@a one@a');
    await cluster.call(Node_UpdateEligibility, { NodeID: b, Eligibility: 'eligible' });
    await drain();
    assert.equal(status(), isPinned && isNeeded ? 'complete' : 'draining');
  });

for (const [what, Surge, next] of [
  ['new code that starts first', 1, jobOf('two', { Surge: 1 }, {})],
  ['new code that stops first', 0, jobOf('two', { Surge: 0 }, {})],
  ['an in-place change', 0, jobOf('one', { Surge: 0, MaxParallel: 2 }, {})],
] as const)
  test(`a release during a drain's migration waits for that replacement: ${what}`, async (t) => {
    const { cluster, after, report } = await start(t, { Surge });
    // The drainer has marked it, but the scheduler has not run yet.
    await cluster.server.context.writes.write('mark', (tx) => {
      const alloc = must(cluster.live('shop')[0], 'allocation');
      const DesiredTransition = { ...alloc.DesiredTransition, Migrate: true, Surge: Surge > 0 };
      tx.put('allocs', { ...alloc, DesiredTransition });
    });
    await after(cluster.run(next));
    const deployment = () => cluster.state.list('deployments').find(({ JobVersion }) => JobVersion === 1);
    assert.equal(deployment()?.TaskGroups?.['web']?.DesiredTotal, 1);
    await report(unhealthy);
    assert.equal(deployment()?.Status, 'failed');
    assert.match(await report(healthy), /^one@.$/);
  });

for (const returns of [true, false])
  test(`a drained service serves until its only destination ${returns ? 'has restarted' : 'is down'}`, async (t) => {
    const { cluster, after } = await start(t, { Surge: 1 });
    const a = must(cluster.nodes[0], 'node');
    const b = must(cluster.nodes[1], 'node');
    b.silent = true;
    cluster.server.context.heartbeats.reset(b.id, 'restarting');
    const drain = { NodeID: a.id, DrainStrategy: make(DrainStrategy, { Deadline: 60 * minute }) };
    assert.equal(await after(cluster.call(Node_UpdateDrain, drain)), 'one@a');
    b.silent = !returns;
    if (returns) await cluster.advance(30_000);
    else await cluster.until(() => cluster.state.node(b.id)?.Status === 'down', 600_000);
    assert.equal(await after(), returns ? 'one@a one@b' : '');
  });

test('a canary that fits nowhere does not keep the old version from being placed', async (t) => {
  const { cluster, after, drain } = await start(t, { Canary: 1 }, { isCompose: false });
  const huge = jobOf('two', { Canary: 1 }, { isCompose: false, MemoryMB: 1_000_000 });
  assert.equal(await after(cluster.run(huge)), 'one@a');
  assert.equal(await drain(), 'one@b');
});
