// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  type Job,
  Job_Plan,
  Job_Revert,
  Job_Scale,
  Project_Control,
  Project_Rollback,
  Project_Scale,
  type ReleaseOptions,
  System_GarbageCollect,
  type TaskGroup,
} from '@serai/api';
import { must } from '#base';
import { type FakeOutcome, mockProjectJob, TestCluster, TestProject } from '#testing';

const JobID = 'shop';
const onlyWeb = { KeptGroups: ['mail'] };
const placedOn = (role: string) => [{ LTarget: '${attr.role}', Operand: '=', RTarget: role }];

/** Has `web` and `mail`, each on a node of its own. */
function jobOf(code: string, web: Partial<TaskGroup> = {}, mail: Partial<TaskGroup> = {}): Job {
  const job = mockProjectJob(code, { web: { Constraints: placedOn('web'), ...web } });
  const plain = must(mockProjectJob('fixed').TaskGroups?.[0], 'group');
  const Tasks = [{ ...must(plain.Tasks?.[1], 'task'), Name: 'mail' }];
  const other = { ...plain, Name: 'mail', Tasks, Constraints: placedOn('mail'), ...mail };
  return { ...job, TaskGroups: [...(job.TaskGroups ?? []), other] };
}

async function start(t: TestContext) {
  const cluster = await TestCluster.start(t);
  const project = await new TestProject(cluster).addNode({ role: 'web' });
  await project.addNode({ role: 'mail' });
  const mailNode = must(cluster.nodes.at(-1), 'node');
  const mails = () => cluster.live(JobID).filter(({ TaskGroup }) => TaskGroup === 'mail');
  return {
    cluster,
    project,
    mailNode,
    mails,
    release: (job: Job, options: ReleaseOptions = {}, status?: string) =>
      project.ends(project.submit(job, 'a', options), status),
    setMail: async (outcome: FakeOutcome) => {
      mailNode.outcome = () => outcome;
      for (const { ID } of mails()) mailNode.force(ID, outcome);
      await project.idle();
    },
  };
}

type Scene = Awaited<ReturnType<typeof start>>;

async function loseMailNode({ cluster, project, mailNode, mails }: Scene): Promise<void> {
  mailNode.goSilent();
  await cluster.until(() => mails().length === 0, 300_000);
  await cluster.call(System_GarbageCollect, {});
  await project.idle();
}

const faults: Record<string, (scene: Scene) => Promise<unknown>> = {
  'does not start again': ({ setMail }) => setMail({ status: 'pending', healthy: false }),
  'has failed': ({ setMail }) => setMail({ status: 'failed', healthy: false }),
  'has no node': loseMailNode,
};

for (const [name, breakMail] of Object.entries(faults))
  test(`each change of one service takes effect while another ${name}`, async (t) => {
    const scene = await start(t);
    const { cluster, project, release } = scene;
    await release(jobOf('one'));
    await breakMail(scene);

    assert.match(await release(jobOf('two'), onlyWeb), /mail: is .*, and was not changed/);
    assert.match(await release(jobOf('three'), {}, 'failed'), /the change is in effect, but mail is/);
    assert.match(await release(jobOf('bad'), onlyWeb, 'failed'), /The previous release is serving/);
    assert.equal(await project.running(), 'three:a');

    await project.ends(cluster.call(Project_Rollback, { JobID }));
    await project.ends(cluster.call(Project_Scale, { JobID, Counts: { web: 2 } }));
    await project.patch({ web__KEY: 'b' });
    await project.idle();
    await cluster.advance(660_000, 10_000);
    assert.equal(await project.running(), 'two:b,two:b');
  });

test('a service without any allocation returns with a node, although a release has skipped it', async (t) => {
  const scene = await start(t);
  await scene.release(jobOf('one'));
  scene.mailNode.goSilent();
  await scene.cluster.until(() => scene.mails().length === 0, 300_000);
  await scene.cluster.server.context.writes.write('collect', (tx) => {
    for (const { ID } of tx.allocsByNode(scene.mailNode.node.ID)) tx.delete('allocs', ID);
  });
  await scene.release(jobOf('two'), onlyWeb);
  await scene.project.addNode({ role: 'mail' });
  await scene.project.idle();
  assert.equal(scene.mails().length, 1);
});

