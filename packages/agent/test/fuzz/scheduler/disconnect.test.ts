// SPDX-License-Identifier: MPL-2.0
// Clients disconnect and reconnect in any order, with any disconnect settings. Once the cluster has settled, each group
// has its count, no two allocations share a name, and no abandoned allocation is still desired to run.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Allocation, type Job, make, Resources } from '@serai/api';
import fc from 'fast-check';
import { computeNodeClass } from '#model';
import {
  mockBatchJob,
  mockJob,
  mockNode,
  mockTask,
  mockTaskGroup,
  repetitions,
  SchedulerHarness,
} from '#testing';
import { assertPlan } from './invariants.ts';

interface Rules {
  readonly count: number;
  readonly reconcile: string;
  readonly replace: boolean;
  readonly lostAfterS: number;
  readonly preventLost: boolean;
  readonly batch: boolean;
}

const rules: fc.Arbitrary<Rules> = fc.record({
  count: fc.integer({ min: 1, max: 5 }),
  reconcile: fc.constantFrom('keep_original', 'keep_replacement', 'best_score', 'longest_running'),
  replace: fc.constantFrom(true, true, false),
  lostAfterS: fc.constantFrom(0, 60, 600),
  preventLost: fc.constantFrom(false, false, false, true),
  batch: fc.boolean(),
});

type Step =
  | { readonly kind: 'leave' | 'die' | 'return'; readonly node: number }
  | { readonly kind: 'fail'; readonly alloc: number }
  | { readonly kind: 'time'; readonly seconds: number }
  | { readonly kind: 'update'; readonly count: number; readonly destructive: boolean };

const step: fc.Arbitrary<Step> = fc.oneof(
  { weight: 3, arbitrary: fc.record({ kind: fc.constant('leave' as const), node: fc.nat(4) }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('die' as const), node: fc.nat(4) }) },
  { weight: 3, arbitrary: fc.record({ kind: fc.constant('return' as const), node: fc.nat(4) }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('fail' as const), alloc: fc.nat(20) }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('time' as const), seconds: fc.nat(300) }) },
  {
    weight: 1,
    arbitrary: fc.record({
      kind: fc.constant('update' as const),
      count: fc.integer({ min: 0, max: 6 }),
      destructive: fc.boolean(),
    }),
  },
);

const jobId = 'web';
const ended = (alloc: Allocation): boolean => ['complete', 'failed', 'lost'].includes(alloc.ClientStatus);
const wanted = (alloc: Allocation): boolean => alloc.DesiredStatus === 'run' && !ended(alloc);

function jobOf(given: Rules): Job {
  const Disconnect = {
    LostAfter: given.lostAfterS * 1e9,
    StopOnClientAfter: null,
    Replace: given.replace,
    Reconcile: given.reconcile,
  };
  const base = given.batch ? mockBatchJob({ ID: jobId }) : mockJob({ ID: jobId });
  return {
    ...base,
    ID: jobId,
    Constraints: null,
    TaskGroups: [
      mockTaskGroup({
        Count: given.count,
        Networks: null,
        Update: null,
        ...(given.preventLost ? { PreventRescheduleOnLost: true } : { Disconnect }),
        ReschedulePolicy: {
          Unlimited: true,
          Attempts: 0,
          Interval: 0,
          Delay: 0,
          DelayFunction: 'constant',
          MaxDelay: 0,
        },
        Tasks: [mockTask({ Resources: make(Resources, { CPU: 100, MemoryMB: 50 }) })],
      }),
    ],
  };
}

class World {
  readonly harness: SchedulerHarness;
  /** The nodes that are connected. */
  readonly present = new Set<string>();

  constructor(seed: number) {
    this.harness = new SchedulerHarness(seed);
    for (let i = 0; i < 5; i++) {
      this.harness.putNodes(mockNode({ ID: `n${i}`, Name: `n${i}` }));
      this.present.add(`n${i}`);
    }
  }

  set(id: string, status: string): void {
    const node = this.harness.node(id);
    assert.ok(node);
    this.harness.putNodes({ ...node, Status: status, ComputedClass: computeNodeClass(node) });
    if (status === 'ready') this.present.add(id);
    else this.present.delete(id);
  }

