// SPDX-License-Identifier: MPL-2.0
// Updates and drains of a group in which some instances fail their checks.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  Alloc_Stop,
  type Allocation,
  Deployment_Fail,
  DisconnectStrategy,
  DrainStrategy,
  Job_Restart,
  MigrateStrategy,
  make,
  NetworkResource,
  Node_UpdateDrain,
  Overview_Impact,
  Port,
  Service,
  ServiceCheck,
  ServiceCheckState,
  ServiceRegistration_Upsert,
  type TaskGroup,
  UpdateStrategy,
} from '@serai/api';
import { must, systemClock } from '#base';
import { allocIndex } from '#model';
import {
  FakeTerminal,
  mockJob,
  mockNode,
  mockRegistration,
  mockTask,
  mockTaskGroup,
  TestCluster,
  testHttp,
} from '#testing';
import { dispatch } from '../../../src/cli/run.ts';
import { isInterruptedByDrain } from '../../../src/server/drain/start-first.ts';

const timing = { MaxParallel: 1, HealthCheck: 'checks', MinHealthyTime: 1e9, HealthyDeadline: 300e9 };
const version = (VERSION: string, group: Partial<TaskGroup> = {}) =>
  mockJob({
    ID: 'db',
    TaskGroups: [
      mockTaskGroup({
        Count: 3,
        Constraints: [{ LTarget: '', RTarget: 'true', Operand: 'distinct_hosts' }],
        Update: make(UpdateStrategy, { ...timing, Stagger: 30e9, ProgressDeadline: 600e9 }),
        Migrate: make(MigrateStrategy, timing),
        Tasks: [mockTask({ Env: { VERSION } })],
        ...group,
      }),
    ],
  });
const failing = { Status: 'critical' };
const passing = { Status: 'passing' };
const starting = { Status: 'critical', Pending: true, Starting: true };
const standby = { Status: 'critical', Readiness: true };

async function start(t: TestContext, group: Partial<TaskGroup> = {}) {
  const cluster = await TestCluster.start(t);
  const Attributes = {
    ...mockNode().Attributes,
    'serai.version': '0.6.0',
    'serai.rolling_restart': 'true',
    'driver.docker': '1',
    'driver.docker.volumes.enabled': 'true',
  };
  for (let added = 0; added < 4; added++) await cluster.addNode({ Attributes });
  await cluster.run(version('1', group));
  await cluster.advance(5_000);
  const instance = (index: number): Allocation =>
    must(
      cluster.live('db').find(({ Name }) => allocIndex(Name) === index),
      'instance',
    );
  const report = (index: number, check: Partial<ServiceCheckState>, ServiceName = 'api') =>
    cluster.call(ServiceRegistration_Upsert, {
      Services: [
        mockRegistration(instance(index), {
          ServiceName,
          Checks: [make(ServiceCheckState, { ID: 'check', Name: 'check', Type: 'http', ...check })],
        }),
      ],
      AuthToken: cluster.nodeOf(instance(index)).node.SecretID,
    });
  /** The indexes of the instances that were replaced, in order. */
  const replaced = async (): Promise<number[]> => {
    await cluster.advance(10_000, 1_000);
    return cluster
      .allocs('db')
      .slice(3)
      .map(({ Name }) => allocIndex(Name));
  };
  const drain = (index: number) =>
    cluster.call(Node_UpdateDrain, {
      NodeID: instance(index).NodeID,
      DrainStrategy: make(DrainStrategy, {}),
    });
  /** Starts an update, and calls `meanwhile` before its first instance is reported as healthy. */
  const update = async (meanwhile: () => unknown): Promise<void> => {
    const [{ outcome } = assert.fail()] = cluster.nodes;
    for (const node of cluster.nodes) node.outcome = () => ({ status: 'running' });
    await cluster.run(version('2', group));
    await meanwhile();
    for (const node of cluster.nodes) node.outcome = outcome;
  };
  const setStatus = (index: number, status: 'pending' | 'running'): void =>
    cluster.nodeOf(instance(index)).force(instance(index).ID, { status, healthy: true });
  return { cluster, instance, report, replaced, drain, update, setStatus };
}

