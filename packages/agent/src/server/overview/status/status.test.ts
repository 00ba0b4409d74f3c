// SPDX-License-Identifier: MPL-2.0
// Attention, alerts and the project's API must give the same verdict.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  type Allocation,
  Deployment_SetAllocHealth,
  Ingress_Report,
  type Job,
  Job_Overview,
  make,
  NetworkResource,
  Node_UpdateAlloc,
  Node_UpdateStatus,
  Overview_Attention,
  Port,
  Project_Release,
  Project_Scale,
  ReschedulePolicy as Reschedule,
  ServiceCheckState,
  ServiceRegistration_Upsert,
  TaskEvent,
  TaskLifecycleConfig,
  TaskState,
} from '@serai/api';
import { must } from '#base';
import { ingressErrorRateKey, ingressFailureKey } from '#ingress';
import { canonicalizeJob, mapGroups } from '#model';
import type { StateSnapshot } from '#state';
import {
  mockJob,
  mockNode,
  mockProjectJob,
  mockRegistration,
  mockService,
  TestCluster,
  TestProject,
  until,
} from '#testing';
import { ingressRoutes } from '../../ingress/routes.ts';
import { AlertSources } from '../../notify/alert-sources.ts';
import type { Issue } from '../attention/issue.ts';
import { IssueSources } from '../attention/sources.ts';
import { restartedCrashes } from './crashes.ts';

/** Returns the project `shop`. `codes` has the version of each service. */
function shop(codes: Readonly<Record<string, string>>, Update: object = {}): Job {
  const { Driver, Config } = must(mockJob().TaskGroups?.[0]?.Tasks?.[0], 'task');
  const TaskGroups = Object.entries(codes).map(([Name, CODE]) => ({
    Name,
    Update: { AutoRevert: true, ProgressDeadline: 0, ...Update },
    Tasks: [{ Name, Driver, Config, Env: { CODE }, Resources: { CPU: 20, MemoryMB: 32, MemoryMaxMB: 200 } }],
  }));
  return canonicalizeJob({ ID: 'shop', Name: 'shop', Meta: mockProjectJob('').Meta, TaskGroups });
}

const oom = { ExitCode: 137, Details: { oom_killed: 'true' } };

