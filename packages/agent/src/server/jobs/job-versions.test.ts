// SPDX-License-Identifier: MPL-2.0
// Tests version tags, diffs between versions, and the statuses of multiple jobs.

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import {
  Deployment_Unblock,
  type Job,
  Job_Dispatch,
  Job_GetJobVersions,
  Job_Register,
  Job_Statuses,
  Job_TagVersion,
  type JobStatusesJob,
  make,
  Namespace,
  Namespace_UpsertNamespaces,
  ParameterizedJobConfig,
  type RequestOf,
  System_GarbageCollect,
} from '@serai/api';
import { mockBatchJob, mockJob, mockTaskGroup, mockUpdate, TestCluster } from '#testing';
import { maxNamedJobs } from './job-statuses.ts';

const web = (Priority: number, fields: Partial<Job> = {}): Job =>
  mockJob({ ID: 'web', Priority, TaskGroups: [mockTaskGroup({ Count: 1 })], ...fields });

async function threeVersions(cluster: TestCluster): Promise<void> {
  for (const priority of [10, 20, 30]) await cluster.register(web(priority));
}
const tag = (cluster: TestCluster, fields: Partial<RequestOf<typeof Job_TagVersion>>) =>
  cluster.call(Job_TagVersion, {
    JobID: 'web',
    Name: 'good',
    Tag: { Name: '', Description: '', TaggedTime: 0 },
    ...fields,
  });

describe('tags', () => {
  test("are set with the server's timestamp, and can be unset", async (t) => {
    const cluster = await TestCluster.start(t);
    await threeVersions(cluster);
    const set = await tag(cluster, { Version: 1, Tag: { Name: 'other', Description: 'd', TaggedTime: 1 } });
    assert.deepEqual([set.Name, set.Description, set.TaggedTime], ['good', 'd', cluster.clock.nowNs()]);
    const { Versions } = await cluster.call(Job_GetJobVersions, { JobID: 'web' });
    assert.deepEqual(
      Versions?.map((version) => version.VersionTag?.Name),
      [undefined, 'good', undefined],
    );
    await tag(cluster, { Tag: null });
    await assert.rejects(tag(cluster, { Tag: null }), {
      status: 500,
      message: 'tag "good" not found on job "web"',
    });
  });

  test('with invalid names are rejected', async (t) => {
    const cluster = await TestCluster.start(t);
    await threeVersions(cluster);
    await assert.rejects(tag(cluster, { Name: '' }), { status: 400, message: 'missing name of the tag' });
    await assert.rejects(tag(cluster, { JobID: '' }), { status: 400 });
    await assert.rejects(tag(cluster, { Name: 'a b' }), /white space/);
    await assert.rejects(tag(cluster, { Name: 'x'.repeat(129) }), /longer than 128/);
    const Tag = { Name: '', Description: 'x'.repeat(1_001), TaggedTime: 0 };
    await assert.rejects(tag(cluster, { Tag }), /longer than 1000/);
  });

  test('prevent a dead job from being garbage collected', async (t) => {
    const cluster = await TestCluster.start(t);
    await cluster.register(web(1));
    await tag(cluster, { Version: 0 });
    await cluster.stopJob('web');
    await cluster.settle();
    await cluster.call(System_GarbageCollect, {});
    assert.equal(cluster.state.job('default', 'web')?.Status, 'dead');
    await tag(cluster, { Tag: null });
    await cluster.call(System_GarbageCollect, {});
    assert.equal(cluster.state.job('default', 'web'), undefined);
  });
});

describe('differences', () => {
  test('are computed against the previous version, or against the specified one', async (t) => {
    const cluster = await TestCluster.start(t);
    await threeVersions(cluster);
    await tag(cluster, { Version: 0 });
    const priorities = async (fields: Partial<RequestOf<typeof Job_GetJobVersions>>) => {
      const { Diffs } = await cluster.call(Job_GetJobVersions, { JobID: 'web', Diffs: true, ...fields });
      return Diffs?.map(({ Fields }) => {
        const priority = Fields?.find(({ Name }) => Name === 'Priority');
        return priority ? `${priority.Old}-${priority.New}` : 'none';
      });
    };
    assert.deepEqual(await priorities({}), ['20-30', '10-20']);
    assert.deepEqual(await priorities({ DiffVersion: 1 }), ['20-30', 'none', '20-10']);
    assert.deepEqual(await priorities({ DiffTagName: 'good' }), ['10-30', '10-20', 'none']);
    await assert.rejects(priorities({ DiffVersion: 1, DiffTagName: 'good' }), { status: 400 });
    await assert.rejects(priorities({ DiffVersion: 9 }), {
      status: 404,
      message: 'job "web" has no version 9',
    });
    await assert.rejects(priorities({ DiffTagName: 'x' }), { status: 404 });
  });
});

