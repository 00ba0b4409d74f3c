// SPDX-License-Identifier: MPL-2.0
// `depends_on` on a whole server with fake nodes.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  Alloc_Stop,
  type Job,
  Job_Plan,
  make,
  Namespace,
  Namespace_UpsertNamespaces,
  Overview_Attention,
  System_GarbageCollect,
  second,
} from '@serai/api';
import { type FakeOutcome, mockBatchJob, mockJob, mockSystemJob, mockUpdate, TestCluster } from '#testing';
import { whyUndeployed } from '../../../src/server/apply/undeployed.ts';

function single(job: Job, version = '1'): Job {
  const TaskGroups = (job.TaskGroups ?? []).map((group) => ({
    ...group,
    Count: 1,
    ReschedulePolicy: group.ReschedulePolicy && { ...group.ReschedulePolicy, Attempts: 0, Unlimited: false },
    Tasks: (group.Tasks ?? []).map((task) => ({ ...task, Env: { VERSION: version } })),
  }));
  return { ...job, TaskGroups };
}
const service = (ID: string, DependsOn: string[] = [], version = '1'): Job =>
  single(mockJob({ ID, DependsOn }), version);
const batch = (ID: string, version = '1'): Job => single(mockBatchJob({ ID }), version);

/** A cluster whose node reports the outcome that the test sets for a job. By default, allocations run. */
async function start(t: Parameters<typeof TestCluster.start>[0]) {
  const cluster = await TestCluster.start(t);
  const node = await cluster.addNode();
  const outcomes = new Map<string, FakeOutcome>();
  node.outcome = ({ JobID }) => outcomes.get(JobID) ?? { status: 'running', healthy: true };
  const set = async (job: string, outcome: FakeOutcome): Promise<void> => {
    outcomes.set(job, outcome);
    await cluster.advance(3_000, 1_000);
  };
  const waitingFor = (job: string): string[] =>
    cluster
      .evals(job)
      .filter(({ Status }) => Status === 'blocked')
      .flatMap(({ FailedTGAllocs }) => Object.values(FailedTGAllocs ?? {}))
      .map(({ WaitingFor }) => WaitingFor?.Message ?? '');
  return { cluster, set, waitingFor };
}

test('a job waits for a service to be healthy and a batch job to complete, also across a server restart', async (t) => {
  const { cluster, set, waitingFor } = await start(t);
  const { Warnings } = await cluster.register(service('web', ['db', 'migrate']));
  assert.match(Warnings, /depends_on names job "db", which does not exist in namespace "default"/);
  await set('db', { status: 'pending' });
  assert.deepEqual(waitingFor('web'), ['waiting for job "db", which does not exist']);

  await cluster.run(service('db'));
  await cluster.run(batch('migrate'));
  await set('migrate', { status: 'running' });
  assert.deepEqual(waitingFor('web'), ['waiting for job "db" to be healthy']);
  await cluster.restart();
  await set('db', { status: 'running', healthy: true });
  assert.deepEqual(waitingFor('web'), ['waiting for job "migrate" to complete']);
  const attention = async (): Promise<unknown> =>
    (await cluster.call(Overview_Attention, { Namespace: 'default' })).Attention?.Items?.find(
      ({ ID }) => ID === 'web',
    )?.Why;
  assert.equal(await attention(), undefined);
  await set('migrate', { status: 'failed' });
  assert.equal(await attention(), 'waiting for job "migrate", which failed');
  assert.deepEqual(
    [waitingFor('web'), cluster.allocs('web')],
    [['waiting for job "migrate", which failed'], []],
  );

  await set('migrate', { status: 'complete' });
  await cluster.run(batch('migrate', '2'));
  await cluster.advance(3_000, 1_000);
  assert.deepEqual([waitingFor('web'), cluster.live('web').length], [[], 1]);
});