async function start(t: TestContext, ...names: string[]) {
  const cluster = await TestCluster.start(t);
  const project = await new TestProject(cluster).addNode();
  const submit = (Job: Job) => cluster.call(Project_Release, { Job });
  const codes = Object.fromEntries(names.map((name) => [name, 'one']));
  await project.ends(submit(shop(codes)));
  await cluster.advance(5_000);

  const newest = (name: string): Allocation =>
    must(
      cluster
        .live('shop')
        .filter(({ TaskGroup }) => TaskGroup === name)
        .sort((a, b) => b.CreateIndex - a.CreateIndex)[0],
      name,
    );
  /** Reports a change to a service's task, as its node does. */
  const report = async (name: string, change: Partial<TaskState>, ...events: Partial<TaskEvent>[]) => {
    const alloc = newest(name);
    const before = alloc.TaskStates?.[name] ?? make(TaskState, { State: 'running' });
    const added = events.map((event) => make(TaskEvent, { Time: cluster.clock.nowMs() * 1e6, ...event }));
    const state = { ...before, ...change, Events: [...(before.Events ?? []), ...added].slice(-10) };
    const update = {
      ...alloc,
      ClientStatus: state.Failed ? 'failed' : state.State,
      TaskStates: { [name]: state },
    };
    await cluster.call(Node_UpdateAlloc, { Alloc: [update] });
  };
  const crash = (name: string, exit: Partial<TaskEvent> = { ExitCode: 1 }) =>
    report(
      name,
      { State: 'pending', Restarts: (newest(name).TaskStates?.[name]?.Restarts ?? 0) + 1 },
      { Type: 'Terminated', ...exit },
      { Type: 'Restarting', RestartReason: 'Restart within policy' },
    );
  const run = (name: string) => report(name, { State: 'running' }, { Type: 'Started' });
  const loop = async (name: string, exit?: Partial<TaskEvent>) => {
    for (const _ of [1, 2]) await crash(name, exit).then(() => run(name));
  };

  const { context } = cluster.server;
  const issues = async () =>
    ((await cluster.call(Overview_Attention, { Namespace: 'default' })).Attention?.Items ?? []).filter(
      (item) => item.Object === 'job',
    );
  const alerts = () =>
    [...new AlertSources(context).current(context.store.snapshot()).values()]
      .filter(({ item, isHeld }) => item.Object === 'job' && !isHeld)
      .map(({ item }) => item);
  /** Returns the services with a problem as `name status severity`, after checking that all sources name the same. */
  const verdicts = async (): Promise<string[]> => {
    const { Status, Services } = await project.get();
    const failing = (Services ?? []).filter(({ StatusReason }) => StatusReason);
    const listed = (await issues()).map(({ Service, Severity }) => `${Service} ${Severity}`).sort();
    assert.deepEqual(
      alerts()
        .map(({ Service, Severity }) => `${Service} ${Severity}`)
        .sort(),
      listed,
    );
    assert.deepEqual(
      failing.map(({ Name }) => Name).sort(),
      listed.map((each) => each.split(' ')[0]),
    );
    assert.equal(Status, failing.length > 0 ? 'unhealthy' : 'healthy');
    const { Page } = await cluster.call(Job_Overview, { Namespace: 'default' });
    assert.equal(Page?.Jobs?.[0]?.State === 'healthy', failing.length === 0);
    return listed.map((each) =>
      each.replace(' ', ` ${failing.find(({ Name }) => each.startsWith(Name))?.Status} `),
    );
  };
  return { cluster, project, submit, codes, report, crash, run, loop, issues, alerts, verdicts };
}

test('a crash loop, an out-of-memory kill and a failing check at once have one verdict each', async (t) => {
  const { cluster, report, loop, issues, verdicts } = await start(t, 'api', 'db', 'mailer', 'web');
  assert.deepEqual(await verdicts(), []);
  await loop('mailer');
  await loop('api', oom);
  const check = {
    ID: 'db',
    Name: 'alive',
    Status: 'critical',
    Output: 'refused',
    Since: cluster.clock.nowIso(),
  };
  await report('db', { Healthcheck: make(ServiceCheckState, check) });
  await cluster.advance(31_000);
  assert.deepEqual(await verdicts(), ['api crashing high', 'db unhealthy high', 'mailer crashing high']);

  const texts = (await issues())
    .map(({ What, Why, Next, Command }) => [What, Why, Next, Command].join(' | '))
    .sort();
  assert.deepEqual(texts, [
    `1 instance of service db of shop fails a health check | refused | read the check's output and the logs | serai compose -namespace=default -p shop logs -tail=100 db`,
    // Without memory oversubscription, the job's maximum of 200 MiB does not apply.
    'Service api of shop keeps crashing | killed: out of memory at its limit of 32 MiB; restarted 2 times | raise "mem_limit" in the Compose file, or make it use less | serai compose -namespace=default -p shop ps',
    'Service mailer of shop keeps crashing | exit code 1; restarted 2 times | check its logs | serai compose -namespace=default -p shop logs -tail=100 mailer',
  ]);
});

test('a crash loop lasts through growing restart delays, and ends a minute after its repair', async (t) => {
  const { cluster, project, report, crash, run, loop, verdicts } = await start(t, 'db');
  const CrashingSince = cluster.clock.nowMs() * 1e6;
  await report('db', { CrashingSince });
  await loop('db');
  for (const delayMs of [5_000, 40_000, 90_000, 300_000]) {
    await crash('db');
    await cluster.advance(delayMs);
    assert.deepEqual(await verdicts(), ['db crashing high']);
    await run('db');
    await cluster.advance(20_000);
    assert.deepEqual(await verdicts(), ['db crashing high']);
  }
  assert.partialDeepStrictEqual((await project.get()).Services, [
    { Restarts: 6, StatusSince: CrashingSince },
  ]);
  await cluster.advance(41_000);
  assert.deepEqual(await verdicts(), []);

  await cluster.advance(900_000, 10_000);
  await crash('db').then(() => run('db'));
  assert.deepEqual(await verdicts(), ['db degraded medium'], 'a much later crash is no loop');
});

