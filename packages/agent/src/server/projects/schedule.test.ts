// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  type Job,
  Job_Validate,
  make,
  Overview_Attention,
  Project_Control,
  Project_Down,
  Project_Rollback,
  Project_Run,
  Project_Scale,
  ServiceRun,
  System_GarbageCollect,
} from '@serai/api';
import { must } from '#base';
import { isScheduledRun, scheduleMeta, tasksOf } from '#model';
import { mockProjectJob, TestCluster, TestProject } from '#testing';

const JobID = 'shop';
const minuteMs = 60_000;

/** Has `migrate`, `web`, and `report`, which depends on `web`. Without `cron`, that is an ordinary service. */
function jobOf(code: string, cron = '*/5 * * * *', timeZone = 'UTC'): Job {
  const job = mockProjectJob(code, { migrates: true });
  const web = must(job.TaskGroups?.[1], 'group');
  const report = {
    ...web,
    Name: 'report',
    Tasks: [{ ...must(web.Tasks?.[0], 'task'), Name: 'report' }],
    DependsOn: [{ Name: 'web', Condition: 'healthy' }],
    ...(cron && { Count: 0, Meta: { [scheduleMeta.cron]: cron, [scheduleMeta.timeZone]: timeZone } }),
  };
  return { ...job, TaskGroups: [...(job.TaskGroups ?? []).toReversed(), report] };
}

async function start(t: TestContext, first = jobOf('one')) {
  const cluster = await TestCluster.start(t);
  const project = await new TestProject(cluster).addNode();
  const release = (job: Job, status?: string) => project.ends(project.submit(job), status);
  await release(first);

  const runs = (): Job[] =>
    cluster.state
      .jobsByParent('default', JobID)
      .filter(isScheduledRun)
      .sort((a, b) => a.CreateIndex - b.CreateIndex);
  const live = () => runs().flatMap(({ ID }) => cluster.live(ID));
  return {
    cluster,
    project,
    release,
    runs,
    live,
    codes: () =>
      runs()
        .map((run) => tasksOf(run)[0]?.Env?.['CODE'])
        .join(),
    pass: (minutes: number) => cluster.advance(minutes * minuteMs),
    control: (Action: string, ...Services: string[]) =>
      project.ends(cluster.call(Project_Control, { JobID, Action, Services })),
    schedule: async () => (await project.get()).Services?.find(({ Name }) => Name === 'report')?.Schedule,
    end: async (status: 'complete' | 'failed') => {
      const alloc = must(live()[0], 'run');
      cluster.nodeOf(alloc).force(alloc.ID, { status, event: 'Terminated' });
      await cluster.advance(1_000);
    },
    issues: async () => {
      const { Attention } = await cluster.call(Overview_Attention, { Namespace: 'default' });
      return Attention?.Items?.flatMap(({ ID, Kind }) => (ID === JobID ? Kind : []));
    },
  };
}

test('a failed run is reported until the next success, also after garbage collection and a new leader', async (t) => {
  const { cluster, project, runs, pass, end, issues, schedule } = await start(t);
  assert.equal(runs().length, 0);
  await pass(5);
  await end('failed');

  await cluster.restart();
  await cluster.call(System_GarbageCollect, {});
  await pass(1);
  assert.equal(runs().length, 1);
  assert.equal((await schedule())?.LastRun?.Status, 'failed');

  await pass(4);
  await cluster.call(System_GarbageCollect, {});
  assert.deepEqual(await issues(), ['scheduled-run-failed']);
  assert.equal((await project.get()).Status, 'unhealthy');
  await end('complete');
  assert.deepEqual([await issues(), (await project.get()).Status], [[], 'healthy']);
  await cluster.call(System_GarbageCollect, {});
  assert.equal(runs().length, 1);
});