test('an update replaces a failing instance first, and the primary last', async (t) => {
  const { cluster, report, replaced } = await start(t);
  await report(1, standby);
  await report(2, failing);
  await cluster.run(version('2'));
  assert.deepEqual(await replaced(), [2, 1, 0]);
});

test('an update replaces failing instances, but no healthy one, while a new one fails', async (t) => {
  const { cluster, instance, report, replaced } = await start(t);
  const [{ outcome } = assert.fail()] = cluster.nodes;
  for (const node of cluster.nodes) node.outcome = () => ({ status: 'running' });
  await cluster.run(version('2'));
  assert.equal(instance(0).Job?.Version, 1);
  await report(0, failing);
  await report(2, failing);
  for (const node of cluster.nodes) node.outcome = outcome;
  assert.deepEqual(await replaced(), [0, 2]);
  await report(0, { Status: 'passing' });
  assert.deepEqual(await replaced(), [0, 2, 1]);
});

test('a drain waits for a failing instance on another node, and says so', async (t) => {
  const { cluster, instance, report, replaced } = await start(t);
  await report(0, { Status: 'passing' });
  await report(2, failing);
  const { NodeID } = instance(0);
  const { Impact } = await cluster.call(Overview_Impact, { Action: 'drain', NodeID });
  assert.equal(Impact?.Services?.[0]?.Left, 0);
  const http = await testHttp(t, { dependencies: { rpc: cluster.rpc } });
  const ui = new FakeTerminal();
  await dispatch(['node', 'drain', '-enable', NodeID], {
    ui,
    cwd: '/',
    signal: t.signal,
    stdinIsPiped: false,
    env: { NOMAD_ADDR: `http://127.0.0.1:${http.port}` },
    clock: Object.create(systemClock, {
      sleep: { value: () => Promise.reject(new Error('one poll is enough')) },
    }),
    readInput: () => assert.fail('reads no file'),
    readBytes: () => assert.fail('reads no file'),
  });
  assert.match(ui.err, /the drain waits.*job db.*1 other instance is failing/s);
  assert.match(ui.out, /Waiting for job db.*1 other instance is failing/);
  assert.deepEqual(await replaced(), []);
  await report(2, standby);
  assert.deepEqual(await replaced(), [0]);
});

test('a drain moves a failing instance at once, and a healthy one at its deadline', async (t) => {
  const { cluster, instance, report, replaced } = await start(t);
  await cluster.addNode();
  await report(1, failing);
  await report(2, failing);
  for (const { NodeID } of [instance(0), instance(1)])
    await cluster.call(Node_UpdateDrain, { NodeID, DrainStrategy: make(DrainStrategy, { Deadline: 15e9 }) });
  assert.deepEqual(await replaced(), [1]);
  assert.deepEqual(await replaced(), [1, 0]);
});

test('a drain waits until a restarted instance has registered its service and passed its check', async (t) => {
  const Checks = [make(ServiceCheck, { Name: 'check', Type: 'tcp', Interval: 10e9, Timeout: 2e9 })];
  const Services = [make(Service, { Name: 'api', Provider: 'nomad', PortLabel: 'db', Checks })];
  const Networks = [make(NetworkResource, { DynamicPorts: [make(Port, { Label: 'db' })] })];
  const { report, replaced, drain } = await start(t, { Services, Networks });
  await report(0, passing);
  await report(1, passing);
  await drain(0);
  assert.deepEqual(await replaced(), []);
  await report(2, starting);
  assert.deepEqual(await replaced(), []);
  await report(2, passing);
  assert.deepEqual(await replaced(), [0]);
});

test('an update waits while the task of a new instance is down', async (t) => {
  const { replaced, update, setStatus } = await start(t);
  await update(() => setStatus(0, 'pending'));
  assert.deepEqual(await replaced(), [0]);
  setStatus(0, 'running');
  assert.deepEqual(await replaced(), [0, 1, 2]);
});

test('an update waits until the check of a restarted new instance has passed', async (t) => {
  const { report, replaced, update } = await start(t);
  await update(() => report(0, failing));
  await report(0, starting);
  assert.deepEqual(await replaced(), [0]);
  await report(0, passing);
  assert.deepEqual(await replaced(), [0, 1, 2]);
});

