// SPDX-License-Identifier: MPL-2.0
// Tests service checks on a full client. The tests control the outcome of script checks.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type Allocation,
  Allocations_Checks,
  type CheckQueryResult,
  type Service,
  type ServiceCheck,
  type UpdateStrategy,
} from '@serai/api';
import type { FakeExec } from '#testing';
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

const second = 1_000_000_000;
const script = (overrides: Partial<ServiceCheck> = {}): ServiceCheck =>
  mockCheck({
    Type: 'script',
    Command: '/check',
    Path: '',
    Interval: 2 * second,
    TaskName: 'web',
    ...overrides,
  });

function withChecks(
  Checks: readonly ServiceCheck[],
  more: { service?: Partial<Service>; update?: Partial<UpdateStrategy>; attempts?: number } = {},
): Allocation {
  const policy = restartPolicy({ Attempts: more.attempts ?? 2, Delay: second });
  const tasks = [fakeTask('web', { RestartPolicy: policy })];
  const Services = [mockService({ PortLabel: '', Checks, ...more.service })];
  const update = more.update && mockUpdate({ MinHealthyTime: 3 * second, ...more.update });
  return fakeAlloc(tasks, {
    group: { Services, Update: update ?? null },
    ...(update ? { alloc: { DeploymentID: 'd1' } } : {}),
  });
}

/** Returns the scripts that were started, oldest first. */
const scripts = (bench: ClientHarness): readonly FakeExec[] => bench.tasks.of('web').execs;

/** Makes every script exit as soon as it starts. */
class Answers {
  readonly #bench: ClientHarness;
  exitCode: number;
  output = 'said\n';
  #seen = new Set<FakeExec>();

