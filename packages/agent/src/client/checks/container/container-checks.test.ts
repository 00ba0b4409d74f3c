// SPDX-License-Identifier: MPL-2.0
// Tests the health checks of Compose services on a full client.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  type Allocation,
  type Job,
  make,
  second,
  type Task,
  type TaskGroup,
  TaskHealthcheck,
} from '@serai/api';
import { checkReadiness, readinessOf } from '#model';
import {
  advanceUntil,
  ClientHarness,
  FakeDriver,
  fakeAlloc,
  fakeTask,
  mockCheck,
  mockService,
  mockUpdate,
  restartPolicy,
} from '#testing';

const service = (Name: string, Command?: string) =>
  mockService({
    Name,
    PortLabel: '',
    Checks: Command
      ? [mockCheck({ Type: 'script', Command, Path: '', Interval: 2 * second, TaskName: 'web' })]
      : [],
  });
const update = (deadline = 300) =>
  mockUpdate({ MinHealthyTime: 3 * second, HealthyDeadline: deadline * second });

/** Returns an allocation that replaces a stopped one, as 0.4.0 converts a service with a route. */
function web(
  command?: string,
  more: { task?: Partial<Task>; group?: Partial<TaskGroup>; job?: Partial<Job> } = {},
): Allocation {
  const task = fakeTask('web', {
    Driver: 'docker',
    KillTimeout: 10 * second,
    RestartPolicy: restartPolicy({ Attempts: 20, Delay: second }),
    Services: command ? [service('shop-web', command)] : [],
    ...more.task,
  });
  return fakeAlloc([task], {
    job: { Meta: { compose_project: 'shop' }, Version: 1, JobModifyIndex: 5, ...more.job },
    group: { Services: [service('shop-web-http', command)], Update: update(), ...more.group },
    alloc: { DeploymentID: 'd1', CreateIndex: 6, PreviousAllocation: 'old' },
  });
}

async function run(t: TestContext, alloc: Allocation, passing: string[] = []) {
  const bench = await ClientHarness.create(t);
  const driver = new FakeDriver('docker', bench.tasks);
  const probes = { passing, count: 0 };
  const exec = driver.exec.bind(driver);
  driver.exec = async (id, request) => {
    const session = await exec(id, request);
    const fake = bench.tasks.of('web').execs.at(-1);
    probes.count += 1;
    fake?.stdout.write(`probe ${probes.count}\n`);
    if (request.command[0] !== '/hang') fake?.exit(probes.passing.includes(request.command[0] ?? '') ? 0 : 1);
    return session;
  };
  driver.imageHealthcheck = async () => ({ command: ['/image'], timing: { Interval: 2 * second } });
  bench.otherDrivers.push(driver);
  await bench.restart();
  bench.server.put(alloc);
  const until = (holds: () => boolean) =>
    advanceUntil(bench.clock, holds, { stepMs: 50, maxSteps: 3_000, what: holds.toString() });
  const shown = (): string => [...new Set([...bench.server.services.values()].map(readinessOf))].join();
  const state = () => bench.state(alloc.ID, 'web');
  const verdict = () => bench.server.last(alloc.ID)?.DeploymentStatus?.Healthy ?? undefined;
  const failure = () => state().Events?.find(({ Type }) => Type === 'Alloc Unhealthy');
  await bench.untilStatus(alloc.ID, 'running');
  return { bench, driver, probes, until, shown, state, verdict, failure };
}

test('all services share one probe, and stay ready until it has failed "retries" times', async (t) => {
  const cases = [
    { retries: 3, alloc: web('/check') },
    { retries: 5, alloc: web('/check', { task: { Healthcheck: make(TaskHealthcheck, { Retries: 5 }) } }) },
    { retries: 10, alloc: web('/check', { group: { Update: update(320) } }) },
  ];
  for (const { retries, alloc } of cases) {
    const { probes, until, shown, state } = await run(t, alloc, ['/check']);
    await until(() => probes.count > 2 && shown() === 'ready');
    Object.assign(probes, { passing: [], count: 0 });
    await until(() => shown() !== 'ready' && state().Healthcheck?.Status !== 'passing');
    assert.deepEqual([shown(), state().Healthcheck?.Output], ['failing', `probe ${retries}`]);
  }
});

test("a job file's script check still warns, and its image's check is left to Docker", async (t) => {
  const { bench, until, shown } = await run(t, web('/check', { job: { Meta: null } }));
  await until(() => shown() === 'degraded');
  assert.equal(bench.tasks.of('web').request.isCheckedByClient, undefined);
});

