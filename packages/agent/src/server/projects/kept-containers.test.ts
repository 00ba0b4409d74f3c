// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  type Allocation,
  DrainStrategy,
  make,
  Node_GetOutdatedContainers,
  Node_UpdateDrain,
  Node_UpdateEligibility,
  Project_Control,
  Project_Down,
  Project_RemoveContainers,
  Project_Scale,
  type ReleaseOptions,
  System_GarbageCollect,
} from '@serai/api';
import { must } from '#base';
import { mockJob, mockProjectJob, TestCluster, TestProject } from '#testing';

const JobID = 'shop';

async function start(t: TestContext, web: object = {}) {
  const cluster = await TestCluster.start(t);
  const project = await new TestProject(cluster).addNode();
  const release = (code: string, options: ReleaseOptions = {}) =>
    project.ends(
      project.submit(mockProjectJob(code, { web }), 'a', options),
      code === 'bad' ? 'failed' : undefined,
    );
  await release('one');

  /** Whether the servers tell an allocation's node to remove its containers. */
  const isOutdated = async (alloc: Allocation): Promise<boolean> => {
    const FirstAllocations = [must(alloc.FirstAllocation, 'first allocation')];
    const { ID: NodeID, SecretID: AuthToken } = cluster.nodeOf(alloc).node;
    const reply = cluster.call(Node_GetOutdatedContainers, {
      NodeID,
      AuthToken,
      FirstAllocations,
      MinQueryIndex: 1,
      MaxQueryTime: 1e9,
    });
    await cluster.advance(3_000, 500);
    return ((await reply).FirstAllocations ?? []).length > 0;
  };
  return {
    cluster,
    project,
    release,
    isOutdated,
    control: (Action: string, status?: string) =>
      project.ends(cluster.call(Project_Control, { JobID, Action, Services: [] }), status),
    setEligibility: (NodeID: string, Eligibility: string) =>
      cluster.call(Node_UpdateEligibility, { NodeID, Eligibility }),
    live: (index = 0) =>
      must(
        cluster.live(JobID).find(({ Name }) => Name.endsWith(`[${index}]`)),
        'allocation',
      ),
  };
}

const surges = { Update: { AutoRevert: true, ProgressDeadline: 0, Surge: 1 } };

test('an instance keeps its node and containers through a restart, a stop and a garbage collection', async (t) => {
  const { cluster, project, release, control, live, isOutdated } = await start(t, surges);
  const first = live();
  assert.equal(first.FirstAllocation, first.ID);
  for (let added = 0; added < 4; added++) await project.addNode();
  const seen = new Set([first.ID]);
  const assertKept = (allocations: number): void => {
    assert.equal(seen.add(live().ID).size, allocations);
    assert.deepEqual([live().FirstAllocation, live().NodeID], [first.ID, first.NodeID]);
  };

  await control('restart');
  assertKept(2);
  assert.equal(live().PreviousAllocation, first.ID, 'the old instance stops first');
  for (const resume of [() => control('start'), () => release('one')]) {
    await control('stop');
    await cluster.call(System_GarbageCollect, {});
    await project.idle();
    assert.equal(await isOutdated(first), false);
    await resume();
    assertKept(seen.size + 1);
  }
  await cluster.restart();
  assertKept(4);
});

test('the containers of a failed release are removed, and those that kept serving stay', async (t) => {
  const { cluster, release, control, live, isOutdated } = await start(t, surges);
  const first = live();
  await release('bad');
  const failed = must(
    cluster.state.allocsByJob('default', JobID).find(({ ID }) => ID !== first.ID),
    'allocation',
  );
  await control('stop');
  assert.deepEqual([await isOutdated(first), await isOutdated(failed)], [false, true]);
  await control('start');
  assert.equal(live().FirstAllocation, first.ID);
});

test('no allocation gets the containers of another definition, and their node removes them', async (t) => {
  const { cluster, project, release, control, live, isOutdated } = await start(t);
  const down = (Purge: boolean) => project.ends(cluster.call(Project_Down, { JobID, Purge }));
  const remove = async () => (await cluster.call(Project_RemoveContainers, { JobID })).Services;
  const changes: Record<string, (old: Allocation) => Promise<unknown>> = {
    'a changed release': () => release('two'),
    '--force-recreate': () => release('two', { RecreatedGroups: ['web'] }),
    'a changed value': () => project.release('two', 'b'),
    'a change while stopped': () => control('stop').then(() => release('one')),
    '--force-recreate while stopped': () =>
      control('stop').then(() => release('one', { RecreatedGroups: ['web'] })),
    rm: async (old) => {
      assert.deepEqual(await remove(), [], 'a running container stays');
      await control('stop');
      assert.deepEqual([await remove(), await remove(), await isOutdated(old)], [['web'], [], true]);
      await control('start');
    },
    down: async (old) => {
      await control('stop');
      await down(false);
      assert.equal(await isOutdated(old), true);
      await release('one');
    },
    'a new project with the same name': () => down(true).then(() => release('one')),
    'a move': async ({ NodeID }) => {
      await project.addNode();
      await cluster.call(Node_UpdateDrain, { NodeID, DrainStrategy: make(DrainStrategy, { Deadline: -1 }) });
      await project.idle();
    },
  };
  for (const [name, change] of Object.entries(changes)) {
    const old = live();
    await change(old);
    assert.notEqual(live().ID, old.ID, name);
    assert.deepEqual([live().FirstAllocation, await isOutdated(old)], [live().ID, true], name);
  }
});

