// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  type Allocation,
  DrainStrategy,
  make,
  Node_GetOutdatedContainers,
  Node_UpdateDrain,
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
    control: (Action: string) => project.ends(cluster.call(Project_Control, { JobID, Action, Services: [] })),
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
  const assertKept = (): void => {
    assert.notEqual(live().ID, first.ID);
    assert.deepEqual([live().FirstAllocation, live().NodeID], [first.ID, first.NodeID]);
  };

  await control('restart');
  assertKept();
  assert.equal(live().PreviousAllocation, first.ID, 'the old instance stops first');
  for (const resume of [() => control('start'), () => release('one')]) {
    await control('stop');
    await cluster.call(System_GarbageCollect, {});
    await project.idle();
    assert.equal(await isOutdated(first), false);
    await resume();
    assertKept();
  }
  await cluster.restart();
  assertKept();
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