test("a container is never reported as running without its image's check, also after a crash", async (t) => {
  const { bench, probes, until, shown, state } = await run(t, web());
  const first = bench.server.reports.find(({ ClientStatus }) => ClientStatus === 'running');
  assert.equal(checkReadiness(first?.TaskStates?.['web']?.Healthcheck ?? assert.fail()), 'starting');
  probes.passing = ['/image'];
  await until(() => shown() === 'ready');
  probes.passing = [];
  bench.tasks.exit('web', 1);
  await until(() => shown() === 'starting');
  await until(() => state().Restarts === 1);
});

test("a disabled check and a migration don't run the image's check", async (t) => {
  const disabled = web(undefined, { task: { Config: { healthchecks: [{ disable: true }] } } });
  for (const alloc of [disabled, web(undefined, { group: { Run: 'once' } })]) {
    const { probes, until, shown } = await run(t, alloc);
    await until(() => shown() === 'ready');
    assert.equal(probes.count, 0);
  }
});

test('an agent restart changes no verdict', async (t) => {
  const { bench, probes, until, shown, state } = await run(t, web('/check'), ['/check']);
  for (const expected of ['ready', 'failing']) {
    await until(
      () => shown() === expected && checkReadiness(state().Healthcheck ?? assert.fail()) === expected,
    );
    await bench.restart(() => {
      probes.passing = [];
      bench.server.services.clear();
    });
    await until(() => shown() !== '');
    assert.equal(shown(), expected);
  }
});

test("a container whose daemon runs the image's check is not probed again", async (t) => {
  const { bench, driver, probes, until, shown } = await run(t, web());
  await until(() => shown() === 'starting' && probes.count > 0);
  await bench.restart(() => {
    driver.daemonVerdict = async () => ({ status: 'healthy', output: '' });
    probes.count = 0;
  });
  await until(() => shown() === 'ready');
  assert.equal(probes.count, 0);
});

test('an unhealthy release fails with the output, and its container does not hold up the rollback', async (t) => {
  const Healthcheck = make(TaskHealthcheck, { Timeout: second });
  const alloc = web('/hang', { task: { Healthcheck } });
  const { bench, until, verdict, failure, state } = await run(t, alloc);
  await until(() => verdict() === false);
  assert.equal(failure()?.DisplayMessage, 'web fails its health check: "Health check exceeded timeout (1s)"');
  // Three intervals and timeouts, and the grace period, in virtual time.
  assert.equal(Math.floor(((failure()?.Time ?? 0) / 1e6 + 1 - Date.parse(state().StartedAt)) / 1000), 11);
  bench.server.put({
    ...alloc,
    DesiredStatus: 'stop',
    DeploymentStatus: bench.server.last(alloc.ID)?.DeploymentStatus ?? null,
  });
  await until(() => bench.tasks.of('web').stopped !== undefined);
  assert.equal(bench.tasks.of('web').stopped?.timeoutMs, 2_000);
});

test('an unchanged service that is unhealthy waits for the release to fix it', async (t) => {
  const { bench, probes, until, verdict } = await run(t, web('/check', { job: { JobModifyIndex: 7 } }));
  await bench.pass(60_000);
  probes.passing = ['/check'];
  await until(() => verdict() !== undefined);
  assert.equal(verdict(), true);
});

for (const restarts of [false, true])
  test(`a broken check in an in-place update fails the release and keeps the traffic${restarts ? ', across an agent restart' : ''}`, async (t) => {
    const alloc = web('/check');
    const { bench, until, verdict, shown } = await run(t, alloc, ['/check']);
    await until(() => verdict() === true);
    bench.server.put({
      ...alloc,
      DeploymentID: 'd2',
      Job: web('/typo', { job: { Version: 2, JobModifyIndex: 7 } }).Job,
    });
    await bench.pass(1_000);
    if (restarts) await bench.restart();
    await until(() => verdict() === false || shown() !== 'ready');
    assert.equal(shown(), 'ready');
  });

test('the ninth crash fails an update, but not a first start', async (t) => {
  for (const [Version, crashes, reason] of [
    [1, 8],
    [0, 9],
    [1, 9, 'web crashed 9 times (Exit Code: 3)'],
  ] as const) {
    const { bench, probes, until, verdict, failure } = await run(
      t,
      web('/check', { job: { Version }, group: { Update: update(400) } }),
    );
    for (let count = 1; count <= crashes; count++) {
      bench.tasks.exit('web', 3);
      await until(() => bench.tasks.started.length > count);
    }
    probes.passing = ['/check'];
    await until(() => verdict() !== undefined);
    assert.equal(verdict(), reason === undefined);
    if (reason) assert.equal(failure()?.DisplayMessage, reason);
  }
});

test("an image's check that has never passed only warns in a container from before the upgrade", async (t) => {
  const unchecked = { ...web(undefined, { job: { Meta: null } }), DeploymentID: '' };
  const { bench, probes, until, shown } = await run(t, unchecked);
  await bench.pass(1_000);
  await bench.restart(() => bench.server.put({ ...unchecked, Job: web().Job }));
  await until(() => !['', 'ready'].includes(shown()));
  assert.equal(shown(), 'degraded');
  probes.passing = ['/image'];
  await until(() => shown() === 'ready');
  probes.passing = [];
  await until(() => shown() !== 'ready');
  assert.equal(shown(), 'failing');
});