test('a rollback is advised only if the last release has changed the service', async (t) => {
  const { cluster, project, submit, codes, loop, issues } = await start(t, 'db', 'web');
  await project.ends(submit(shop({ ...codes, web: 'two' })));
  await project.ends(cluster.call(Project_Scale, { JobID: 'shop', Counts: { web: 2 } }));
  await cluster.advance(1_000);
  await loop('db');
  await loop('web');
  assert.deepEqual((await issues()).map(({ Service, Next }) => `${Service}: ${Next}`).sort(), [
    'db: check its logs',
    'web: check its logs; if the last change is the cause, roll back to release 1',
  ]);
});

test('a release that crashes beside the old one sends only its outcome, with release numbers', async (t) => {
  const { cluster, project, submit, loop, crash, issues, alerts } = await start(t, 'web');
  await project.ends(cluster.call(Project_Scale, { JobID: 'shop', Counts: { web: 2 } }));
  const node = must(cluster.nodes[0], 'node');
  const { outcome } = node;
  const isBad = ({ Job }: Allocation): boolean => Job?.TaskGroups?.[0]?.Tasks?.[0]?.Env?.['CODE'] === 'bad';
  node.outcome = (alloc) => (isBad(alloc) ? { status: 'running' } : outcome(alloc));
  const started = submit(shop({ web: 'bad' }, { Canary: 1, AutoPromote: true }));
  await cluster.until(() => cluster.live('shop').some(isBad), 30_000);
  await loop('web');
  await crash('web');
  assert.deepEqual(
    (await issues()).map(({ Severity, Next }) => [Severity, Next]),
    [['medium', 'check its logs']],
  );
  assert.deepEqual(alerts(), []);

  node.outcome = outcome;
  await project.ends(started, 'failed');
  await project.idle();
  assert.deepEqual(
    alerts().map(({ What, Command }) => [What, Command]),
    [
      [
        'Release 2 of shop failed and was rolled back to release 1',
        'serai compose -namespace=default -p shop rollback -list',
      ],
    ],
  );
  const { context } = cluster.server;
  assert.ok(
    [...new AlertSources(context).current(cluster.state).keys()].some((key) =>
      /"Version \d of shop failed/.test(key),
    ),
    'the key is that of 0.5.0',
  );
  assert.equal((await project.get()).Status, 'healthy');
});

test('a lost machine is not announced for each service, and none of them counts as healthy', async (t) => {
  const { cluster, project, alerts } = await start(t, 'api', 'db', 'web');
  cluster.nodes[0]?.goSilent();
  await cluster.advance(120_000);
  assert.deepEqual(
    alerts().map(({ Kind, Service }) => [Kind, Service]),
    [['job-unplaced', '']],
  );
  assert.deepEqual(
    (await project.get()).Services?.map(({ Status }) => Status),
    ['down', 'down', 'down'],
  );
});

// maxListedServices
test('beyond ten failing services of a job, one issue and one alert count the rest', async (t) => {
  const names = Array.from({ length: 14 }, (_, at) => `s${at}`);
  const { loop, issues, alerts } = await start(t, ...names);
  for (const name of names) await loop(name);
  for (const found of [await issues(), alerts()]) {
    assert.equal(found.length, 11);
    assert.equal(found.find(({ Service }) => Service === '')?.What, '4 more services of shop are failing');
  }
});