test('each replica has its own containers, until it is scaled away', async (t) => {
  const { cluster, project, control, live, isOutdated } = await start(t);
  const scale = (web: number) => project.ends(cluster.call(Project_Scale, { JobID, Counts: { web } }));
  await scale(2);
  const before = [live(0), live(1)] as const;
  await control('stop');
  await control('start');
  assert.deepEqual(
    [live(0).FirstAllocation, live(1).FirstAllocation],
    before.map(({ ID }) => ID),
  );
  await scale(1);
  assert.deepEqual([await isOutdated(before[0]), await isOutdated(before[1])], [false, true]);
});

test('migrations and ordinary jobs keep no containers', async (t) => {
  const { cluster, project } = await start(t);
  await project.ends(project.submit(mockProjectJob('two', { migrates: true })));
  const job = await cluster.run(mockJob());
  const migrations = cluster.state
    .allocsByJob('default', JobID)
    .filter(({ TaskGroup }) => TaskGroup === 'migrate');
  for (const allocs of [migrations, cluster.live(job.ID)])
    assert.deepEqual([...new Set(allocs.map(({ FirstAllocation }) => FirstAllocation))], [undefined]);
});

test('an allocation has no containers to pass on if its node cannot keep them', async (t) => {
  const { project, release, control, live, setEligibility } = await start(t, surges);
  await setEligibility(live().NodeID, 'ineligible');
  await project.addNode({ 'driver.docker.keeps_containers': '' });
  await release('two');
  await control('restart');
  assert.deepEqual([live().FirstAllocation, live().PreviousAllocation], [undefined, '']);
});

for (const [name, web] of Object.entries({ 'stop-first': {}, 'start-first': surges }))
  test(`${name}: a restart or start waits for the node with the containers, and stops nothing meanwhile`, async (t) => {
    const { cluster, project, release, control, live, setEligibility } = await start(t, web);
    const first = live();
    await project.addNode();
    for (const action of ['restart', 'start']) {
      const running = action === 'restart' ? [first.ID] : [];
      if (action === 'start') await control('stop');
      await setEligibility(first.NodeID, 'ineligible');
      assert.match(await control(action, 'failed'), /no node can run web now/);
      assert.match(
        JSON.stringify(cluster.blockedEvals()),
        /container is on node node-0; compose up --force-recreate/,
      );
      await cluster.advance(1_200_000, 5_000);
      assert.deepEqual(
        cluster.live(JobID).map(({ ID }) => ID),
        running,
      );
      await setEligibility(first.NodeID, 'eligible');
      await project.idle();
      assert.notEqual(live().ID, first.ID);
      assert.equal(live().FirstAllocation, first.ID);
    }

    await setEligibility(first.NodeID, 'ineligible');
    await control('restart', 'failed');
    await release('one', { RecreatedGroups: ['web'] });
    assert.notEqual(live().NodeID, first.NodeID);
  });

test('a restart that waits does not keep an instance on a node that is drained or lost', async (t) => {
  const { cluster, project, control, live, setEligibility } = await start(t);
  const drain = ({ NodeID }: Allocation) =>
    cluster.call(Node_UpdateDrain, { NodeID, DrainStrategy: make(DrainStrategy, { Deadline: -1 }) });
  for (const leave of [drain, (old: Allocation) => cluster.nodeOf(old).goSilent()]) {
    const old = live();
    await project.addNode();
    await setEligibility(old.NodeID, 'ineligible');
    await control('restart', 'failed');
    await leave(old);
    await cluster.until(() => cluster.live(JobID).some(({ NodeID }) => NodeID !== old.NodeID), 300_000);
    await project.idle();
  }
});

test('a replica starts although the node of another is unavailable', async (t) => {
  const { cluster, project, control, live, setEligibility } = await start(t);
  await project.addNode();
  await project.ends(cluster.call(Project_Scale, { JobID, Counts: { web: 2 } }));
  const first = live(0);
  const second = live(1);
  await control('stop');
  await setEligibility(first.NodeID, 'ineligible');
  await control('start', 'failed');
  assert.deepEqual(
    cluster.live(JobID).map(({ FirstAllocation }) => FirstAllocation),
    [second.ID],
  );
});

for (const isCanceled of [true, false])
  test(`a stop ${isCanceled ? 'after a canceled' : 'during a'} move keeps the containers that served`, async (t) => {
    const { cluster, project, control, live, isOutdated } = await start(t, surges);
    const first = live();
    const { NodeID } = first;
    await project.addNode();
    must(cluster.nodes[1], 'node').outcome = () => ({ status: 'running' });
    const cancel = () => cluster.call(Node_UpdateDrain, { NodeID, DrainStrategy: null, MarkEligible: true });
    await cluster.call(Node_UpdateDrain, { NodeID, DrainStrategy: make(DrainStrategy, {}) });
    await cluster.until(() => cluster.live(JobID).length === 2, 10_000);
    const replacement = must(
      cluster.live(JobID).find(({ ID }) => ID !== first.ID),
      'allocation',
    );
    if (isCanceled) await cancel();
    await control('stop');
    await cancel();
    assert.deepEqual([await isOutdated(first), await isOutdated(replacement)], [false, true]);
    await control('start');
    assert.equal(live().FirstAllocation, first.ID);
  });

test('the replica that is left after scaling down past a crashed one keeps its containers', async (t) => {
  const { cluster, project, control, live } = await start(t, {
    ReschedulePolicy: { Attempts: 0, Unlimited: false },
  });
  const scale = (web: number) => project.ends(cluster.call(Project_Scale, { JobID, Counts: { web } }));
  await scale(2);
  cluster.nodeOf(live(0)).force(live(0).ID, { status: 'failed' });
  await project.idle();
  await scale(1);
  const containers = () => cluster.live(JobID).map(({ FirstAllocation }) => FirstAllocation);
  const before = containers();
  await control('stop');
  await control('start');
  assert.deepEqual([before.length, containers()], [1, before]);
});