test('an outage of the daemon does not count against a container', async (t) => {
  const { bench, driver, until, shown } = await run(t, web('/check'), ['/check']);
  await until(() => shown() === 'ready');
  const down = () => Promise.reject(new Error('the daemon does not respond'));
  Object.assign(driver, { exec: down, daemonVerdict: down });
  await bench.pass(30_000);
  assert.equal(shown(), 'ready');
});

test('a rollback may start more slowly than its check allows', async (t) => {
  const Release = { StartVersion: 0, Groups: {}, IsRollback: true };
  const { bench, probes, until, verdict } = await run(t, web('/check', { job: { Release } }));
  await bench.pass(60_000);
  probes.passing = ['/check'];
  await until(() => verdict() !== undefined);
  assert.equal(verdict(), true);
});

test("a crash loop that causes an outage gets no more time than its image's check allows", async (t) => {
  const { bench, until, verdict, failure } = await run(t, web());
  for (let count = 1; verdict() === undefined; count++) {
    bench.tasks.exit('web', 3);
    await until(() => bench.tasks.started.length > count);
    await bench.pass(2_000);
  }
  assert.equal(failure()?.DisplayMessage, 'web crashed 3 times (Exit Code: 3)');
});

test('a container with data keeps its time to stop when its release has failed', async (t) => {
  const alloc = web('/check', { task: { Config: { volumes: ['/srv/db:/data'] } } });
  const { bench, until, verdict } = await run(t, alloc);
  await until(() => verdict() === false);
  const DeploymentStatus = bench.server.last(alloc.ID)?.DeploymentStatus ?? null;
  bench.server.put({ ...alloc, DesiredStatus: 'stop', DeploymentStatus });
  await until(() => bench.tasks.of('web').stopped !== undefined);
  assert.equal(bench.tasks.of('web').stopped?.timeoutMs, 10_000);
});

test("a new container of a project of 0.4.0 is released and serves without passing its image's check", async (t) => {
  const job = { Release: { StartVersion: 0, Groups: {} } };
  const { until, verdict, shown } = await run(t, web(undefined, { job }));
  await until(() => verdict() !== undefined && !['', 'ready'].includes(shown()));
  assert.deepEqual([verdict(), shown()], [true, 'degraded']);
});

test("a later project, and a service with a healthcheck block, must pass the image's check", async (t) => {
  const Release = { StartVersion: 0, Groups: {} };
  for (const more of [
    { job: { Release: { ...Release, ChecksImages: true } } },
    { job: { Release }, task: { Healthcheck: make(TaskHealthcheck, { Retries: 3 }) } },
  ]) {
    const { until, verdict } = await run(t, web(undefined, more));
    await until(() => verdict() !== undefined);
    assert.equal(verdict(), false);
  }
});

test("Docker keeps running the image's check only in a project of 0.4.0", async (t) => {
  for (const ChecksImages of [false, true]) {
    const job = { Release: { StartVersion: 0, Groups: {}, ChecksImages } };
    const { bench } = await run(t, web(undefined, { job }));
    assert.equal(bench.tasks.of('web').request.isCheckedByClient === true, ChecksImages);
  }
});

test('a container reports whether it became healthy in time, also after a failure and an agent restart', async (t) => {
  for (const isInTime of [true, false]) {
    const alloc = web('/check', {
      job: { Release: { StartVersion: 0, Groups: { web: { StartsInTime: false } } } },
    });
    const { bench, probes, until, shown, state, verdict } = await run(t, alloc);
    await until(() => shown() === (isInTime ? 'starting' : 'failing'));
    assert.equal(state().Healthcheck?.InTime, undefined);

    probes.passing = ['/check'];
    await until(() => verdict() === true);
    await bench.restart(() => {
      probes.passing = [];
    });
    await until(() => state().Healthcheck?.Status === 'critical');
    assert.equal(state().Healthcheck?.InTime, isInTime);
  }
});

test("a task waits for the check of another one's image", async (t) => {
  const Lifecycle = { Hook: 'poststart', Sidecar: true };
  const Tasks = [
    fakeTask('web', { Driver: 'docker' }),
    fakeTask('app', { Lifecycle, WaitForHealthy: ['web'] }),
  ];
  const alloc = web(undefined, { group: { Tasks } });
  const { bench, probes, until } = await run(t, alloc);
  await until(() => probes.count > 1);
  assert.equal(bench.state(alloc.ID, 'app').State, 'pending');
  probes.passing = ['/image'];
  await until(() => bench.state(alloc.ID, 'app').State === 'running');
});
