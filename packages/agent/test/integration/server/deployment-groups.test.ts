// SPDX-License-Identifier: MPL-2.0
// Tests deployments with several groups: each progresses independently, and the deployment finishes when all have.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  Deployment_Fail,
  Deployment_Pause,
  Deployment_Promote,
  type DeploymentState,
  type Job,
  type UpdateStrategy,
} from '@serai/api';
import { type FakeOutcome, mockJob, mockTask, mockTaskGroup, mockUpdate, TestCluster } from '#testing';

const second = 1_000;
const minute = 60 * second;
const ns = 1e6;

interface GroupSpec extends Partial<UpdateStrategy> {
  readonly count: number;
}

/** Returns the job `web` with these groups. Changing `version` changes every group. */
function web(version: string, groups: Readonly<Record<string, GroupSpec>>): Job {
  return mockJob({
    ID: 'web',
    TaskGroups: Object.entries(groups).map(([Name, { count, ...update }]) =>
      mockTaskGroup({
        Name,
        Count: count,
        Update: mockUpdate({ ProgressDeadline: 10 * minute * ns, ...update }),
        Tasks: [mockTask({ Name, Env: { VERSION: version } })],
      }),
    ),
  });
}

type Outcome = (group: string, version: number) => FakeOutcome;
const well: Outcome = () => ({ status: 'running', healthy: true });

class World {
  readonly cluster: TestCluster;
  outcome: Outcome = well;

  constructor(cluster: TestCluster) {
    this.cluster = cluster;
  }

  static async start(t: Parameters<typeof TestCluster.start>[0]): Promise<World> {
    const cluster = await TestCluster.start(t);
    const world = new World(cluster);
    for (const node of await cluster.addNodes(3))
      node.outcome = (alloc) => world.outcome(alloc.TaskGroup, alloc.Job?.Version ?? -1);
    return world;
  }

  get id(): string {
    return this.cluster.deployments('web')[0]?.ID ?? '';
  }
  get status(): string[] {
    const [latest] = this.cluster.deployments('web');
    return [latest?.Status ?? '', latest?.StatusDescription ?? ''];
  }
  group(name: string): DeploymentState {
    const state = this.cluster.deployments('web')[0]?.TaskGroups?.[name];
    assert.ok(state);
    return state;
  }
  /** The running versions by group, such as `a: 0 0 1`. */
  get runs(): Record<string, string> {
    const runs: Record<string, string[]> = {};
    for (const alloc of this.cluster.live('web'))
      runs[alloc.TaskGroup] = [...(runs[alloc.TaskGroup] ?? []), String(alloc.Job?.Version)];
    return Object.fromEntries(Object.entries(runs).map(([name, list]) => [name, list.sort().join(' ')]));
  }
  async promote(...Groups: string[]): Promise<void> {
    await this.cluster.call(Deployment_Promote, { DeploymentID: this.id, All: Groups.length === 0, Groups });
    await this.cluster.settle();
  }
  async pause(Pause: boolean): Promise<void> {
    await this.cluster.call(Deployment_Pause, { DeploymentID: this.id, Pause });
    await this.cluster.settle();
  }
}

test('groups are promoted one by one, and the deployment reports what it is waiting for', async (t) => {
  const world = await World.start(t);
  const groups = { a: { count: 2, Canary: 1 }, b: { count: 2, Canary: 1 }, c: { count: 2 } };
  await world.cluster.run(web('one', groups));
  await world.cluster.run(web('two', groups));
  assert.deepEqual(world.runs, { a: '0 0 1', b: '0 0 1', c: '1 1' });
  await world.promote('a');
  assert.deepEqual(world.runs, { a: '1 1', b: '0 0 1', c: '1 1' });
  assert.deepEqual([world.group('a').Promoted, world.group('b').Promoted], [true, false]);
  assert.deepEqual(world.status, ['running', 'Deployment is running but requires manual promotion']);
  await world.promote('b');
  assert.deepEqual(world.runs, { a: '1 1', b: '1 1', c: '1 1' });
  assert.deepEqual(world.status, ['successful', 'Deployment completed successfully']);
});

test('promoting all groups reports those that are not ready and promotes none', async (t) => {
  const world = await World.start(t);
  const groups = { a: { count: 1, Canary: 1 }, b: { count: 1, Canary: 1 } };
  await world.cluster.run(web('one', groups));
  world.outcome = (group, version) => ({
    status: 'running',
    healthy: group === 'a' || version === 0 || null,
  });
  await world.cluster.run(web('two', groups));
  await assert.rejects(world.promote(), /Task group "b" has 0\/1 healthy allocations/);
  assert.equal(world.group('a').Promoted, false);
  await assert.rejects(world.promote('z'), /"z" is not part of this deployment/);
  await world.promote('a');
  assert.deepEqual(world.runs, { a: '1', b: '0 1' });
});