test('a release starts a failed service beside its change, unless it names only others', async (t) => {
  const { release, setMail, mails } = await start(t);
  const mail = {
    ReschedulePolicy: {
      Attempts: 0,
      Interval: 0,
      Delay: 0,
      DelayFunction: '',
      MaxDelay: 0,
      Unlimited: false,
    },
  };
  await release(jobOf('one', {}, mail));
  await setMail({ status: 'failed' });
  await setMail({ status: 'running', healthy: true });
  for (const code of ['two', 'two']) await release(jobOf(code, {}, mail), onlyWeb);
  assert.equal(mails().length, 0);
  await release(jobOf('three', {}, mail));
  assert.equal(mails().length, 1);
});

test('an unchanged project gets no new version, and its plan is empty', async (t) => {
  const { cluster, release } = await start(t);
  await release(jobOf('one'));
  await release(jobOf('two'));
  assert.match(await release(jobOf('two')), /Nothing has changed/);
  const { Annotations } = await cluster.call(Job_Plan, { Job: cluster.job(JobID) });
  assert.equal(Annotations?.DesiredTGUpdates?.['mail']?.InPlaceUpdate, 0);
});

for (const [Condition, running] of [
  ['healthy', 'one:a'],
  ['started', 'two:a'],
])
  test(`an unhealthy dependency that must be ${Condition} leaves ${running}, and never stops a release without dependencies or a rollback`, async (t) => {
    const { cluster, project, release, setMail } = await start(t);
    const web = { DependsOn: [{ Name: 'mail', Condition }] } as Partial<TaskGroup>;
    await release(jobOf('one', web));
    await setMail({ status: 'pending', healthy: false });
    await release(jobOf('two', web), {}, 'failed');
    assert.equal(await project.running(), running);

    await release(jobOf('three', web), onlyWeb);
    await project.ends(cluster.call(Project_Rollback, { JobID }));
    assert.equal(await project.running(), running);
  });

test('a service that has never worked stops no other, and a restart does not make its release a good one', async (t) => {
  const { cluster, project, release, setMail, mails } = await start(t);
  await setMail({ status: 'failed', healthy: false });
  await release(jobOf('one'), {}, 'failed');
  await project.ends(cluster.call(Project_Control, { JobID, Action: 'restart', Services: ['web'] }));
  assert.deepEqual(
    (await project.get()).Releases?.map(({ Status }) => Status),
    ['failed'],
  );
  assert.equal(cluster.job(JobID).Stable, false);

  await release(jobOf('two'), onlyWeb);
  assert.match(await release(jobOf('three'), {}, 'failed'), /the change is in effect/);
  assert.equal(await project.running(), 'three:a');

  await setMail({ status: 'running', healthy: true });
  await release(jobOf('three'));
  assert.equal(mails().length, 1);
});

test('a scaling that waits for capacity stops no other change, and still takes effect', async (t) => {
  const { cluster, project, release, mails } = await start(t);
  const mail = {
    Constraints: [...placedOn('mail'), { LTarget: '', Operand: 'distinct_hosts', RTarget: 'true' }],
  };
  await release(jobOf('one', {}, mail));
  await project.ends(cluster.call(Project_Scale, { JobID, Counts: { mail: 2 } }), 'failed');
  await release(jobOf('two', {}, mail), onlyWeb);
  await project.addNode({ role: 'mail' });
  await project.idle();
  assert.equal(mails().length, 2);
});

const needs = (Name: string, Condition = 'healthy') => ({ DependsOn: [{ Name, Condition }] });

test('an edit that repairs a dependency starts the service that has waited for it', async (t) => {
  const { cluster, project, release, mails } = await start(t);
  const node = must(cluster.nodes[0], 'node');
  node.outcome = (alloc) => ({ status: 'running', healthy: alloc.Job?.Version !== 0 });
  await release(jobOf('one', {}, needs('web')), {}, 'failed');
  assert.equal(mails().length, 0);
  await project.patch({ web__KEY: 'b' });
  await project.idle();
  assert.equal(mails().length, 1);
});