test('a batch job that exceeded its max_run_duration does not satisfy a dependency', async (t) => {
  const { cluster, set, waitingFor } = await start(t);
  await cluster.run(batch('migrate'));
  await cluster.register(service('web', ['migrate']));
  await set('migrate', { status: 'complete', event: 'Max Run Duration Exceeded' });
  await cluster.call(System_GarbageCollect, {});
  await cluster.advance(3_000, 1_000);
  assert.deepEqual(
    [waitingFor('web'), cluster.allocs('web')],
    [['waiting for job "migrate", which exceeded its max_run_duration'], []],
  );
  assert.deepEqual(whyUndeployed(cluster.state, cluster.state.job('default', 'migrate') ?? assert.fail()), {
    Failed: true,
    Reason: 'it exceeded its max_run_duration',
  });

  await set('migrate', { status: 'complete' });
  await cluster.run(batch('migrate', '2'));
  await cluster.advance(3_000, 1_000);
  assert.deepEqual([waitingFor('web'), cluster.live('web').length], [[], 1]);
});

for (const [type, web] of [
  ['service', (version: string) => service('web', ['migrate'], version)],
  ['system', (version: string) => single(mockSystemJob({ ID: 'web', DependsOn: ['migrate'] }), version)],
] as const)
  test(`an update of a ${type} job keeps its old allocation while it waits`, async (t) => {
    const { cluster, set, waitingFor } = await start(t);
    const versions = (): unknown[] => cluster.live('web').map(({ Job }) => Job?.Version);
    await cluster.run(batch('migrate'));
    await cluster.run(web('1'));
    assert.deepEqual(versions(), []);
    await set('migrate', { status: 'complete' });
    assert.deepEqual(versions(), [0]);

    await set('migrate', { status: 'running' });
    await cluster.run(batch('migrate', '2'));
    await cluster.run(web('2'));
    assert.deepEqual([versions(), waitingFor('web')], [[0], ['waiting for job "migrate" to complete']]);
    await set('migrate', { status: 'complete' });
    assert.deepEqual([versions(), waitingFor('web')], [[1], []]);
  });

test('a completed dependency is not collected, and scaling up does not need it', async (t) => {
  const { cluster, set } = await start(t);
  await set('migrate', { status: 'complete' });
  await set('unrelated', { status: 'complete' });
  for (const job of [batch('migrate'), batch('unrelated'), service('web', ['migrate'])])
    await cluster.run(job);
  await cluster.call(System_GarbageCollect, {});
  assert.deepEqual(
    [...cluster.state.jobs()].map(({ ID }) => ID),
    ['migrate', 'web'],
  );

  await cluster.stopJob('migrate', { purge: true });
  const web = service('web', ['migrate']);
  await cluster.run({ ...web, TaskGroups: (web.TaskGroups ?? []).map((group) => ({ ...group, Count: 2 })) });
  assert.equal(cluster.live('web').length, 2);
});

test('a job of the same name in another namespace does not count, and a plan shows the wait', async (t) => {
  const { cluster } = await start(t);
  await cluster.call(Namespace_UpsertNamespaces, { Namespaces: [make(Namespace, { Name: 'other' })] });
  await cluster.run(service('db'));
  const Job = { ...service('web', ['db']), Namespace: 'other' };
  const { FailedTGAllocs, Diff } = await cluster.call(Job_Plan, { Job, Namespace: 'other', Diff: true });
  assert.equal(FailedTGAllocs?.['web']?.WaitingFor?.Message, 'waiting for job "db", which does not exist');
  assert.ok(Diff?.Objects?.some(({ Name }) => Name === 'DependsOn'));
});

test('cycles are rejected', async (t) => {
  const { cluster } = await start(t);
  await cluster.register(service('a', ['b']));
  await cluster.register(service('b', ['c']));
  await assert.rejects(cluster.register(service('c', ['x', 'a'])), /cycle: "c" -> "a" -> "b" -> "c"/);
  await assert.rejects(cluster.register(service('d', ['d'])), /depends_on names the job itself/);
});