test('a group with auto_promote waits for the groups without it', async (t) => {
  const world = await World.start(t);
  const groups = { a: { count: 2, Canary: 2, AutoPromote: true }, b: { count: 2, Canary: 2 } };
  await world.cluster.run(web('one', groups));
  await world.cluster.run(web('two', groups));
  assert.deepEqual(world.runs, { a: '0 0 1 1', b: '0 0 1 1' });
  await world.promote('b');
  assert.deepEqual(world.runs, { a: '1 1', b: '1 1' }, 'nobody has to promote the other one');
  assert.equal(world.status[0], 'successful');
});

test('canaries that became healthy during a pause are promoted when it ends', async (t) => {
  const world = await World.start(t);
  const groups = { a: { count: 3, Canary: 1, AutoPromote: true } };
  await world.cluster.run(web('one', groups));
  world.outcome = (_, version) => ({ status: 'running', healthy: version === 0 || null });
  await world.cluster.run(web('two', groups));
  await world.pause(true);
  world.outcome = well;
  await world.cluster.settle();
  assert.deepEqual([world.runs, world.status[0]], [{ a: '0 0 0 1' }, 'paused']);
  await world.pause(false);
  assert.deepEqual([world.runs, world.status[0]], [{ a: '1 1 1' }, 'successful']);
});

test('a canary that fails after its group was promoted does not block the deployment', async (t) => {
  const world = await World.start(t);
  const groups = { a: { count: 1, Canary: 1 }, b: { count: 2, Canary: 1, AutoPromote: true } };
  await world.cluster.run(web('one', groups));
  let healthyB: boolean | null = null;
  let failsA = false;
  world.outcome = (group, version) => {
    if (version === 0) return { status: 'running', healthy: true };
    if (group === 'a') return failsA ? { status: 'failed' } : { status: 'running', healthy: true };
    return { status: 'running', healthy: healthyB };
  };
  await world.cluster.run(web('two', groups));
  await world.promote('a');
  failsA = true;
  await world.cluster.settle();
  failsA = false;
  healthyB = true;
  await world.cluster.advance(5 * minute, 15 * second);
  assert.deepEqual(world.runs, { a: '1', b: '1 1' });
  assert.equal(world.status[0], 'successful');
});

test("one group's deadline fails the whole deployment", async (t) => {
  const world = await World.start(t);
  const groups = { a: { count: 1 }, b: { count: 2, ProgressDeadline: 30 * minute * ns } };
  await world.cluster.run(web('one', groups));
  world.outcome = (group, version) => ({
    status: 'running',
    healthy: group === 'b' || version === 0 || null,
  });
  await world.cluster.run(web('two', groups));
  await world.cluster.advance(11 * minute, minute);
  assert.deepEqual(world.status, ['failed', 'Failed due to progress deadline']);
});

test('one group with auto_revert reverts the whole job', async (t) => {
  const world = await World.start(t);
  const groups = { a: { count: 1, AutoRevert: true }, b: { count: 2, Canary: 1 } };
  await world.cluster.run(web('one', groups));
  world.outcome = (group, version) => ({
    status: 'running',
    healthy: group === 'b' || version !== 1 || null,
  });
  await world.cluster.run(web('two', groups));
  assert.deepEqual(world.runs, { a: '1', b: '0 0 1' });
  await world.cluster.advance(11 * minute, minute);
  assert.deepEqual(world.runs, { a: '2', b: '2 2' });
  assert.equal(world.cluster.job('web').Stable, true);
});

test('failing a deployment stops the canaries of every group and keeps the other allocations', async (t) => {
  const world = await World.start(t);
  const groups = { a: { count: 2, Canary: 1 }, b: { count: 2, Canary: 2 }, c: { count: 2 } };
  await world.cluster.run(web('one', groups));
  world.outcome = (_, version) => ({ status: 'running', healthy: version === 0 || null });
  await world.cluster.run(web('two', groups));
  assert.deepEqual(world.runs, { a: '0 0 1', b: '0 0 1 1', c: '0 1' });
  await world.cluster.call(Deployment_Fail, { DeploymentID: world.id });
  await world.cluster.settle();
  assert.deepEqual(world.runs, { a: '0 0', b: '0 0', c: '0 1' });
  await world.cluster.advance(30 * minute, minute);
  assert.deepEqual(world.runs, { a: '0 0', b: '0 0', c: '0 1' });
});

test('no group progresses while paused, and one that fails meanwhile is replaced after resuming', async (t) => {
  const world = await World.start(t);
  const groups = { a: { count: 3 }, b: { count: 3, MaxParallel: 2 } };
  await world.cluster.run(web('one', groups));
  world.outcome = (_, version) => ({ status: 'running', healthy: version === 0 || null });
  await world.cluster.run(web('two', groups));
  assert.deepEqual(world.runs, { a: '0 0 1', b: '0 1 1' });
  await world.pause(true);
  world.outcome = well;
  await world.cluster.advance(20 * minute, minute);
  assert.deepEqual(world.runs, { a: '0 0 1', b: '0 1 1' });
  await world.pause(false);
  assert.deepEqual(world.runs, { a: '1 1 1', b: '1 1 1' });
  assert.equal(world.status[0], 'successful');
});