  happen(item: Step): void {
    const { harness } = this;
    harness.nowNs += 1e9;
    if (item.kind === 'time') harness.nowNs += item.seconds * 1e9;
    else if (item.kind === 'update') {
      const job = harness.job('default', jobId);
      const [group] = job?.TaskGroups ?? [];
      if (!job || !group) return;
      const Tasks = item.destructive
        ? (group.Tasks ?? []).map((task) => ({ ...task, Env: { VERSION: String(harness.index) } }))
        : group.Tasks;
      harness.putJob({ ...job, TaskGroups: [{ ...group, Count: item.count, Tasks }] });
    } else if (item.kind === 'fail') {
      const running = harness.allocs.filter((a) => wanted(a) && this.present.has(a.NodeID));
      const alloc = running[item.alloc];
      if (alloc) harness.updateAlloc(alloc.ID, { ClientStatus: 'failed', ModifyTime: harness.nowNs });
    } else {
      const id = `n${item.node}`;
      const away = !this.present.has(id);
      if (item.kind === 'return') this.set(id, 'ready');
      else if (!away || item.kind === 'die') this.set(id, item.kind === 'die' ? 'down' : 'disconnected');
    }
  }

  /** Makes the connected clients report the status of their allocations. */
  report(): boolean {
    let moved = false;
    for (const alloc of this.harness.allocs) {
      if (!this.present.has(alloc.NodeID) || ended(alloc)) continue;
      const status = alloc.DesiredStatus === 'run' ? 'running' : 'complete';
      if (alloc.ClientStatus === status) continue;
      this.harness.updateAlloc(alloc.ID, { ClientStatus: status });
      moved = true;
    }
    return moved;
  }

  evaluate(): boolean {
    const job = this.harness.job('default', jobId);
    assert.ok(job);
    const before = new Map(this.harness.allocs.map((alloc) => [alloc.ID, alloc]));
    const outcome = this.harness.evaluate(job);
    for (const plan of outcome.plans.slice(0, 1)) assertPlan(plan, this.harness, before);
    return outcome.plans.length > 0;
  }

  settle(): void {
    for (let round = 0; round < 40; round++) {
      const reported = this.report();
      if (!this.evaluate() && !reported) return;
    }
    assert.fail('does not settle');
  }

  live(): Allocation[] {
    return this.harness.allocs.filter(wanted);
  }
  count(): number {
    return this.harness.job('default', jobId)?.TaskGroups?.[0]?.Count ?? 0;
  }
}

test('after any disconnects and reconnects, the group converges to its count with unique names', () => {
  fc.assert(
    fc.property(
      rules,
      fc.array(step, { minLength: 2, maxLength: 25 }),
      fc.integer(),
      (given, steps, seed) => {
        const world = new World(seed);
        world.harness.putJob(jobOf(given));
        world.settle();
        for (const item of steps) {
          world.happen(item);
          // Sometimes several events happen before clients report or the scheduler runs.
          if (world.harness.random.int(3) > 0) world.report();
          if (world.harness.random.int(3) > 0) world.evaluate();
        }
        for (let i = 0; i < 5; i++) world.set(`n${i}`, 'ready');
        world.settle();
        const live = world.live();
        assert.deepEqual(
          live.map((alloc) => alloc.ClientStatus).filter((status) => status !== 'running'),
          [],
        );
        assert.equal(live.length, world.count());
        assert.equal(new Set(live.map((alloc) => alloc.Name)).size, live.length);
      },
    ),
    { numRuns: repetitions({ quick: 50, full: 400 }) },
  );
});

test('a disconnected allocation has at most one replacement, and none if the group disables replacement', () => {
  fc.assert(
    fc.property(rules, fc.array(fc.nat(4), { maxLength: 4 }), fc.integer(), (given, leaving, seed) => {
      const world = new World(seed);
      world.harness.putJob(jobOf({ ...given, lostAfterS: 600 }));
      world.settle();
      for (const node of leaving) {
        world.happen({ kind: 'leave', node });
        world.settle();
        const live = world.live();
        const away = live.filter((alloc) => !world.present.has(alloc.NodeID));
        const here = live.filter((alloc) => world.present.has(alloc.NodeID));
        assert.ok(away.every((alloc) => alloc.ClientStatus === 'unknown'));
        if (given.replace && !given.preventLost) assert.equal(here.length, world.count());
        else assert.equal(live.length, world.count());
      }
    }),
    { numRuns: repetitions({ quick: 25, full: 200 }) },
  );
});

test('after lost_after, disconnected allocations are lost and exactly the desired count remains', () => {
  fc.assert(
    fc.property(rules, fc.array(fc.nat(4), { maxLength: 4 }), fc.integer(), (given, leaving, seed) => {
      const world = new World(seed);
      world.harness.putJob(jobOf({ ...given, preventLost: false, lostAfterS: 60 }));
      world.settle();
      for (const node of leaving) world.happen({ kind: 'leave', node });
      world.settle();
      world.harness.nowNs += 61e9;
      world.settle();
      const live = world.live();
      assert.equal(live.length, world.count());
      assert.ok(live.every((alloc) => world.present.has(alloc.NodeID)));
    }),
    { numRuns: repetitions({ quick: 25, full: 200 }) },
  );
});
