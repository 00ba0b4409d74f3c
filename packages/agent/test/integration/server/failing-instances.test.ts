// SPDX-License-Identifier: MPL-2.0
// Updates and drains of a group in which some instances fail their checks.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  type Allocation,
  DrainStrategy,
  MigrateStrategy,
  make,
  Node_UpdateDrain,
  Overview_Impact,
  ServiceCheckState,
  ServiceRegistration_Upsert,
  UpdateStrategy,
} from '@serai/api';
import { must, systemClock } from '#base';
import { allocIndex } from '#model';
import {
  FakeTerminal,
  mockJob,
  mockRegistration,
  mockTask,
  mockTaskGroup,
  TestCluster,
  testHttp,
} from '#testing';
import { dispatch } from '../../../src/cli/run.ts';

const timing = { MaxParallel: 1, HealthCheck: 'checks', MinHealthyTime: 1e9, HealthyDeadline: 300e9 };
const version = (VERSION: string) =>
  mockJob({
    ID: 'db',
    TaskGroups: [
      mockTaskGroup({
        Count: 3,
        Constraints: [{ LTarget: '', RTarget: 'true', Operand: 'distinct_hosts' }],
        Update: make(UpdateStrategy, { ...timing, Stagger: 30e9, ProgressDeadline: 600e9 }),
        Migrate: make(MigrateStrategy, timing),
        Tasks: [mockTask({ Env: { VERSION } })],
      }),
    ],
  });
const failing = { Status: 'critical' };
const standby = { Status: 'critical', Readiness: true };

async function start(t: TestContext) {
  const cluster = await TestCluster.start(t);
  await cluster.addNodes(4);
  await cluster.run(version('1'));
  await cluster.advance(5_000);
  const instance = (index: number): Allocation =>
    must(
      cluster.live('db').find(({ Name }) => allocIndex(Name) === index),
      'instance',
    );
  const report = (index: number, check: Partial<ServiceCheckState>) =>
    cluster.call(ServiceRegistration_Upsert, {
      Services: [
        mockRegistration(instance(index), {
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
  return { cluster, instance, report, replaced };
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
