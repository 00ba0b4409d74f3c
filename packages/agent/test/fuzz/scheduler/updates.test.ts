// SPDX-License-Identifier: MPL-2.0
// Successive job versions, with and without canaries, that can change again at any time. max_parallel is always
// respected, and in the end each group has its count of the newest version, with unique names.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Allocation, type Job, make, Resources } from '@serai/api';
import fc from 'fast-check';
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
  readonly parallel: number;
  readonly canary: number;
  /** Changing this value changes the tasks. */
  readonly env: number;
  readonly tag: number;
}

const version: fc.Arbitrary<Version> = fc.record({
  count: fc.integer({ min: 0, max: 5 }),
  parallel: fc.integer({ min: 1, max: 3 }),
  canary: fc.constantFrom(0, 0, 1, 2, 5),
  env: fc.nat(3),
  tag: fc.nat(1),
});

type Step =
  | { readonly kind: 'version'; readonly version: Version }
  | { readonly kind: 'healthy'; readonly most: number }
  | { readonly kind: 'promote' }
  | { readonly kind: 'fail'; readonly alloc: number }
  | { readonly kind: 'lose'; readonly node: number };

const step: fc.Arbitrary<Step> = fc.oneof(
  { weight: 3, arbitrary: fc.record({ kind: fc.constant('version' as const), version }) },
  {
    weight: 4,
    arbitrary: fc.record({ kind: fc.constant('healthy' as const), most: fc.integer({ min: 1, max: 3 }) }),
  },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('promote' as const) }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('fail' as const), alloc: fc.nat(12) }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('lose' as const), node: fc.nat(3) }) },
);

const ended = (alloc: Allocation): boolean => ['complete', 'failed', 'lost'].includes(alloc.ClientStatus);
const wanted = (alloc: Allocation): boolean => alloc.DesiredStatus === 'run' && !ended(alloc);

function jobOf(from: Version): Job {
  return mockJob({
    ID: 'web',
    Constraints: null,
    Meta: { tag: String(from.tag) },
    TaskGroups: [
      mockTaskGroup({
        Count: from.count,
        Networks: null,
        Update: mockUpdate({ MaxParallel: from.parallel, Canary: from.canary }),
        ReschedulePolicy: {
          Unlimited: true,
          Attempts: 0,
          Interval: 0,
          Delay: 0,
          DelayFunction: 'constant',
          MaxDelay: 0,
        },
        Tasks: [
          mockTask({ Env: { V: String(from.env) }, Resources: make(Resources, { CPU: 10, MemoryMB: 10 }) }),
        ],
      }),
    ],
  });
}

class World {
  readonly harness: SchedulerHarness;

  constructor(seed: number) {
    this.harness = new SchedulerHarness(seed);
    for (let i = 0; i < 4; i++) this.harness.putNodes(mockNode({ ID: `n${i}`, Name: `n${i}` }));
  }

  get job(): Job {
    const job = this.harness.job('default', 'web');
    assert.ok(job);
    return job;
  }
  live(): Allocation[] {
    return this.harness.allocs.filter(wanted);
  }

  happen(item: Step): void {
    const { harness } = this;
    harness.nowNs += 1e9;
    switch (item.kind) {
      case 'version':
        harness.putJob(jobOf(item.version));
        break;
      case 'healthy':
        this.heal(item.most);
        break;
      case 'promote':
        this.promote();
        break;
      case 'fail': {
        const alloc = this.live()[item.alloc];
        if (alloc) this.fail(alloc);
        break;
      }
      case 'lose':
        harness.updateNode(`n${item.node}`, { Status: 'down' });
        break;
    }
  }

  /**
   * Fails an allocation. If it belongs to an active deployment, marks it for rescheduling, as the deployment watcher
   * would.
   */
  fail(alloc: Allocation): void {
    const { harness } = this;
    const open = this.isActive(alloc);
    if (open) harness.setHealth(alloc.ID, false);
    harness.updateAlloc(alloc.ID, {
      ClientStatus: 'failed',
      ModifyTime: harness.nowNs,
      ...(open ? { DesiredTransition: { ...alloc.DesiredTransition, Reschedule: true } } : {}),
    });
  }

