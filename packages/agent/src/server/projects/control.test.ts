// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  DrainStrategy,
  featureAttribute,
  type Job,
  make,
  Node_Register,
  Node_UpdateDrain,
  Project_Control,
  Project_Down,
  Project_MarkImages,
  Project_Rollback,
  Project_Run,
  Project_Scale,
  type ReleaseOptions,
  ReschedulePolicy,
  ServiceRun,
  System_GarbageCollect,
  type TaskGroup,
} from '@serai/api';
import { must } from '#base';
import { bindingsOf, sharesVolumesWith, tasksOf } from '#model';
import type { StateReader } from '#state';
import { mockNode, mockProjectJob, TestCluster, TestProject } from '#testing';
import { operationIssues } from '../overview/attention/operations.ts';
import { projectStopTimeoutMs } from './job-steps.ts';

const JobID = 'shop';

/** Has `migrate`, `web`, which waits for that, and `db`. */
function jobOf(code: string): Job {
  const job = mockProjectJob(code, {
    migrates: true,
    web: { DependsOn: [{ Name: 'migrate', Condition: 'completed' }] },
  });
  const { Run: _, ...plain } = must(job.TaskGroups?.[0], 'group');
  const db = { ...plain, Name: 'db', Tasks: (plain.Tasks ?? []).map((task) => ({ ...task, Name: 'db' })) };
  // A service is found by the name of its task, which `migrate` shares with `web`.
  return { ...job, TaskGroups: [...(job.TaskGroups ?? []).toReversed(), db] };
}

async function start(t: TestContext, attributes = {}) {
  const cluster = await TestCluster.start(t);
  const project = await new TestProject(cluster).addNode(attributes);
  return {
    cluster,
    project,
    release: (code: string, options: ReleaseOptions = {}, status?: string) =>
      project.ends(project.submit(jobOf(code), 'a', options), status),
    control: (Action: string, Services: string[], status?: string) =>
      project.ends(cluster.call(Project_Control, { JobID, Action, Services }), status),
    ids: (group: string) =>
      cluster.live(JobID).flatMap(({ ID, TaskGroup }) => (TaskGroup === group ? ID : [])),
    migrations: () =>
      cluster.state.allocsByJob('default', JobID).filter(({ TaskGroup }) => TaskGroup === 'migrate').length,
    run: async (run: object, rest = {}) => {
      const reply = await cluster.call(Project_Run, {
        JobID,
        Run: make(ServiceRun, { Service: 'web', ...run }),
        ...rest,
      });
      await cluster.settle();
      return must(cluster.state.job('default', reply.JobID), 'run');
    },
  };
}

test('a stopped service keeps its count through garbage collection, edits, rollbacks and releases of others', async (t) => {
  const { cluster, project, release, control, ids } = await start(t);
  await release('one');
  await release('two');
  await project.ends(cluster.call(Project_Scale, { JobID, Counts: { db: 2 } }));
  const web = ids('web');
  const deployments = cluster.state.count('deployments');
  await control('stop', ['db']);
  assert.deepEqual([ids('db'), ids('web'), cluster.state.count('deployments')], [[], web, deployments]);
  assert.equal((await project.get()).Releases?.length, 2);
  await cluster.call(System_GarbageCollect, {});
  await project.patch({ web__KEY: 'b' });
  await project.ends(cluster.call(Project_Rollback, { JobID }));
  await release('three', { KeptGroups: ['db'] });
  assert.deepEqual(ids('db'), []);
  await control('start', []);
  assert.equal(ids('db').length, 2);
  await control('stop', []);
  assert.equal((await project.get()).Status, 'stopped');
  await release('three');
  assert.deepEqual([ids('db').length, ids('web').length], [2, 1]);
  await project.ends(cluster.call(Project_Down, { JobID }));
  assert.match(await control('start', [], 'failed'), /it is down/);
  await control('start', ['db']);
  assert.deepEqual([ids('db').length, ids('web')], [2, []]);
});

test('a stop does not turn a failed release into a good one', async (t) => {
  const { project, release, control } = await start(t);
  await release('bad', {}, 'failed');
  await control('stop', ['db']);
  assert.deepEqual(
    (await project.get()).Releases?.map(({ Status }) => Status),
    ['failed'],
  );
});

test('a restart, and a release of one service, replace nothing else and run no migration', async (t) => {
  const { release, control, ids, migrations } = await start(t);
  await release('one');
  const db = ids('db');
  const webs = new Set(ids('web'));
  const KeptGroups = ['db', 'migrate'];
  for (const [change, instances] of [
    [() => control('restart', ['web']), 2],
    [() => release('one'), 2],
    [() => release('one', { RecreatedGroups: ['web'] }), 3],
    [() => release('two', { KeptGroups }), 4],
  ] as const) {
    await change();
    assert.deepEqual([webs.add(ids('web').join()).size, ids('db'), migrations()], [instances, db, 1]);
  }
  await control('restart', []);
  assert.deepEqual([ids('db').join() === db.join(), migrations()], [false, 1]);
});

