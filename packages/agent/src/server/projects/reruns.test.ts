// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { type Job, Project_Control, Project_Down, Project_Rollback, type ReleaseOptions } from '@serai/api';
import { must } from '#base';
import { findProject } from '#state';
import { mockProjectJob, TestCluster, TestProject } from '#testing';

const JobID = 'shop';
/** Fake nodes complete the allocations of a group whose name starts with `migrate`. */
const seed = 'migrate-seed';

/** Returns the project with a service that exits by itself, and shares the secret of `web`. */
function withSeed(code: string, seedCode = code): Job {
  const job = mockProjectJob(code);
  const web = must(mockProjectJob(seedCode).TaskGroups?.[0], 'group');
  const Tasks = (web.Tasks ?? []).map((task) =>
    task.Name === 'side' ? { ...task, Name: seed } : { ...task, Leader: true },
  );
  const ReschedulePolicy = { ...must(web.ReschedulePolicy, 'policy'), Attempts: 0, Unlimited: false };
  return { ...job, TaskGroups: [...(job.TaskGroups ?? []), { ...web, Name: seed, Tasks, ReschedulePolicy }] };
}

async function start(t: TestContext, OptionalGroups = [seed]) {
  const cluster = await TestCluster.start(t);
  const project = await new TestProject(cluster).addNode();
  const release = (job: Job, value = 'a', options: ReleaseOptions = {}) =>
    project.ends(project.submit(job, value, { OptionalGroups, ...options }));
  await release(withSeed('one'));
  const runs = async (): Promise<number> => {
    await project.idle();
    return cluster.state.allocsByJob('default', JobID).filter(({ TaskGroup }) => TaskGroup === seed).length;
  };
  const rollback = () => project.ends(cluster.call(Project_Rollback, { JobID, Release: 1 }));
  return { cluster, project, release, runs, rollback };
}

test('a release that changes a shared secret does not rerun a service that it leaves alone', async (t) => {
  const { release, runs } = await start(t);
  await release(withSeed('two', 'one'), 'b', { KeptGroups: [seed] });
  assert.equal(await runs(), 1);
  await release(withSeed('two', 'one'), 'b');
  assert.equal(await runs(), 2);
});

test('an edited value reruns a finished service only if it has no profile, and "start" always does', async (t) => {
  for (const [optional, expected] of [
    [[seed], 1],
    [[], 2],
  ] as const) {
    const { cluster, project, runs } = await start(t, [...optional]);
    await project.patch({ web__KEY: 'b' });
    assert.equal(await runs(), expected);
    assert.equal(await project.running(), 'one:b');
    await project.ends(cluster.call(Project_Control, { JobID, Action: 'start', Services: [seed] }));
    assert.equal(await runs(), expected + 1);
  }
});

test('a release runs a finished service again only if it names it, and in the same container', async (t) => {
  const { cluster, release, runs } = await start(t);
  await release(withSeed('one'), 'a', { NamedGroups: ['web'] });
  assert.equal(await runs(), 1);
  await release(withSeed('one'), 'a', { NamedGroups: ['web', seed] });
  assert.equal(await runs(), 2);
  await release(withSeed('one'));
  assert.equal(await runs(), 2);
  const containers = cluster.state
    .allocsByJob('default', JobID)
    .map(({ FirstAllocation }) => FirstAllocation);
  assert.deepEqual([containers.length, new Set(containers).size], [3, 2]);
});

test('nothing runs a service a third time after its named second run has failed', async (t) => {
  const { cluster, project, release, runs } = await start(t);
  const node = cluster.nodeOf(must(cluster.live(JobID)[0], 'allocation'));
  const { outcome } = node;
  node.outcome = (alloc) =>
    alloc.TaskGroup === seed
      ? { status: 'failed', healthy: false, event: 'Terminated', exitCode: 1 }
      : outcome(alloc);
  await project.ends(
    project.submit(withSeed('one'), 'a', { OptionalGroups: [seed], NamedGroups: [seed] }),
    'failed',
  );
  await release(withSeed('two', 'one'), 'a', { KeptGroups: [seed] });
  assert.equal(await runs(), 2);
});

test('a restart of the whole project leaves a finished service with a profile alone', async (t) => {
  const { cluster, project, runs } = await start(t);
  for (const Action of ['restart', 'stop', 'start'])
    await project.ends(cluster.call(Project_Control, { JobID, Action }));
  assert.deepEqual([await project.running(), await runs()], ['one:a', 1]);
});

test('a rollback does not run an earlier definition of a service with a profile', async (t) => {
  const { project, release, runs, rollback } = await start(t);
  await release(withSeed('two'));
  await rollback();
  assert.deepEqual([await project.running(), await runs()], ['one:a', 2]);
});

test('a rollback starts no service with a profile that was removed or shut down', async (t) => {
  for (const isDown of [false, true]) {
    const { cluster, project, release, runs, rollback } = await start(t);
    if (isDown) await project.ends(cluster.call(Project_Down, { JobID }));
    else await release(mockProjectJob('two'));
    assert.match(await rollback(), /belongs to a profile, so it stays stopped/);
    assert.deepEqual([await project.running(), await runs()], ['one:a', 1]);
  }
});

test('a rollback undoes the last release of the code, and keeps a service of a profile that was started since', async (t) => {
  const cluster = await TestCluster.start(t);
  const project = await new TestProject(cluster).addNode();
  const release = (job: Job) => project.ends(project.submit(job, 'a', { OptionalGroups: ['page'] }));
  const two = mockProjectJob('two');
  const web = must(two.TaskGroups?.[0], 'group');
  const page = {
    ...web,
    Name: 'page',
    Tasks: (web.Tasks ?? []).map((task) => ({ ...task, Name: `page-${task.Name}` })),
  };
  await release(mockProjectJob('one'));
  await release(two);
  await release({ ...two, TaskGroups: [...(two.TaskGroups ?? []), page] });
  const pages = () =>
    cluster.state
      .allocsByJob('default', JobID)
      .flatMap(({ ID, TaskGroup, DesiredStatus }) =>
        TaskGroup === 'page' && DesiredStatus === 'run' ? ID : [],
      );
  const before = pages();

  assert.match(
    await project.ends(cluster.call(Project_Rollback, { JobID, Release: 0 })),
    /back to release 1/,
  );
  assert.deepEqual([pages(), before.length], [before, 1]);
  assert.equal(findProject(cluster.state, 'default', JobID)?.Releases.at(-1)?.Kind, 'rollback');
  assert.match(
    await project.ends(cluster.call(Project_Rollback, { JobID, Release: 0 })),
    /back to release 3/,
  );
  assert.deepEqual(pages(), before);
});