for (const Surge of [0, 1])
  test(`a drain with surge = ${Surge} keeps its limit for instances that still serve one service`, async (t) => {
    const { cluster, instance, report, drain } = await start(t, {
      Migrate: make(MigrateStrategy, { ...timing, Surge }),
    });
    const ids = [instance(0).ID, instance(1).ID];
    for (const node of cluster.nodes) node.outcome = () => ({ status: 'running' });
    for (const index of [0, 1]) {
      await report(index, passing);
      await report(index, failing, 'metrics');
    }
    await drain(0);
    await drain(1);
    await cluster.advance(10_000, 1_000);
    assert.equal(cluster.allocs('db').length, 4);
    const stopped = ids.filter((id) => cluster.state.alloc(id)?.DesiredStatus === 'stop');
    assert.equal(stopped.length, 1 - Surge);
  });

test('checks hold up neither an update nor a drain that goes by task states', async (t) => {
  const byTasks = { ...timing, HealthCheck: 'task_states' };
  const { report, replaced, update, drain } = await start(t, {
    Update: make(UpdateStrategy, { ...byTasks, Stagger: 30e9, ProgressDeadline: 600e9 }),
    Migrate: make(MigrateStrategy, byTasks),
  });
  await update(() => report(0, failing));
  assert.deepEqual(await replaced(), [0, 1, 2]);
  await drain(1);
  assert.deepEqual(await replaced(), [0, 1, 2, 1]);
});

test('the drain monitor gets only the allocations that wait, without a placement', async (t) => {
  const { cluster, instance, report } = await start(t);
  const waits = async () => {
    const { Impact } = await cluster.call(Overview_Impact, {
      Action: 'drain-waits',
      NodeID: instance(0).NodeID,
    });
    return (Impact?.Allocations ?? []).map(({ WaitsForFailing, To }) => [WaitsForFailing, To]);
  };
  assert.deepEqual(await waits(), []);
  await report(2, failing);
  assert.deepEqual(await waits(), [[1, '']]);
});

test('after a failed update, a drain keeps the working version and "alloc stop" gets the current one', async (t) => {
  const { cluster, instance, report, update, drain } = await start(t);
  await update(() => report(0, failing));
  const DeploymentID = must(cluster.state.latestDeployment('default', 'db'), 'deployment').ID;
  await cluster.call(Deployment_Fail, { DeploymentID });
  await report(0, passing);
  const drained = instance(1);

  await drain(1);
  await cluster.advance(10_000, 1_000);
  assert.equal(instance(1).PreviousAllocation, drained.ID);
  assert.equal(instance(1).Job?.Version, 0);

  await cluster.call(Alloc_Stop, { AllocID: instance(1).ID });
  await cluster.advance(10_000, 1_000);
  assert.equal(instance(1).Job?.Version, 1);
});

/** Starts one instance, and fails the canary of its update. */
async function failedCanary(t: TestContext, fields: Partial<TaskGroup> = {}) {
  const group = {
    Count: 1,
    Update: make(UpdateStrategy, { ...timing, Stagger: 30e9, Canary: 1 }),
    ...fields,
  };
  const started = await start(t, group);
  const { cluster } = started;
  await cluster.run(version('2', group));
  await cluster.call(Deployment_Fail, {
    DeploymentID: must(cluster.state.latestDeployment('default', 'db'), 'deployment').ID,
  });
  await cluster.advance(5_000);
  return started;
}

test('after a failed update, a drained instance that waits for a node survives garbage collection', async (t) => {
  const { cluster, instance } = await failedCanary(t);
  for (const { id: NodeID } of cluster.nodes)
    await cluster.call(Node_UpdateDrain, { NodeID, DrainStrategy: make(DrainStrategy, { Deadline: -1 }) });
  await cluster.advance(10_000, 1_000);
  assert.deepEqual(cluster.live('db'), []);
  await cluster.server.context.collectAll();

  await cluster.addNode();
  await cluster.advance(10_000, 1_000);
  assert.equal(instance(0).Job?.Version, 0);
});