for (const event of ['fails', 'is stopped'])
  test(`an old allocation that ${event} while an update waits is replaced with its own version`, async (t) => {
    const { cluster, set, waitingFor } = await start(t);
    const web = (version: string): Job => {
      const job = service('web', ['migrate'], version);
      const TaskGroups = (job.TaskGroups ?? []).map((group) => ({
        ...group,
        Update: mockUpdate(),
        ReschedulePolicy: group.ReschedulePolicy && {
          ...group.ReschedulePolicy,
          Attempts: 1,
          Delay: 5 * second,
        },
      }));
      return { ...job, TaskGroups };
    };
    const versions = (): unknown[] => cluster.live('web').map(({ Job }) => Job?.Version);
    await cluster.run(batch('migrate'));
    await cluster.run(web('1'));
    await set('migrate', { status: 'complete' });
    await set('migrate', { status: 'failed' });
    await cluster.run(batch('migrate', '2'));
    await cluster.run(web('2'));
    const [old] = cluster.live('web');
    assert.ok(old);
    if (event === 'fails') await set('web', { status: 'failed' });
    else await cluster.call(Alloc_Stop, { AllocID: old.ID });
    await set('web', { status: 'running', healthy: true });
    await cluster.advance(10_000, 1_000);
    assert.deepEqual([versions(), waitingFor('web')], [[0], ['waiting for job "migrate", which failed']]);
    assert.notEqual(cluster.live('web')[0]?.ID, old.ID);

    await set('migrate', { status: 'complete' });
    await cluster.run(batch('migrate', '3'));
    await cluster.advance(5_000, 1_000);
    assert.deepEqual([versions(), waitingFor('web')], [[1], []]);
    assert.ok(cluster.deployments('web').every(({ Status }) => Status === 'successful'));
  });

test('while an update waits, a replacement waits only for services, and a stopped job stays down', async (t) => {
  const { cluster, set } = await start(t);
  const web = service('web', ['missing', 'db'], '2');
  for (const job of [service('db'), service('web', ['db']), web]) await cluster.run(job);
  await cluster.stopJob('db');
  await cluster.call(Alloc_Stop, { AllocID: cluster.live('web')[0]?.ID ?? '' });
  await set('db', { status: 'running', healthy: true });
  assert.equal(cluster.live('web').length, 0);
  await cluster.run(service('db'));
  await cluster.advance(3_000, 1_000);
  assert.deepEqual(
    cluster.live('web').map(({ Job }) => Job?.Version),
    [0],
  );
  await cluster.stopJob('web');
  await cluster.run(web);
  assert.equal(cluster.live('web').length, 0);
});

test('a deployed allocation that missed healthy_deadline after a reboot counts once it runs', async (t) => {
  const { cluster, set } = await start(t);
  const db = service('db');
  await cluster.run({
    ...db,
    TaskGroups: (db.TaskGroups ?? []).map((it) => ({ ...it, Update: mockUpdate() })),
  });
  await set('db', { status: 'running', healthy: true });
  await set('db', { status: 'pending', healthy: false });
  await cluster.run(service('web', ['db']));
  assert.equal(cluster.live('web').length, 0);
  await set('db', { status: 'running', healthy: false });
  assert.equal(cluster.live('web').length, 1);
});

test('a waiting job is no longer reported as soon as its missing dependency is registered', async (t) => {
  const { cluster } = await start(t);
  await cluster.run(service('web', ['db']));
  await cluster.register(service('db'));
  const { Attention } = await cluster.call(Overview_Attention, { Namespace: 'default' });
  assert.deepEqual(Attention?.Items?.filter(({ ID }) => ID === 'web') ?? [], []);
});

for (const job of [service('app'), single(mockSystemJob({ ID: 'app' })), batch('app')])
  test(`a failed ${job.Type} dependency is reported until it is fixed, also after garbage collection`, async (t) => {
    const { cluster, set } = await start(t);
    const reported = async (): Promise<boolean[]> => {
      const { Attention } = await cluster.call(Overview_Attention, { Namespace: 'default' });
      return [
        (Attention?.Items ?? []).some(({ Kind }) => Kind === 'job-failed' || Kind === 'job-incomplete'),
        whyUndeployed(cluster.state, cluster.state.job('default', 'app') ?? job)?.Failed ?? false,
      ];
    };
    await cluster.run(job);
    await cluster.run(service('web', ['app']));
    await set('app', { status: 'failed' });
    assert.deepEqual(await reported(), [true, true]);
    await cluster.call(System_GarbageCollect, {});
    await cluster.advance(3_000, 1_000);
    assert.deepEqual(await reported(), [true, true]);
    await set('app', { status: job.Type === 'batch' ? 'complete' : 'running', healthy: true });
    await cluster.run(single(job, '2'));
    await cluster.advance(3_000, 1_000);
    assert.deepEqual(await reported(), [false, false]);
  });
