// SPDX-License-Identifier: MPL-2.0
// Groups with `surge`: examples, and random sequences of updates, drains and failures. A group never has fewer healthy
// allocations than its count or more than count + surge, and it always converges.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Allocation, type Job, make, Resources, type TaskGroup, zeroTime } from '@serai/api';
import fc from 'fast-check';
import { isTerminal } from '#model';
import {
  mockJob,
  mockNode,
  mockTask,
  mockTaskGroup,
  mockUpdate,
  repetitions,
  SchedulerHarness,
} from '#testing';

interface Version {
  readonly count: number;
  readonly env: number;
  readonly canary?: number;
}

class World {
  readonly harness = new SchedulerHarness();
  readonly surge: number;
  readonly #extra: Partial<TaskGroup>;
  job!: Job;

  constructor(options: { surge: number; count: number; nodes?: number; group?: Partial<TaskGroup> }) {
    this.surge = options.surge;
    this.#extra = options.group ?? {};
    for (let i = 0; i < (options.nodes ?? 3); i++) this.harness.putNodes(mockNode());
    this.submit({ count: options.count, env: 0 });
    this.converge();
  }

  get live(): Allocation[] {
    return this.harness.allocs.filter((alloc) => !isTerminal(alloc));
  }
  get starting(): Allocation[] {
    return this.live.filter((alloc) => (alloc.DeploymentStatus?.Healthy ?? null) === null);
  }
  /** An in-place update resets health, but the allocation keeps serving. */
  get serving(): Allocation[] {
    return this.live.filter(
      (alloc) => alloc.ClientStatus === 'running' && alloc.DeploymentStatus?.Healthy !== false,
    );
  }
  get envs(): string[] {
    return this.live.map((alloc) => alloc.Job?.TaskGroups?.[0]?.Tasks?.[0]?.Env?.['v'] ?? '').sort();
  }
  get status(): string | undefined {
    return this.harness.latestDeployment(this.job.Namespace, this.job.ID)?.Status;
  }