  constructor(bench: ClientHarness, exitCode: number) {
    this.#bench = bench;
    this.exitCode = exitCode;
  }
  give(): void {
    if (!this.#bench.tasks.has('web')) return;
    for (const exec of scripts(this.#bench)) {
      if (this.#seen.has(exec)) continue;
      this.#seen.add(exec);
      exec.stdout.write(this.output);
      exec.exit(this.exitCode);
    }
  }
  /** Waits until the condition holds, and completes scripts in the meantime. */
  until(condition: () => boolean, what?: string): Promise<void> {
    const holds = (): boolean => {
      this.give();
      return condition();
    };
    return advanceUntil(this.#bench.clock, holds, {
      stepMs: 20,
      maxSteps: 1_000,
      what: what ?? condition.toString(),
    });
  }
}

async function results(bench: ClientHarness, alloc: Allocation): Promise<CheckQueryResult[]> {
  const { Results } = await bench.call(Allocations_Checks, { AllocID: alloc.ID });
  return Object.values(Results ?? {});
}
const healthy = (bench: ClientHarness, alloc: Allocation): boolean | null | undefined =>
  bench.server.last(alloc.ID)?.DeploymentStatus?.Healthy;

test('a check waits, runs at its interval in the task, and reports its result', async (t) => {
  const bench = await ClientHarness.create(t);
  const alloc = withChecks([script({ Args: ['${NOMAD_TASK_NAME}-x', '${NOMAD_GROUP_NAME}'] })]);
  bench.server.put(alloc);
  await bench.until(() => bench.tasks.has('web') && scripts(bench).length === 1);
  const [waiting] = await results(bench, alloc);
  assert.deepEqual(
    { ...waiting, ID: '', Timestamp: 0 },
    {
      ID: '',
      Mode: 'healthiness',
      Status: 'pending',
      Output: 'nomad: waiting to run',
      Timestamp: 0,
      Group: alloc.Name,
      Service: 'api',
      Check: 'alive',
    },
  );
  assert.deepEqual(scripts(bench)[0]?.request.command, ['/check', '-x', 'web']);
  const answers = new Answers(bench, 0);
  await answers.until(() => scripts(bench).length === 3);
  const [result] = await results(bench, alloc);
  assert.equal(result?.ID, waiting?.ID);
  assert.deepEqual([result?.Status, result?.Output], ['success', 'said\n']);
  assert.equal(scripts(bench)[0]?.killed, true, 'nothing is left behind');
});

test('initial_status applies until the first result, and on_update ignore marks a readiness check', async (t) => {
  const bench = await ClientHarness.create(t);
  const alloc = withChecks([
    script({ Name: 'a', InitialStatus: 'passing' }),
    script({ Name: 'b', InitialStatus: 'critical', OnUpdate: 'ignore' }),
  ]);
  bench.server.put(alloc);
  await bench.until(() => bench.tasks.has('web') && scripts(bench).length === 2);
  const found = (await results(bench, alloc)).map(({ Check, Status, Mode }) => [Check, Status, Mode]);
  assert.deepEqual(found.sort(), [
    ['a', 'success', 'healthiness'],
    ['b', 'failure', 'readiness'],
  ]);
});

test('initial_status does not apply again after the agent restarts', async (t) => {
  const bench = await ClientHarness.create(t);
  const alloc = withChecks([script({ InitialStatus: 'passing' })]);
  bench.server.put(alloc);
  await bench.until(() => bench.tasks.has('web') && scripts(bench).length === 1);
  await bench.pass(100);
  await bench.restart();
  await bench.until(() => scripts(bench).length === 2);
  assert.deepEqual(
    (await results(bench, alloc)).map(({ Status }) => Status),
    ['pending'],
  );
});

test('a script check stays pending while its task is recovered after an agent restart', async (t) => {
  const bench = await ClientHarness.create(t);
  const alloc = withChecks([script()]);
  bench.server.put(alloc);
  await bench.until(() => bench.tasks.has('web') && scripts(bench).length === 1);
  const gate = Promise.withResolvers<void>();
  const { recover } = FakeDriver.prototype;
  t.mock.method(
    FakeDriver.prototype,
    'recover',
    async function (this: FakeDriver, ...args: Parameters<typeof recover>) {
      await gate.promise;
      return await recover.apply(this, args);
    },
  );
  await bench.restart();
  await bench.pass(1_000);
  const statuses = (await results(bench, alloc)).map(({ Status }) => Status);
  gate.resolve();
  assert.deepEqual(statuses, ['pending']);
  await bench.until(() => scripts(bench).length === 2);
});

test('checks stop with the allocation: a running script is killed and no more are started', async (t) => {
  const bench = await ClientHarness.create(t);
  const alloc = withChecks([script()]);
  bench.server.put(alloc);
  await bench.until(() => bench.tasks.has('web') && scripts(bench).length === 1);
  bench.server.stop(alloc.ID);
  await bench.untilStatus(alloc.ID, 'complete');
  assert.equal(scripts(bench)[0]?.killed, true);
  await bench.pass(5_000);
  assert.equal(scripts(bench).length, 1);
  assert.deepEqual(await results(bench, alloc), []);
});

test('a script that times out is killed and counts as a failure', async (t) => {
  const bench = await ClientHarness.create(t);
  const alloc = withChecks([script({ Timeout: second })]);
  bench.server.put(alloc);
  await bench.until(() => bench.tasks.has('web') && scripts(bench)[0]?.killed === true);
  const [result] = await results(bench, alloc);
  assert.deepEqual([result?.Status, result?.Output], ['failure', 'nomad: no response within 1s']);
});

test('a deployment waits for the checks, and for min_healthy_time after they passed', async (t) => {
  const bench = await ClientHarness.create(t);
  const alloc = withChecks([script()], { update: {} });
  bench.server.put(alloc);
  await bench.untilStatus(alloc.ID, 'running');
  const answers = new Answers(bench, 2);
  const began = bench.clock.nowMs();
  await answers.until(() => bench.clock.nowMs() - began > 10_000);
  assert.equal(healthy(bench, alloc) ?? null, null);
  answers.exitCode = 0;
  const mended = bench.clock.nowMs();
  await answers.until(() => healthy(bench, alloc) === true);
  assert.ok(bench.clock.nowMs() - mended >= 3_000);
});

test('checks that never pass make the allocation unhealthy at the deadline', async (t) => {
  const bench = await ClientHarness.create(t);
  const alloc = withChecks([script()], { update: { HealthyDeadline: 8 * second } });
  bench.server.put(alloc);
  const answers = new Answers(bench, 2);
  await answers.until(() => healthy(bench, alloc) === false);
  const unhealthy = bench.state(alloc.ID, 'web').Events?.find(({ Type }) => Type === 'Alloc Unhealthy');
  assert.equal(unhealthy?.DisplayMessage, 'Services not healthy by deadline');
});

test('deployments do not wait for readiness checks, ignored warnings, or any checks with task_states', async (t) => {
  const cases = [
    { checks: [script({ OnUpdate: 'ignore' })], exitCode: 2, update: {} },
    { checks: [script({ OnUpdate: 'ignore_warnings' })], exitCode: 1, update: {} },
    { checks: [script()], exitCode: 2, update: { HealthCheck: 'task_states' } },
  ];
  for (const { checks, exitCode, update } of cases) {
    const bench = await ClientHarness.create(t);
    const alloc = withChecks(checks, { update });
    bench.server.put(alloc);
    const answers = new Answers(bench, exitCode);
    await answers.until(() => healthy(bench, alloc) === true, JSON.stringify(update));
  }
});

test('check_restart restarts the task under its restart policy until the attempts are exhausted', async (t) => {
  const bench = await ClientHarness.create(t);
  const CheckRestart = { Limit: 2, Grace: 3 * second, IgnoreWarnings: false };
  const alloc = withChecks([script({ CheckRestart })], { attempts: 1 });
  bench.server.put(alloc);
  await bench.until(() => bench.tasks.has('web'));
  const answers = new Answers(bench, 2);
  const began = bench.clock.nowMs();
  await answers.until(() => bench.tasks.started.length === 2);
  assert.ok(bench.clock.nowMs() - began >= 5_000, 'grace, then two failures');
  const signaled = bench.state(alloc.ID, 'web').Events?.find(({ Type }) => Type === 'Restart Signaled');
  assert.equal(signaled?.DisplayMessage, 'healthcheck: check "alive" unhealthy');
  await answers.until(() => bench.server.last(alloc.ID)?.ClientStatus === 'failed');
  assert.equal(bench.state(alloc.ID, 'web').Restarts, 1);
  assert.equal(bench.state(alloc.ID, 'web').Failed, true);
});

test('check_restart does not restart a task that recovers or whose warnings are ignored', async (t) => {
  for (const [exitCode, IgnoreWarnings] of [
    [0, false],
    [1, true],
  ] as const) {
    const bench = await ClientHarness.create(t);
    const CheckRestart = { Limit: 2, Grace: 0, IgnoreWarnings };
    bench.server.put(withChecks([script({ CheckRestart })]));
    await bench.until(() => bench.tasks.has('web'));
    const answers = new Answers(bench, exitCode);
    await answers.until(() => scripts(bench).length >= 5);
    assert.equal(bench.tasks.started.length, 1);
  }
});

test('an unrelated update does not reset a check, and a changed check counts as a new one', async (t) => {
  const bench = await ClientHarness.create(t);
  const alloc = withChecks([script()]);
  bench.server.put(alloc);
  const answers = new Answers(bench, 0);
  const status = async (): Promise<string> =>
    (await results(bench, alloc)).map(({ Check, Status }) => `${Check} ${Status}`).join();
  await answers.until(() => bench.tasks.has('web') && scripts(bench).length === 2);
  assert.equal(await status(), 'alive success');
  const changed = (Services: readonly Service[]): Allocation => {
    const [group] = alloc.Job?.TaskGroups ?? [];
    assert.ok(alloc.Job && group);
    return { ...alloc, Job: { ...alloc.Job, TaskGroups: [{ ...group, Services }] } };
  };
  const tagged = mockService({ PortLabel: '', Checks: [script()], Tags: ['new'] });
  bench.server.put(changed([tagged]));
  await bench.until(() => [...bench.server.services.values()][0]?.Tags?.[0] === 'new');
  assert.equal(await status(), 'alive success');
  bench.server.put(changed([{ ...tagged, Checks: [script({ Name: 'other' })] }]));
  await bench.until(() => scripts(bench).length >= 3);
  await bench.pass(100);
  assert.equal((await results(bench, alloc)).map(({ Check }) => Check).join(), 'other');
});

test('at most 256 checks run at once, 64 of them for one namespace, and further ones wait', async (t) => {
  const bench = await ClientHarness.create(t);
  const put = (Namespace: string, length: number): void => {
    const Checks = Array.from({ length }, (_, i) =>
      script({ Name: `check-${i}`, Interval: 60 * second, Timeout: 60 * second }),
    );
    const Services = [mockService({ PortLabel: '', Checks })];
    bench.server.put(fakeAlloc([fakeTask('web')], { job: { Namespace }, group: { Services } }));
  };
  const execs = (): FakeExec[] => [...bench.tasks.byId.values()].flatMap((task) => task.execs);
  const started = async (tasks: number, atLeast: number): Promise<number> => {
    await bench.until(() => bench.tasks.started.length === tasks && execs().length >= atLeast);
    await bench.pass(100);
    return execs().length;
  };
  put('a', 65);
  assert.equal(await started(1, 64), 64);
  for (const namespace of ['b', 'c', 'd']) put(namespace, 64);
  assert.equal(await started(4, 256), 256);
  put('e', 1);
  assert.equal(await started(5, 256), 256);
  execs()[0]?.exit(0);
  assert.equal(await started(5, 257), 257);
});
