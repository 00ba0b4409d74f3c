// SPDX-License-Identifier: MPL-2.0
// A purged job's allocations and deployments stay until garbage collection, and say nothing about a new job with its ID.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { type Job, Job_LatestDeployment, Job_Overview, Project_Down } from '@serai/api';
import { must } from '#base';
import { mockBatchJob, mockProjectJob, TestCluster, TestProject } from '#testing';

const JobID = 'shop';

async function start(t: TestContext) {
  const cluster = await TestCluster.start(t);
  const project = await new TestProject(cluster).addNode();
  const purge = () => project.ends(cluster.call(Project_Down, { JobID, Purge: true }));
  return { cluster, project, purge };
}

test("a purged project's failed instance does not turn an unchanged release into a retry", async (t) => {
  const { cluster, project, purge } = await start(t);
  const ReschedulePolicy = { Attempts: 0, Unlimited: false };
  const release = () => project.ends(project.submit(mockProjectJob('one', { web: { ReschedulePolicy } })));
  await release();
  const instance = must(cluster.live(JobID)[0], 'allocation');
  cluster.nodeOf(instance).force(instance.ID, { status: 'failed' });
  await project.idle();
  await purge();

  await release();
  assert.match(await release(), /Nothing has changed/);
  assert.equal(cluster.job(JobID).Version, 0);
});

test('a service that has finished in a purged project runs in the new one, once its dependency works', async (t) => {
  const { cluster, project, purge } = await start(t);
  const withSeed = (code: string): Job => {
    const job = mockProjectJob(code);
    const web = must(mockProjectJob('one').TaskGroups?.[0], 'group');
    // Fake nodes let the groups with this prefix exit with 0.
    const DependsOn = [{ Name: 'web', Condition: 'healthy' }];
    const seed = { ...web, Name: 'migrate-seed', Tasks: web.Tasks?.slice(0, 1), DependsOn };
    return { ...job, TaskGroups: [...(job.TaskGroups ?? []), seed] } as Job;
  };
  const runs = () => cluster.allocs(JobID).filter(({ TaskGroup }) => TaskGroup === 'migrate-seed').length;
  await project.ends(project.submit(withSeed('one')));
  await purge();
  await project.ends(project.submit(withSeed('bad')), 'failed');
  assert.equal(runs(), 1);

  await project.ends(project.submit(withSeed('two')));
  assert.equal(runs(), 2);
});

test("a purged project's failed deployment does not count the new one's instances as failed", async (t) => {
  const { cluster, project, purge } = await start(t);
  const job = mockProjectJob('bad');
  const web = must(mockProjectJob('one').TaskGroups?.[0], 'group');
  const dependent = { ...web, Name: 'proxy', DependsOn: [{ Name: 'web', Condition: 'healthy' }] };
  const failed = async () => (await cluster.call(Job_Overview, {})).Page?.Jobs?.[0]?.Failed;
  await project.ends(
    project.submit({ ...job, TaskGroups: [...(job.TaskGroups ?? []), dependent] }),
    'failed',
  );
  assert.equal(await failed(), 1);
  const purged = cluster.job(JobID);
  await purge();

  // Without an evaluation, the new job is as the scheduler has yet to find it.
  await cluster.server.context.writes.write('test', (tx) => {
    tx.put('jobs', { ...purged, CreateIndex: tx.index });
  });
  assert.equal(await failed(), 0);
});

// Nomad 1.6.3 gives the same results.
test("a purged job's deployment is the latest only until a new job has its ID", async (t) => {
  const { cluster, project, purge } = await start(t);
  const latest = async () => (await cluster.call(Job_LatestDeployment, { JobID })).Deployment;
  await project.release('bad');
  await purge();
  assert.equal((await latest())?.Status, 'failed');

  await cluster.run(mockBatchJob({ ID: JobID }));
  assert.equal(await latest(), null);
});