  /** Marks some of the deployment's allocations as healthy. */
  heal(most: number): boolean {
    const { harness } = this;
    const waiting = this.live().filter(
      (alloc) =>
        alloc.DeploymentID !== '' && alloc.DeploymentStatus?.Healthy !== true && this.isActive(alloc),
    );
    for (const alloc of waiting.slice(0, most)) harness.setHealth(alloc.ID, true);
    for (const alloc of this.live())
      if (alloc.ClientStatus === 'pending') harness.updateAlloc(alloc.ID, { ClientStatus: 'running' });
    return waiting.length > 0;
  }

  isActive(alloc: Allocation): boolean {
    const deployment = this.harness.deployments.find((item) => item.ID === alloc.DeploymentID);
    return deployment?.Status === 'running';
  }

  /** Promotes the deployment when a user could: once its canaries are placed and healthy. */
  promote(): boolean {
    const deployment = this.harness.latestDeployment('default', 'web');
    const state = deployment?.TaskGroups?.['web'];
    if (deployment?.Status !== 'running' || !state || state.Promoted) return false;
    const canaries = (state.PlacedCanaries ?? [])
      .flatMap((id) => this.harness.alloc(id) ?? [])
      .filter(wanted);
    if (state.DesiredCanaries === 0 || canaries.length < state.DesiredCanaries) return false;
    if (canaries.some((alloc) => alloc.DeploymentStatus?.Healthy !== true)) return false;
    this.harness.promote(this.job);
    return true;
  }

  evaluate(): boolean {
    const before = this.live();
    const outcome = this.harness.evaluate(this.job);
    for (const plan of outcome.plans) {
      const rows = [...plan.nodeUpdate.values(), ...plan.nodeAllocation.values()].flat();
      assert.equal(new Set(rows.map(({ ID }) => ID)).size, rows.length, 'an allocation is changed twice');
      const group = this.job.TaskGroups?.[0];
      const replaced = [...plan.nodeUpdate.values()]
        .flat()
        .filter((alloc) => alloc.DesiredDescription === 'alloc is being updated due to job update')
        .filter((alloc) => before.some(({ ID }) => ID === alloc.ID));
      assert.ok(replaced.length <= (group?.Update?.MaxParallel ?? 0), `${replaced.length} replaced at once`);
    }
    return outcome.plans.length > 0;
  }

  settle(): void {
    for (let i = 0; i < 4; i++) this.harness.updateNode(`n${i}`, { Status: 'ready' });
    for (let round = 0; round < 60; round++) {
      this.harness.nowNs += 1e9;
      const healed = this.heal(99);
      const promoted = this.promote();
      if (!this.evaluate() && !healed && !promoted) return;
    }
    assert.fail('does not settle');
  }
}

test('any sequence of updates respects max_parallel and converges to the newest version', () => {
  fc.assert(
    fc.property(
      version,
      fc.array(step, { maxLength: 20, size: 'max' }),
      fc.integer(),
      (first, steps, seed) => {
        const world = new World(seed);
        world.harness.putJob(jobOf(first));
        world.settle();
        for (const item of steps) {
          world.happen(item);
          if (world.harness.random.int(3) > 0) world.evaluate();
        }
        world.settle();
        const group = world.job.TaskGroups?.[0];
        const live = world.live();
        assert.equal(live.length, group?.Count);
        assert.equal(
          new Set(live.map(({ Name }) => Name)).size,
          live.length,
          live.map(({ Name }) => Name).join(' '),
        );
        for (const alloc of live) assert.equal(alloc.Job?.Version, world.job.Version);
      },
    ),
    { numRuns: repetitions({ quick: 50, full: 400 }) },
  );
});

test('old allocations are unchanged while canaries await promotion', () => {
  fc.assert(
    fc.property(version, version, fc.integer(), (first, second, seed) => {
      const world = new World(seed);
      world.harness.putJob(jobOf({ ...first, canary: 0, env: 0 }));
      world.settle();
      const before = world.live().map(({ ID }) => ID);
      world.harness.putJob(jobOf({ ...second, count: first.count, canary: 1 + (second.canary % 3), env: 1 }));
      for (let i = 0; i < 3; i++) {
        world.evaluate();
        world.heal(99);
      }
      const now = new Set(world.live().map(({ ID }) => ID));
      assert.ok(before.every((id) => now.has(id)));
      assert.equal(now.size - before.length, first.count === 0 ? 0 : 1 + (second.canary % 3));
    }),
    { numRuns: repetitions({ quick: 30, full: 150 }) },
  );
});