test('a pull is remembered until a release of its service', async (t) => {
  const { cluster, project, release } = await start(t);
  await release('one');
  await cluster.call(Project_MarkImages, { JobID, Source: 'pull', Services: ['web', 'db', 'unknown'] });
  await release('one', { KeptGroups: ['db'] });
  assert.deepEqual(
    (await project.get()).NewImages?.map(({ Service }) => Service),
    ['db'],
  );
  await release('two', { KeptGroups: ['db'] });
  await project.ends(cluster.call(Project_Rollback, { JobID }));
  assert.deepEqual((await project.get()).NewImages ?? [], []);
});

test("a run from the files has their values, and leaves the release's and the user's own", async (t) => {
  const { project, run } = await start(t);
  const valueIn = async (job: Job) =>
    (await project.items('task', job.ID))[[...bindingsOf({ ...job, ID: JobID }).values()].join()];
  const files = (value: string) => ({ Job: mockProjectJob('new'), Items: { web__KEY: value } });
  assert.equal(await valueIn(await run({}, files('early'))), 'early');
  assert.equal((await project.get()).Status, 'stopped');
  await project.release('one', 'a');
  assert.equal(await valueIn(await run({}, files('b'))), 'b');
  assert.deepEqual([await project.running(), await project.items()], ['one:a', { web__KEY: 'a' }]);
  await project.patch({ external: 'mine' });
  assert.equal(await valueIn(await run({}, { Job: mockProjectJob('new', { key: 'external' }) })), 'mine');
  await project.release('two', 'c');
  assert.deepEqual(await project.items(), { web__KEY: 'c', external: 'mine' });
});

test("a run shares its service's volumes only for another command, and not on Nomad's clients", async (t) => {
  const { cluster, project, run } = await start(t, featureAttribute('attach'));
  await project.release('one');
  // With a Nomad client, the mock driver's unknown key "command" is only a warning.
  await cluster.addNode({ SchedulingEligibility: 'ineligible' });
  const live = must(cluster.live(JobID)[0], 'allocation');
  const shares = async (Command: string[], other = live) =>
    sharesVolumesWith({ Job: await run({ Command }), TaskGroup: 'web', Name: 'run' }, other);
  assert.equal(await shares(['psql']), false, 'its own command is unknown');
  const Tasks = tasksOf(cluster.job(JobID)).map((task) => ({ ...task, Config: { command: 'postgres' } }));
  await cluster.server.context.writes.write('set command', (tx) => {
    const job = cluster.job(JobID);
    tx.put('jobs', { ...job, TaskGroups: (job.TaskGroups ?? []).map((group) => ({ ...group, Tasks })) });
  });
  assert.deepEqual(
    [
      await shares(['psql']),
      await shares([]),
      await shares(['-c', 'x']),
      await shares(['postgres', '-c', 'x']),
    ],
    [true, false, false, false],
  );
  for (const change of [{ ID: 'other' }, { Namespace: 'other' }])
    assert.equal(await shares(['psql'], { ...live, Job: { ...must(live.Job, 'job'), ...change } }), false);
  const other = await start(t);
  await other.project.release('one');
  const Run = make(ServiceRun, { Service: 'web', Attach: true, MustAttach: true });
  assert.equal((await other.cluster.call(Project_Run, { JobID, Run })).JobID, '', 'it allows no exec');
  await other.cluster.call(Node_Register, {
    Node: { ...must(other.cluster.nodes[0], 'node').node, Attributes: mockNode().Attributes },
  });
  assert.equal((await other.run({ Command: ['psql'], Attach: true })).OneOffMode, undefined);
});

test('an unhealthy service does not undo the start of another', async (t) => {
  const { cluster, release, control, ids, migrations } = await start(t);
  await release('one');
  await control('stop', ['db']);
  const web = must(
    cluster.live(JobID).find(({ TaskGroup }) => TaskGroup === 'web'),
    'web',
  );
  cluster.nodeOf(web).force(web.ID, { status: 'running', healthy: false });
  await control('start', ['db']);
  await cluster.evaluate(JobID);
  assert.deepEqual([ids('db').length, ids('web'), migrations()], [1, [web.ID], 1]);
});

test('a release of some services keeps one that it does not know, unless it removes that', async (t) => {
  const { project, release, ids } = await start(t);
  await release('one');
  const db = ids('db');
  await project.release('two', 'a', { KeepsOtherGroups: true });
  assert.deepEqual(ids('db'), db);
  await project.release('two', 'a', { KeepsOtherGroups: true, RemovedGroups: ['db'] });
  assert.deepEqual(ids('db'), []);
});

const incompleteKinds = (state: StateReader): string[] =>
  [...state.list('operations')].filter(({ IsPartial }) => IsPartial).map(({ Kind }) => Kind);