test('a slow crash loop is reported although another instance serves', async (t) => {
  const { cluster, project, crash, run, verdicts } = await start(t, 'web');
  await project.ends(cluster.call(Project_Scale, { JobID: 'shop', Counts: { web: 2 } }));
  await crash('web', oom).then(() => run('web'));
  assert.deepEqual(await verdicts(), []);
  await cluster.advance(1_200_000, 10_000);
  await crash('web', oom).then(() => run('web'));
  assert.deepEqual(await verdicts(), ['web degraded medium']);
});

test('a crash loop with short and long runs does not end during a long one', async (t) => {
  const { cluster, crash, run, verdicts } = await start(t, 'web');
  await run('web');
  for (const runMs of [240_000, 5_000]) {
    await cluster.advance(runMs, 5_000);
    await crash('web').then(() => run('web'));
  }
  await cluster.advance(230_000, 10_000);
  assert.deepEqual(await verdicts(), ['web crashing high']);
});

test('an update in place does not end a crash loop', async (t) => {
  const { cluster, loop } = await start(t, 'web');
  await loop('web');
  const alloc = must(cluster.live('shop')[0], 'allocation');
  const Timestamp = new Date(cluster.clock.nowMs() + 10_000).toISOString();
  const healthy = { ...alloc, DeploymentStatus: { ...must(alloc.DeploymentStatus, 'status'), Timestamp } };
  const Job = { ...must(alloc.Job, 'job'), JobModifyIndex: alloc.CreateIndex + 1 };
  assert.deepEqual([restartedCrashes(healthy).length, restartedCrashes({ ...healthy, Job }).length], [0, 1]);
});

test('a service that keeps exiting with 0 at once is crashing, unlike one that works in between', async (t) => {
  const { cluster, project, crash, run, loop, verdicts } = await start(t, 'web');
  await run('web');
  await loop('web', { ExitCode: 0 });
  assert.deepEqual(await verdicts(), ['web crashing high']);
  assert.equal((await project.get()).Services?.[0]?.StatusReason, 'exit code 0');
  await cluster.advance(120_000, 10_000);
  for (const runMs of [0, 1_000, 30_000, 30_000]) {
    await cluster.advance(runMs, 10_000);
    await crash('web', { ExitCode: 0 }).then(() => run('web'));
    assert.deepEqual(await verdicts(), [], `after ${runMs} ms`);
  }
});

test('an instance that has failed for good in its first release counts as Crashing', async (t) => {
  const { cluster, project, submit, codes, report } = await start(t, 'db');
  must(cluster.nodes[0], 'node').outcome = () => ({ status: 'running' });
  const job = shop({ ...codes, web: 'one' }, { AutoRevert: false });
  const ReschedulePolicy = make(Reschedule, { Attempts: 0, Unlimited: false });
  await submit({
    ...job,
    TaskGroups: (job.TaskGroups ?? []).map((group) => ({ ...group, ReschedulePolicy })),
  });
  await cluster.until(() => cluster.live('shop').some(({ TaskGroup }) => TaskGroup === 'web'), 30_000);
  await report('web', { State: 'dead', Failed: true }, { Type: 'Terminated', ExitCode: 1 });
  assert.equal((await project.get()).Services?.find(({ Name }) => Name === 'web')?.Crashing, 1);
});

/** Starts `app` in the network of `vpn`. Returns a function that reports the state of `app`. */
async function startShared(t: TestContext) {
  const scene = await start(t, 'vpn');
  const { cluster, project, submit } = scene;
  const job = shop({ vpn: 'one' });
  const group = must(job.TaskGroups?.[0], 'group');
  const vpn = must(group.Tasks?.[0], 'task');
  const Lifecycle = make(TaskLifecycleConfig, { Hook: 'poststart', IgnoreFailure: true });
  const Tasks = [vpn, { ...vpn, Name: 'app', Lifecycle }];
  await project.ends(submit({ ...job, TaskGroups: [{ ...group, Tasks }] }));
  await cluster.advance(5_000);
  const reportApp = (State: string, ...events: Partial<TaskEvent>[]) => {
    const Events = events.map((event) => make(TaskEvent, { Time: cluster.clock.nowMs() * 1e6, ...event }));
    const TaskStates = {
      vpn: make(TaskState, { State: 'running' }),
      app: make(TaskState, { State, Events }),
    };
    return cluster.call(Node_UpdateAlloc, {
      Alloc: [{ ...must(cluster.live('shop')[0], 'vpn'), TaskStates }],
    });
  };
  return { ...scene, reportApp };
}