test('after a failed update, a disconnected instance continues when its node returns', async (t) => {
  const { cluster, instance } = await failedCanary(t, {
    Disconnect: make(DisconnectStrategy, { LostAfter: 3_600e9, Replace: false }),
  });
  const original = instance(0);
  cluster.nodeOf(original).goSilent();
  await cluster.until(() => cluster.state.alloc(original.ID)?.ClientStatus === 'unknown', 200_000, 5_000);
  await cluster.nodeOf(original).wake();
  await cluster.advance(10_000, 1_000);
  assert.deepEqual(
    cluster.live('db').map(({ ID }) => ID),
    [original.ID],
  );
});

test('an update goes on while a drained instance serves and its surge replacement fits nowhere', async (t) => {
  const { cluster, drain, update } = await start(t, {
    Count: 4,
    Migrate: make(MigrateStrategy, { ...timing, Surge: 1 }),
  });
  await drain(3);
  await cluster.advance(5_000);
  await update(async () => {});
  await cluster.advance(10_000, 1_000);
  assert.equal(cluster.live('db').filter(({ Job }) => Job?.Version === 1).length, 3);
});

test('a drain does not count an instance that awaits its manual health report', async (t) => {
  const group = { Update: make(UpdateStrategy, { ...timing, Stagger: 30e9, HealthCheck: 'manual' }) };
  const { cluster, drain, replaced } = await start(t);
  for (const node of cluster.nodes)
    node.outcome = ({ Job }) => ({ status: 'running', ...(Job?.Version === 0 && { healthy: true }) });
  await cluster.run(version('2', group));
  await drain(1);
  assert.deepEqual(await replaced(), [0]);
});

for (const [what, Config, versions] of [
  ['repairs the broken instance of a failed update', { image: 'db' }, [0, 0, 0]],
  [
    'leaves the Docker volume of a failed update alone',
    { image: 'db', mount: [{ type: 'volume', source: 'data', target: '/data' }] },
    [1, 0, 0],
  ],
] as const)
  test(`a drain ${what}`, async (t) => {
    const group = (VERSION: string) => ({
      Tasks: [mockTask({ Driver: 'docker', Config, Env: { VERSION } })],
    });
    const { cluster, instance, drain } = await start(t, group('1'));
    for (const node of cluster.nodes)
      node.outcome = ({ Job }) => ({ status: 'running', healthy: Job?.Version === 0 });
    await cluster.run(version('2', group('2')));
    await cluster.until(
      () => cluster.state.latestDeployment('default', 'db')?.Status === 'failed',
      700_000,
      5_000,
    );

    await drain(1);
    await cluster.advance(10_000, 1_000);
    assert.deepEqual(
      [0, 1, 2].map((index) => instance(index).Job?.Version),
      versions,
    );
  });

test('the preview of a drain does not take a restarting instance for a failing one', async (t) => {
  const { cluster, instance } = await start(t);
  await cluster.call(Job_Restart, { JobID: 'db', AllocIDs: [instance(1).ID] });
  await cluster.until(() => instance(1).DesiredTransition.Restart?.Status === 'restarting', 10_000);
  const { Impact } = await cluster.call(Overview_Impact, {
    Action: 'drain-waits',
    NodeID: instance(0).NodeID,
  });
  assert.deepEqual(Impact?.Allocations ?? [], []);
});

test('a drain does not announce an outage of an instance that awaits its start-first update', async (t) => {
  const group = { Count: 1, Update: make(UpdateStrategy, { ...timing, Stagger: 30e9, Surge: 1 }) };
  const { cluster, instance } = await start(t, group);
  const old = instance(0);
  assert.equal(isInterruptedByDrain(cluster.state, old), true);

  for (const node of cluster.nodes) node.outcome = () => ({ status: 'running' });
  await cluster.run(version('2', group));
  assert.equal(isInterruptedByDrain(cluster.state, old), false);
});

test('a drain keeps an instance that has recovered from an unhealthy verdict, while another fails', async (t) => {
  const { cluster, instance, report, replaced, drain } = await start(t);
  cluster.nodeOf(instance(0)).force(instance(0).ID, { status: 'running', healthy: false });
  await cluster.advance(2_000);
  assert.equal(instance(0).DeploymentStatus?.Healthy, false);
  await report(0, passing);
  await report(1, failing);
  await drain(0);
  assert.deepEqual(await replaced(), []);
  await report(1, passing);
  assert.deepEqual(await replaced(), [0]);
});