test('a stop warns about a lost node', async (t) => {
  const { cluster, release, control } = await start(t);
  await release('one');
  cluster.nodeOf(must(cluster.live(JobID)[0], 'allocation')).goSilent();
  assert.match(await control('stop', ['db']), /went down while it ran/);
  assert.deepEqual(incompleteKinds(cluster.state), ['project-control']);
});

test('down warns about a lost node whose instances were replaced, also after a garbage collection', async (t) => {
  const { cluster, project, ids } = await start(t);
  await project.release('one');
  const lost = must(cluster.state.alloc(ids('web').join()), 'allocation');
  await project.addNode();
  cluster.nodeOf(lost).goSilent();
  await cluster.until(() => ids('web').some((id) => id !== lost.ID), 120_000);
  await project.idle();
  await cluster.call(System_GarbageCollect, {});
  await project.idle();
  assert.match(await project.ends(cluster.call(Project_Down, { JobID })), /went down while it ran/);
  assert.deepEqual(incompleteKinds(cluster.state), ['project-down']);
});

test('a stop that hangs fails, frees the queue, and is not undone', async (t) => {
  const { cluster, project, release, control, ids } = await start(t);
  await release('one');
  const node = cluster.nodeOf(must(cluster.live(JobID)[0], 'allocation'));
  node.ignoresStops = true;
  const stopping = cluster.call(Project_Control, { JobID, Action: 'stop', Services: ['db'] });
  await stopping;
  await cluster.advance(projectStopTimeoutMs);
  assert.match(await project.ends(stopping, 'failed'), /have not exited/);
  await control('restart', ['web']);
  assert.deepEqual(ids('db'), []);
});

test('a drained service returns after a restart of another and a garbage collection', async (t) => {
  const { cluster, project, release, control, ids } = await start(t);
  await release('one');
  await control('restart', ['web']);
  const { NodeID } = must(cluster.live(JobID)[0], 'allocation');
  await cluster.call(Node_UpdateDrain, { NodeID, DrainStrategy: make(DrainStrategy, { Deadline: -1 }) });
  await project.idle();
  assert.deepEqual(ids('db'), []);
  await cluster.call(System_GarbageCollect, {});
  await project.idle();
  await project.addNode();
  await project.idle();
  assert.equal(ids('db').length, 1);
});

/** Starts a first release in which `db` becomes healthy and then fails, while the migration still runs. */
async function crashDuringRelease(t: TestContext, db: Partial<TaskGroup>, web: Partial<TaskGroup> = {}) {
  const scene = await start(t);
  const { cluster, project, ids } = scene;
  project.holdsMigrations = true;
  const job = jobOf('one');
  const TaskGroups = (job.TaskGroups ?? []).map((group) => ({ ...group, ...{ db, web }[group.Name] }));
  const started = project.submit({ ...job, TaskGroups });
  const fail = async (group: string, healthy: boolean): Promise<void> => {
    await cluster.advance(3_000, 500);
    const alloc = must(cluster.state.alloc(ids(group).join()), group);
    cluster.nodeOf(alloc).force(alloc.ID, { status: 'failed', healthy });
    await cluster.advance(1_000, 500);
  };
  await fail('db', true);
  return { ...scene, started, fail };
}

test('a release outlasts the late exit of a service that is never restarted', async (t) => {
  const { project, started } = await crashDuringRelease(t, { ReschedulePolicy: make(ReschedulePolicy, {}) });
  project.holdsMigrations = false;
  await project.ends(started);
});

test('a release fails when such a service exits and another waits for it', async (t) => {
  const DependsOn = [
    { Name: 'migrate', Condition: 'completed' },
    { Name: 'db', Condition: 'healthy' },
  ];
  const { project, started } = await crashDuringRelease(t, {}, { DependsOn });
  project.holdsMigrations = false;
  await project.ends(started, 'failed');
});

test('a service that crashed is rescheduled although another fails the release', async (t) => {
  const { cluster, project, started, fail, ids } = await crashDuringRelease(t, {
    ReschedulePolicy: make(ReschedulePolicy, { Unlimited: true, Delay: 30e9, DelayFunction: 'constant' }),
  });
  await fail('migrate', false);
  await project.ends(started, 'failed');
  await cluster.advance(120_000, 5_000);
  assert.equal(ids('db').length, 1);
});

test('a project that is down starts on request, and a release ends the issue of its failed restart', async (t) => {
  const { cluster, project, release, control, ids } = await start(t);
  const down = () => project.ends(cluster.call(Project_Down, { JobID }));
  const issues = () => operationIssues(cluster.state).map(({ kind }) => kind);
  await release('one');
  await down();
  await project.ends(cluster.call(Project_Control, { JobID, Action: 'start', Resume: true }));
  assert.deepEqual([ids('web').length > 0, ids('db').length > 0], [true, true]);

  await down();
  await control('restart', [], 'failed');
  assert.deepEqual(issues(), ['operation-failed']);
  await release('two');
  assert.deepEqual(issues(), []);
});