test("a service that has ended in another's network is down, or completed after exit code 0", async (t) => {
  const { project, reportApp, verdicts, alerts } = await startShared(t);
  await reportApp('dead', { Type: 'Started' }, { Type: 'Terminated', ExitCode: 137 });
  assert.deepEqual(await verdicts(), ['app down high']);
  assert.match(alerts()[0]?.Command ?? '', / restart vpn$/);
  await reportApp('dead', { Type: 'Started' }, { Type: 'Terminated', ExitCode: 0 });
  assert.deepEqual(await verdicts(), []);
  assert.deepEqual(
    (await project.get()).Services?.map(({ Status }) => Status),
    ['healthy', 'completed'],
  );
});

test("the outage of a shared group's route is part of the alert of the service that causes it", async (t) => {
  const { reportApp, alerts } = await startShared(t);
  await reportApp('dead', { Type: 'Started' }, { Type: 'Terminated', ExitCode: 1 });
  const { all } = IssueSources.prototype;
  t.mock.method(IssueSources.prototype, 'all', function (this: IssueSources, state: StateSnapshot): Issue[] {
    const subject = {
      object: 'job',
      namespace: 'default',
      id: 'shop',
      name: 'shop',
      service: 'vpn',
    } as const;
    const texts = { what: '', why: '', next: '' };
    return [
      ...all.call(this, state),
      { ...subject, ...texts, kind: 'route-down', severity: 'high', sinceMs: 0 },
    ];
  });
  assert.deepEqual(
    alerts().map(({ Kind, Service }) => [Kind, Service]),
    [['job-incomplete', 'app']],
  );
});

test('services that pass their checks but return errors have one verdict each, until they are replaced', async (t) => {
  const { cluster, project, submit, codes, issues, verdicts } = await start(t, 'api', 'web');
  const Attributes = { ...mockNode().Attributes, 'serai.ingress': 'true' };
  const { id: NodeID } = await cluster.addNode({ Attributes, NodePool: 'edge' });
  const service = (Name: string) => ({ Name, Tags: [`ingress.host=${Name}.test`] });
  const Networks = [make(NetworkResource, { DynamicPorts: [make(Port, { Label: 'http' })] })];
  const job = shop(codes);
  const TaskGroups = (job.TaskGroups ?? []).map((group) => ({
    ...group,
    Networks,
    Services: [mockService(service(group.Name))],
  }));
  await project.ends(submit({ ...job, TaskGroups }));
  const Services = cluster.live('shop').map((alloc) => {
    const { HostIP: Address, Value: Port } = must(alloc.AllocatedResources?.Shared.Ports?.[0], 'port');
    const { Name: ServiceName, Tags } = service(alloc.TaskGroup);
    return mockRegistration(alloc, { ServiceName, Tags, Address, Port });
  });
  await cluster.call(ServiceRegistration_Upsert, { Services });
  const served = () =>
    ingressRoutes(cluster.server.context.store.snapshot()).filter(({ Problem }) => !Problem);
  await until(() => cluster.clock.advance(60).then(() => served().length === 2), 'the routes');
  assert.deepEqual(await verdicts(), []);

  const errors = served()
    .flatMap(({ Backends }) => Backends ?? [])
    .map(ingressErrorRateKey);
  const FailingSinceMs = Object.fromEntries(errors.map((key) => [key, cluster.clock.nowMs() - 60_000]));
  const alertKeys = () =>
    [...new AlertSources(cluster.server.context).current(cluster.state).keys()]
      .filter((key) => key.includes('shop'))
      .sort();
  const reportFor = async (seconds: number, keys: string[]) => {
    const Unreachable = Object.fromEntries(keys.map((key) => [key, '5xx']));
    for (let second = 0; second < seconds; second += 5) {
      await cluster.call(Ingress_Report, { NodeID, Unreachable, FailingSinceMs });
      await cluster.advance(5_000, 1_000);
    }
  };
  await reportFor(5, errors);
  assert.deepEqual(await verdicts(), ['api degraded medium', 'web degraded medium']);
  assert.equal(
    (await cluster.call(Job_Overview, { Namespace: 'default' })).Page?.Jobs?.[0]?.State,
    'degraded',
  );

  const keys = alertKeys();
  await reportFor(15, [...errors, ...served().map(ingressFailureKey)]);
  assert.deepEqual(await verdicts(), ['api failing high', 'web failing high']);
  assert.deepEqual(alertKeys(), keys);
  const web = (await issues()).find(({ Service }) => Service === 'web');
  assert.equal(web?.IsProject, true);
  assert.match(web?.Next ?? '', /roll back to release 1$/);
  assert.match(web?.Command ?? '', /^serai compose .* logs .* web$/);

  await project.ends(submit(shop(codes)));
  await reportFor(5, errors);
  assert.deepEqual(await verdicts(), []);
});