test('a run that hangs has no successor and is reported, until it is stopped', async (t) => {
  const { cluster, runs, pass, issues } = await start(t);
  await pass(10);
  assert.deepEqual(await issues(), []);
  await pass(6);
  assert.deepEqual([runs().length, await issues()], [1, ['scheduled-run-hanging']]);
  await assert.rejects(
    cluster.call(Project_Run, { JobID, Run: make(ServiceRun, { Service: 'report' }) }),
    /has not ended/,
  );

  await cluster.stopJob(must(runs()[0], 'run').ID);
  await pass(5);
  assert.deepEqual([runs().length, await issues()], [2, []]);
});

test('a run waits for its dependency across a change of leader, and is made up for once', async (t) => {
  const { cluster, runs, pass, issues, control, schedule, end } = await start(t);
  await control('stop', 'web');
  await pass(16);
  assert.deepEqual([runs().length, await issues()], [0, ['scheduled-run-late']]);
  assert.equal((await schedule())?.Waiting, 'its dependency web is not healthy');

  await cluster.restart();
  await control('start', 'web');
  await pass(0.5);
  await end('complete');
  await pass(0.5);
  assert.deepEqual([runs().length, await issues()], [1, []]);
});

test('a run waits for a release, and has the code that remains after a failure or a rollback', async (t) => {
  const { cluster, project, release, codes, pass, end } = await start(t);
  await pass(4);
  project.holdsMigrations = true;
  const second = project.submit(jobOf('two'));
  await pass(1.5);
  assert.equal(codes(), '');
  project.holdsMigrations = false;
  await project.ends(second);
  await pass(0.5);
  await end('complete');

  await release(jobOf('bad'), 'failed');
  await pass(5);
  await end('complete');
  await project.ends(cluster.call(Project_Rollback, { JobID }));
  await pass(5);
  assert.equal(codes(), 'two,two,one');
});

test('stop and down end the run and the schedule, and a start makes up for nothing', async (t) => {
  const { cluster, project, runs, live, pass, control, schedule, issues } = await start(t);
  await pass(5);
  await control('stop', 'report');
  assert.equal((await schedule())?.LastRun?.Status, 'stopped');
  await pass(5);
  await control('start', 'report');
  await pass(1);
  assert.deepEqual([runs().length, await issues()], [1, []]);

  await pass(4);
  assert.equal(live().length, 1);
  await project.ends(cluster.call(Project_Down, { JobID }));
  assert.equal((await schedule())?.LastRun?.Status, 'stopped');
  await pass(5);
  assert.equal(runs().length, 2);
});

test('a service has instances exactly while it has no schedule', async (t) => {
  const { cluster, project, release, runs, pass } = await start(t, jobOf('one', ''));
  const instances = () => cluster.live(JobID).filter(({ TaskGroup }) => TaskGroup === 'report').length;
  await release(jobOf('one'));
  assert.equal(instances(), 0);
  const scaling = cluster.call(Project_Scale, { JobID, Counts: { report: 1 } });
  assert.match(await project.ends(scaling, 'failed'), /runs on a schedule/);

  await project.ends(cluster.call(Project_Rollback, { JobID }));
  await pass(5);
  assert.deepEqual([instances(), runs().length], [1, 0]);
});

test('a schedule follows its time zone, and needs a valid one', async (t) => {
  const { cluster, schedule } = await start(t, jobOf('one', '30 3 * * *', 'Asia/Tokyo'));
  assert.match(new Date(must(await schedule(), 'schedule').NextRun / 1e6).toISOString(), /T18:30:00/);
  assert.match(
    (await cluster.call(Job_Validate, { Job: jobOf('one', '@daily', 'Mars') })).Error,
    /time zone "Mars"/,
  );
});

test("another service's hung migration blocks no schedule", async (t) => {
  const { project, runs, pass } = await start(t);
  project.holdsMigrations = true;
  await project.submit(jobOf('one'), 'a', { RecreatedGroups: ['migrate'] });
  await pass(6);
  assert.equal(runs().length, 1);
});
