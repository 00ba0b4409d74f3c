// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  ClientAllocations_PullImage,
  featureAttribute,
  type Job,
  Job_Register,
  make,
  Node_UpdateStatus,
  Project_Control,
  Project_Release,
  Project_Rollback,
  type ReleaseOptions,
} from '@serai/api';
import { must } from '#base';
import { mapGroups } from '#model';
import { FakeRpc, mockNode, mockProjectJob, seraiAttributes, TestCluster, TestProject } from '#testing';

const JobID = 'shop';
const names = ['db', 'api', 'front', 'plain'];

/** `api` restarts with `db`, and `front` with `api`. `plain` only waits for `db`. */
function jobOf(code: string, apiCode = 'same'): Job {
  const group = (Name: string, own: string, on?: string, Restart = true) => {
    const base = must(mockProjectJob(own).TaskGroups?.[0], 'group');
    const [first, side] = base.Tasks ?? [];
    // Fake nodes report on the task `web`, and a service is found by the name of its task.
    const Tasks = [
      { ...must(first, 'task'), Templates: null },
      { ...must(side, 'task'), Name },
    ];
    return { ...base, Name, Tasks, ...(on && { DependsOn: [{ Name: on, Condition: 'healthy', Restart }] }) };
  };
  const TaskGroups = [
    group('db', code),
    group('api', apiCode, 'db'),
    group('front', 'same', 'api'),
    group('plain', 'same', 'db', false),
  ];
  return { ...mockProjectJob(code), TaskGroups };
}

async function start(t: TestContext) {
  const cluster = await TestCluster.start(t);
  const project = await new TestProject(cluster).addNode();
  const live = (name: string) => cluster.live(JobID).find(({ TaskGroup }) => TaskGroup === name);
  /** Returns the services that got a new allocation, with `*` for a new container, in the order of their starts. */
  const effectOf = async (work: () => Promise<unknown>): Promise<string> => {
    const before = new Map(names.map((name) => [name, live(name)]));
    await work();
    return cluster
      .live(JobID)
      .filter(({ ID, TaskGroup }) => ID !== before.get(TaskGroup)?.ID)
      .sort((a, b) => a.CreateIndex - b.CreateIndex)
      .map(({ TaskGroup, FirstAllocation }) =>
        FirstAllocation === before.get(TaskGroup)?.FirstAllocation ? TaskGroup : `${TaskGroup}*`,
      )
      .join();
  };
  return {
    cluster,
    project,
    effectOf,
    release: (job: Job, Options: ReleaseOptions = {}) =>
      project.ends(cluster.call(Project_Release, { Job: job, Options })),
    control: (Action: string, Services: string[], NoDeps = false) =>
      project.ends(cluster.call(Project_Control, { JobID, Action, Services, NoDeps })),
  };
}

test('a release restarts the direct dependents of what it replaces, in their containers', async (t) => {
  const { cluster, project, effectOf, release, control } = await start(t);
  await release(jobOf('one'));
  const reason = /^api: restarts after db, since its "depends_on" has "restart: true"$/m;
  assert.equal(await effectOf(async () => assert.match(await release(jobOf('two')), reason)), 'db*,api');
  assert.equal(await effectOf(() => release(jobOf('two'))), '');
  assert.equal(await effectOf(() => project.ends(cluster.call(Project_Rollback, { JobID }))), 'db*,api');
  assert.equal(await effectOf(() => release(jobOf('one'), { RecreatedGroups: ['db'] })), 'db*,api');
  assert.equal(await effectOf(() => release(jobOf('three'), { KeptGroups: names.slice(1) })), 'db*');
  assert.equal(await effectOf(() => release(jobOf('four', 'new'))), 'db*,api*,front');
  await control('stop', ['front']);
  assert.equal(await effectOf(() => control('restart', ['db'])), 'db,api');
});

test('a restart passes on to all dependents, unless it has -no-deps, and a start to none', async (t) => {
  const { effectOf, release, control } = await start(t);
  await release(jobOf('one'));
  assert.equal(await effectOf(() => control('restart', ['db'])), 'db,api,front');
  assert.equal(await effectOf(() => control('restart', ['db'], true)), 'db');
  assert.equal(await effectOf(() => control('stop', ['db']).then(() => control('start', ['db']))), 'db');
});

test("a job file's group restarts too", async (t) => {
  const { cluster, effectOf } = await start(t);
  const run = async (code: string): Promise<void> => {
    await cluster.call(Job_Register, { Job: { ...jobOf(code), Meta: null } });
    await cluster.until(() => cluster.state.job('default', JobID)?.Stable === true, 120_000, 500);
  };
  await run('one');
  assert.equal(await effectOf(() => run('two')), 'db,api');
});

test('a tag that is pulled again restarts the dependents only if it has moved', async (t) => {
  const { Attributes, Drivers } = mockNode();
  const { cluster, effectOf, release } = await start(t);
  const node = await cluster.addNode({
    Attributes: {
      ...Attributes,
      ...seraiAttributes,
      ...featureAttribute('keptContainers'),
      'driver.docker': '1',
    },
    Drivers: { docker: must(Drivers?.['raw_exec'], 'driver') },
  });
  let digit = '1';
  const pull = () => ({ References: [`sha256:${digit.repeat(64)}`], Volumes: null, Error: '' });
  const caller = cluster.server.localCaller({ reverse: new FakeRpc().on(ClientAllocations_PullImage, pull) });
  t.after(() => caller.stop());
  const ready = { Region: 'global', NodeID: node.id, Status: 'ready' };
  await caller.call(Node_UpdateStatus, make(Node_UpdateStatus.request, ready));

  const [first, ...others] = jobOf('one').TaskGroups ?? [];
  const db = must(first, 'group');
  const Tasks = [{ ...must(db.Tasks?.[0], 'task'), Driver: 'docker', Config: { image: 'db:latest' } }];
  const Update = { ...must(db.Update, 'update'), PinImages: true };
  const job = { ...jobOf('one'), TaskGroups: [{ ...db, Tasks, Update }, ...others] };
  await release(job);
  assert.equal(await effectOf(() => release(job, { PullGroups: ['db'] })), '');
  digit = '2';
  assert.equal(await effectOf(() => release(job, { PullGroups: ['db'] })), 'db*,api');
});

test('a dependent waits for the old instance to go, and stays if a failed release leaves that running', async (t) => {
  const { cluster, project, effectOf, release } = await start(t);
  const surging = (code: string): Job =>
    mapGroups(jobOf(code), (group) => ({
      ...group,
      Update: { ...must(group.Update, 'update'), Surge: 1 },
      DependsOn: group.DependsOn?.map((each) => ({ ...each, Condition: 'started' })) ?? null,
    }));
  await release(surging('one'));
  const fail = () => project.ends(cluster.call(Project_Release, { Job: surging('bad') }), 'failed');
  assert.equal(await effectOf(fail), '');
  assert.equal(await effectOf(() => release(surging('two'))), 'db*,api');
});