test('a failed migration and the service behind it stop no other, and a rollback does not count it as done', async (t) => {
  const { cluster, project, release, mails, mailNode } = await start(t);
  const migrating = (code: string): Job => {
    const job = jobOf(code, {}, needs('migrate', 'completed'));
    const migrate = must(mockProjectJob('fixed', { migrates: true }).TaskGroups?.[0], 'group');
    return { ...job, TaskGroups: [...(job.TaskGroups ?? []), { ...migrate, Constraints: placedOn('mail') }] };
  };
  const runs = () =>
    cluster.state.allocsByJob('default', JobID).filter(({ TaskGroup }) => TaskGroup === 'migrate').length;
  const { outcome } = mailNode;
  mailNode.outcome = () => ({ status: 'failed', healthy: false });
  await release(migrating('one'), {}, 'failed');

  await release(migrating('two'), { KeptGroups: ['mail', 'migrate'] });
  assert.match(
    await release(migrating('three'), {}, 'failed'),
    /the change is in effect, but mail.*migrate has not completed/,
  );
  await project.ends(cluster.call(Project_Rollback, { JobID }));
  for (const mail of [2, 1]) await project.ends(cluster.call(Project_Scale, { JobID, Counts: { mail } }));
  assert.deepEqual([await project.running(), runs(), mails().length], ['two:a', 1, 0]);

  mailNode.outcome = outcome;
  await release(migrating('two'));
  assert.deepEqual([runs(), mails().length], [2, 1]);

  await release(migrating('four'), { RecreatedGroups: ['migrate'] });
  await cluster.call(System_GarbageCollect, {});
  await project.idle();
  const before = runs();
  await project.ends(cluster.call(Project_Rollback, { JobID }));
  assert.equal(runs(), before);
});

test('a release waits for a service that it has interrupted', async (t) => {
  const { cluster, project, release, mails, mailNode } = await start(t);
  await release(jobOf('one'));
  const node = must(cluster.nodes[0], 'node');
  const mail = must(mails()[0], 'mail');
  node.outcome = () => ({ status: 'running' });
  const started = project.submit(jobOf('two'));
  await cluster.advance(2_000, 500);
  mailNode.force(mail.ID, { status: 'pending', healthy: true });
  await cluster.advance(2_000, 500);
  node.outcome = () => ({ status: 'running', healthy: true });
  await cluster.advance(10_000, 500);
  mailNode.force(mail.ID, { status: 'running', healthy: true });
  assert.match(await project.ends(started), /mail: waiting until it is healthy/);
});

test('an unhealthy dependency undoes no scaling, and neither "job scale" nor "job revert"', async (t) => {
  const { cluster, project, release, setMail } = await start(t);
  for (const code of ['one', 'two']) await release(jobOf(code, needs('mail')));
  await setMail({ status: 'pending', healthy: false });
  await project.ends(cluster.call(Project_Scale, { JobID, Counts: { web: 3 } }));
  await cluster.call(Job_Scale, { JobID, Target: { Group: 'web' }, Count: 2 });
  await project.idle();
  assert.equal(await project.running(), 'two:a,two:a');
  await cluster.call(Job_Revert, { JobID, JobVersion: 0 });
  await project.idle();
  assert.equal(await project.running(), 'one:a');
});

test('a release starts a stopped service after its dependency, and is not undone if that service is still broken', async (t) => {
  const { cluster, project, release, setMail, mails } = await start(t);
  await release(jobOf('one', {}, needs('web')));
  await project.ends(cluster.call(Project_Control, { JobID, Action: 'stop', Services: ['mail'] }));
  await setMail({ status: 'pending', healthy: false });

  const node = must(cluster.nodes[0], 'node');
  node.outcome = () => ({ status: 'running' });
  const started = project.submit(jobOf('two', {}, needs('web')));
  await cluster.advance(3_000, 500);
  assert.equal(mails().length, 0);

  node.outcome = () => ({ status: 'running', healthy: true });
  assert.match(await project.ends(started, 'failed'), /the change is in effect/);
  assert.deepEqual([await project.running(), mails().length], ['two:a', 1]);
});

test('an unhealthy dependency does not bring an old secret back', async (t) => {
  const { project, release, setMail } = await start(t);
  await release(jobOf('one', needs('mail')));
  await setMail({ status: 'pending', healthy: false });
  await project.patch({ web__KEY: 'b' });
  await project.idle();
  assert.equal(await project.running(), 'one:b');
});