test('the services of a lost machine name it as the cause, and their one issue counts them', async (t) => {
  const { cluster, project, issues } = await start(t, 'mailer', 'worker');
  await cluster.call(Node_UpdateStatus, {
    NodeID: must(cluster.live('shop')[0], 'instance').NodeID,
    Status: 'down',
  });
  await cluster.settle();
  for (const { StatusReason } of must((await project.get()).Services, 'services'))
    assert.match(StatusReason ?? '', /^its node is down/);
  assert.match(
    (await issues()).map(({ What }) => What).join(),
    /service mailer and 1 more (are|may be) down$/,
  );
});

test('a release calls a crashing neighbor what its status does', async (t) => {
  const { cluster, project, submit, codes, loop, crash } = await start(t, 'mailer', 'web');
  const release = (web: string) =>
    submit(mapGroups(shop({ ...codes, web }), (group) => ({ ...group, Run: 'until_success' })));
  await project.ends(release('two'));
  await cluster.advance(5_000);
  await loop('mailer');
  await crash('mailer');
  assert.match(await project.ends(release('three'), 'failed'), /but mailer is crashing$/);
});

test('a release succeeds beside a degraded service, and warns about it', async (t) => {
  const { cluster, project, submit, codes, crash, run } = await start(t, 'mailer', 'web');
  const release = (web: string) =>
    submit(mapGroups(shop({ ...codes, web }), (group) => ({ ...group, Run: 'until_success' })));
  await project.ends(release('two'));
  await cluster.advance(5_000);
  await crash('mailer');
  await run('mailer');
  const warning = /mailer: is degraded, and was not changed/;
  assert.match(await project.ends(release('three')), warning);
  assert.match(await project.ends(release('three')), warning);
});

test("a failed release's issue has the output of the check that failed it", async (t) => {
  const { cluster, project, submit, report, issues } = await start(t, 'web');
  const node = must(cluster.nodes[0], 'node');
  const { outcome } = node;
  node.outcome = () => ({ status: 'running' });
  const started = submit(shop({ web: 'bad' }));
  await cluster.advance(3_000);
  await report('web', {}, { Type: 'Alloc Unhealthy', DisplayMessage: 'web fails its health check: "503"' });
  const alloc = must(cluster.live('shop')[0], 'instance');
  await cluster.call(Deployment_SetAllocHealth, {
    DeploymentID: alloc.DeploymentID,
    UnhealthyAllocationIDs: [alloc.ID],
  });
  assert.match((await issues()).map(({ Why }) => Why).join(), /web fails its health check: "503"/);
  node.outcome = outcome;
  await project.ends(started, 'failed');
});