describe('job statuses', () => {
  const ask = async (
    cluster: TestCluster,
    fields: Partial<RequestOf<typeof Job_Statuses>> = {},
  ): Promise<readonly JobStatusesJob[]> =>
    (await cluster.call(Job_Statuses, { Namespace: '*', ...fields })).Jobs ?? [];

  test('include the allocations and the latest deployment', async (t) => {
    const cluster = await TestCluster.start(t);
    const node = await cluster.addNode();
    await cluster.run(web(50, { TaskGroups: [mockTaskGroup({ Count: 2, Update: mockUpdate() })] }));
    const [status] = await ask(cluster);
    assert.ok(status);
    assert.deepEqual(
      [status.ID, status.GroupCountSum, status.Version, status.ChildStatuses],
      ['web', 2, 0, null],
    );
    assert.deepEqual(
      status.Allocs?.map((alloc) => [alloc.NodeID, alloc.JobVersion, alloc.HasPausedTask]),
      [
        [node.id, 0, false],
        [node.id, 0, false],
      ],
    );
    assert.equal(status.LatestDeployment?.JobVersion, 0);
    assert.equal(typeof status.LatestDeployment?.IsActive, 'boolean');
  });

  test("include the job's status and whether Nomad Pack deployed it", async (t) => {
    const cluster = await TestCluster.start(t);
    await cluster.addNode();
    await cluster.run(web(50, { ID: 'plain', Meta: { 'pack.path': 'web' } }));
    await cluster.run(web(50, { ID: 'pack', Meta: { 'pack.name': '' } }));
    assert.deepEqual((await ask(cluster)).map((job) => [job.ID, job.Status, job.IsPack]).sort(), [
      ['pack', 'running', true],
      ['plain', 'running', false],
    ]);
  });

  test('are sorted by most recent change, paginated, and filtered by job and namespace', async (t) => {
    const cluster = await TestCluster.start(t);
    await cluster.call(Namespace_UpsertNamespaces, { Namespaces: [make(Namespace, { Name: 'dev' })] });
    for (const ID of ['a', 'b', 'c']) await cluster.register(web(50, { ID, Name: ID }));
    const other = web(50, { ID: 'd', Name: 'd', Namespace: 'dev' });
    await cluster.call(Job_Register, { Namespace: 'dev', Job: other });
    const ids = async (fields: Partial<RequestOf<typeof Job_Statuses>>) =>
      (await ask(cluster, fields)).map(({ ID }) => ID).join('');
    assert.equal(await ids({}), 'dcba');
    assert.equal(await ids({ Reverse: true }), 'abcd');
    assert.equal(await ids({ Namespace: 'default' }), 'cba');
    assert.equal(await ids({ Filter: 'Name == "b"' }), 'b');
    assert.equal(await ids({ Prefix: 'c' }), 'c');
    const Jobs = [
      { ID: 'd', Namespace: 'dev' },
      { ID: 'a', Namespace: '' },
      { ID: 'a', Namespace: 'default' },
      { ID: 'nope', Namespace: '' },
    ];
    assert.equal(await ids({ Jobs }), 'da');
    const first = await cluster.call(Job_Statuses, { Namespace: '*', PerPage: 3 });
    const rest = await ids({ PerPage: 3, NextToken: first.NextToken });
    assert.equal((first.Jobs ?? []).map(({ ID }) => ID).join('') + rest, 'dcba');
    const many = Array.from({ length: maxNamedJobs + 1 }, () => ({ ID: 'a', Namespace: '' }));
    await assert.rejects(ask(cluster, { Jobs: many }), { code: 'limit' });
  });

  test('of a parameterized job summarize its children, which are listed on request', async (t) => {
    const cluster = await TestCluster.start(t);
    const ParameterizedJob = make(ParameterizedJobConfig, { Payload: 'optional' });
    await cluster.register(mockBatchJob({ ID: 'encode', ParameterizedJob }));
    await cluster.call(Job_Dispatch, { JobID: 'encode', Priority: 70 });
    const [parent, ...none] = await ask(cluster);
    assert.deepEqual([parent?.ChildStatuses, none], [['pending'], []]);
    const all = await ask(cluster, { IncludeChildren: true });
    assert.deepEqual(all.map(({ ParentID, Priority }) => [ParentID, Priority]).sort(), [
      ['', 50],
      ['encode', 70],
    ]);
    await assert.rejects(cluster.call(Job_Dispatch, { JobID: 'encode', Priority: 101 }), {
      status: 500,
      message: 'job priority must be between [1, 100]',
    });
  });
});

test('a deployment that is not waiting for another region cannot be unblocked', async (t) => {
  const cluster = await TestCluster.start(t);
  await cluster.addNode();
  await cluster.register(web(50, { TaskGroups: [mockTaskGroup({ Count: 1, Update: mockUpdate() })] }));
  await cluster.settle();
  const DeploymentID = cluster.deployments('web')[0]?.ID ?? '';
  await assert.rejects(cluster.call(Deployment_Unblock, { DeploymentID }), {
    status: 500,
    message: /can't unblock (a deployment that is running|terminal deployment)/,
  });
  await assert.rejects(cluster.call(Deployment_Unblock, { DeploymentID: 'x' }), {
    message: 'deployment not found',
  });
});