  submit({ count, env, canary = 0 }: Version): ReturnType<SchedulerHarness['evaluate']> {
    const task = mockTask({ Env: { v: String(env) }, Resources: make(Resources, { CPU: 10, MemoryMB: 10 }) });
    const Update = mockUpdate({ MaxParallel: 1, Canary: canary, Surge: this.surge });
    const group = mockTaskGroup({ Count: count, Networks: null, Update, Tasks: [task], ...this.#extra });
    this.job = this.harness.putJob(mockJob({ ID: 'web', Constraints: null, TaskGroups: [group] }));
    return this.evaluate();
  }

  /** Runs the scheduler after stopped allocations have exited. */
  evaluate(): ReturnType<SchedulerHarness['evaluate']> {
    for (const alloc of this.harness.allocs)
      if (alloc.DesiredStatus !== 'run' && ['pending', 'running'].includes(alloc.ClientStatus))
        this.harness.updateAlloc(alloc.ID, { ClientStatus: 'complete' });
    return this.harness.evaluate(this.job);
  }

  report(alloc: Allocation | undefined, Healthy: boolean): void {
    if (!alloc) return;
    const deployment = this.harness.deployments.find(({ ID }) => ID === alloc.DeploymentID);
    const DeploymentStatus = { Healthy, Timestamp: zeroTime, Canary: false, ModifyIndex: 0 };
    if (deployment) this.harness.setHealth(alloc.ID, Healthy);
    else this.harness.updateAlloc(alloc.ID, { ClientStatus: 'running', DeploymentStatus });
    if (!Healthy)
      this.harness.updateAlloc(alloc.ID, {
        ClientStatus: 'failed',
        DesiredTransition: { ...alloc.DesiredTransition, Reschedule: true, ForceReschedule: true },
      });
  }

  migrate(alloc: Allocation | undefined, Surge = true): void {
    if (alloc)
      this.harness.updateAlloc(alloc.ID, {
        DesiredTransition: { ...alloc.DesiredTransition, Migrate: true, Surge },
      });
  }

  failDeployment(): void {
    const deployment = this.harness.latestDeployment(this.job.Namespace, this.job.ID);
    if (deployment?.Status === 'running') this.harness.putDeployment({ ...deployment, Status: 'failed' });
  }

  converge(check: () => void = () => {}): void {
    for (let round = 0; round < 40; round++) {
      for (const alloc of this.starting) this.report(alloc, true);
      const { plans } = this.evaluate();
      check();
      if (plans.length === 0 && this.starting.length === 0) return;
    }
    assert.fail('the group does not converge');
  }
}

test('an old allocation stops only when its replacement is healthy', () => {
  const world = new World({ surge: 2, count: 3 });
  world.submit({ count: 3, env: 1 });
  assert.deepEqual(world.envs, ['0', '0', '0', '1', '1']);
  assert.deepEqual(world.evaluate().plans, []);
  world.report(world.starting[0], true);
  world.evaluate();
  assert.deepEqual(world.envs, ['0', '0', '1', '1', '1']);
  world.converge();
  assert.deepEqual([world.envs, world.status], [['1', '1', '1'], 'successful']);
});

test('a replacement does not join another instance when every node has one', () => {
  const world = new World({ surge: 1, count: 3 });
  for (let env = 1; env <= 10; env++) {
    world.submit({ count: 3, env });
    world.converge();
    assert.equal(new Set(world.live.map(({ NodeID }) => NodeID)).size, 3);
  }
});

test('a failed deployment stops the replacements, and a rollback keeps the old allocations', () => {
  const world = new World({ surge: 1, count: 2 });
  const ids = world.live.map(({ ID }) => ID);
  world.submit({ count: 2, env: 1 });
  world.failDeployment();
  world.evaluate();
  assert.deepEqual(world.envs, ['0', '0']);
  world.submit({ count: 2, env: 2 });
  world.submit({ count: 2, env: 0 });
  world.converge();
  assert.deepEqual(
    world.live.map(({ ID }) => ID),
    ids,
  );
});

test('promoted canaries replace the allocations of the same name, and the rest are updated by surge', () => {
  const world = new World({ surge: 1, count: 2 });
  world.submit({ count: 2, env: 1, canary: 1 });
  world.converge();
  assert.deepEqual(world.envs, ['0', '0', '1']);
  world.harness.promote(world.job);
  world.converge(() => assert.ok(world.serving.length >= 2 && world.live.length <= 3));
  assert.deepEqual([world.envs, world.status], [['1', '1'], 'successful']);
});

test('without capacity the old allocation stays, and the failure is marked as a surge', () => {
  const Constraints = [{ LTarget: '', RTarget: '', Operand: 'distinct_hosts' }];
  const world = new World({ surge: 1, count: 1, nodes: 1, group: { Constraints } });
  const { evaluation } = world.submit({ count: 1, env: 1 });
  assert.deepEqual(
    Object.values(evaluation.FailedTGAllocs ?? {}).map(({ Surge }) => Surge),
    [true],
  );
  assert.deepEqual(world.envs, ['0']);
});

test("a drain's deadline stops the old allocation without a second replacement", () => {
  const world = new World({ surge: 1, count: 1 });
  const [old] = world.live;
  world.migrate(old);
  world.evaluate();
  const replacements = world.starting;
  assert.equal(world.live.length, 2);
  world.migrate(old, false);
  world.evaluate();
  assert.deepEqual(world.live, replacements);
});

const step = fc.record({
  kind: fc.constantFrom(
    'update',
    'update',
    'healthy',
    'healthy',
    'healthy',
    'crash',
    'drain',
    'fail',
    'scale',
  ),
  pick: fc.nat(11),
});

test('availability and the surge limit hold through updates, drains and failures, and the group converges', () => {
  const size = fc.record({ surge: fc.integer({ min: 1, max: 3 }), count: fc.integer({ min: 1, max: 4 }) });
  const property = fc.property(
    size,
    fc.array(step, { maxLength: 20, size: 'max' }),
    ({ surge, count: initial }, steps) => {
      const world = new World({ surge, count: initial });
      let count = initial;
      let env = 0;
      let floor = initial;
      const check = (): void => {
        assert.ok(world.serving.length >= floor, `${world.serving.length} serve, ${floor} must`);
        assert.ok(world.live.length <= count + surge, `${world.live.length} run`);
      };
      for (const { kind, pick } of steps) {
        const pending = world.live.filter((alloc) => alloc.ClientStatus === 'pending');
        if (kind === 'update') env = pick % 3;
        if (kind === 'scale') count = 1 + (pick % 4);
        floor = Math.min(floor, count);
        if (kind === 'update' || kind === 'scale') world.submit({ count, env });
        if (kind === 'healthy') world.report(world.starting[pick % world.starting.length], true);
        if (kind === 'crash') world.report(pending[pick % pending.length], false);
        if (kind === 'drain') world.migrate(world.live[pick % world.live.length]);
        if (kind === 'fail') world.failDeployment();
        world.evaluate();
        check();
      }
      world.submit({ count, env: 9 });
      world.converge(check);
      assert.deepEqual(world.envs, Array(count).fill('9'));
      assert.equal(new Set(world.live.map(({ Name }) => Name)).size, count);
      assert.equal(world.status, 'successful');
    },
  );
  fc.assert(property, { numRuns: repetitions({ quick: 75, full: 5_000 }) });
});
