// SPDX-License-Identifier: MPL-2.0
// Jobs of all priorities on clusters that are too small for them.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Allocation, Job, Node } from '@serai/api';
import fc from 'fast-check';
import type { Plan } from '#model';
import { type EvalOutcome, evaluateNodePlan } from '#scheduler';
import { mockSysbatchJob, mockSystemJob, repetitions, SchedulerHarness } from '#testing';
import { assertFits } from './invariants.ts';
import { jobOf, jobSpec, nodeOf, nodeSpec } from './worlds.ts';

const everywhere = {
  PreemptionConfig: {
    SystemSchedulerEnabled: true,
    SysBatchSchedulerEnabled: true,
    BatchSchedulerEnabled: true,
    ServiceSchedulerEnabled: true,
  },
};

const kinds = ['service', 'batch', 'system', 'sysbatch'] as const;
const crowd = fc.array(
  fc.record({
    spec: jobSpec,
    kind: fc.constantFrom(...kinds),
    priority: fc.constantFrom(5, 10, 19, 20, 30, 50, 59, 60, 90, 100),
  }),
  { minLength: 2, maxLength: 7, size: 'max' },
);
const cluster = fc.array(nodeSpec, { minLength: 1, maxLength: 6, size: 'max' });

type Member = { spec: Parameters<typeof jobOf>[0]; kind: (typeof kinds)[number]; priority: number };

function job(member: Member, index: number): Job {
  const made = jobOf({ ...member.spec, batch: member.kind === 'batch', canary: 0 }, `job-${index}`);
  const groups = (made.TaskGroups ?? []).map((group) => ({ ...group, Update: null }));
  if (member.kind === 'service' || member.kind === 'batch')
    return { ...made, Priority: member.priority, TaskGroups: groups };
  const base = member.kind === 'system' ? mockSystemJob({ ID: made.ID }) : mockSysbatchJob({ ID: made.ID });
  return {
    ...made,
    Type: base.Type,
    Priority: member.priority,
    Spreads: null,
    TaskGroups: groups.map((group) => ({ ...group, Count: 1, ReschedulePolicy: null })),
  };
}

const ended = (alloc: Allocation): boolean => ['complete', 'failed', 'lost'].includes(alloc.ClientStatus);

/** Asserts the invariants of every eviction, computed independently of the scheduler. */
function assertEvictions(
  plan: Plan,
  harness: SchedulerHarness,
  before: ReadonlyMap<string, Allocation>,
): void {
  for (const [nodeId, evicted] of plan.nodePreemptions) {
    const added = (plan.nodeAllocation.get(nodeId) ?? []).filter((alloc) => !before.has(alloc.ID));
    const node = harness.node(nodeId);
    assert.ok(node);
    const stays = [...before.values()].filter(
      (alloc) =>
        alloc.NodeID === nodeId &&
        !ended(alloc) &&
        // An allocation that was evicted earlier holds its successor's resources until its client stops it.
        alloc.DesiredStatus === 'run' &&
        !evicted.some((one) => one.ID === alloc.ID) &&
        !(plan.nodeUpdate.get(nodeId) ?? []).some((one) => one.ID === alloc.ID),
    );
    assertFits(node, [...stays, ...added]);
    for (const one of evicted) {
      const by = added.find((alloc) => alloc.ID === one.PreemptedByAllocation);
      assert.ok(by, 'evicted for somebody who is placed on the same node by this plan');
      assert.ok(by.PreemptedAllocations?.includes(one.ID));
      const old = before.get(one.ID);
      assert.equal(old?.DesiredStatus, 'run');
      assert.ok((by.Job?.Priority ?? 0) - (old?.Job?.Priority ?? 0) >= 10);
      assert.notEqual(old?.JobID, by.JobID);
      assert.equal(one.DesiredDescription, `Preempted by alloc ID ${by.ID}`);
    }
    assertNeeded({ node, stays, added, evicted });
  }
}

/** Asserts that with a single placement on a node, none of the evicted allocations could have stayed. */
function assertNeeded(on: {
  readonly node: Node;
  readonly stays: readonly Allocation[];
  readonly added: readonly Allocation[];
  readonly evicted: readonly Allocation[];
}): void {
  const { node, stays, added, evicted } = on;
  if (added.length !== 1) return;
  // Dynamic ports and cores are assigned from the free ones, so the placement might have received others if one more
  // allocation had stayed.
  const [only] = added;
  const task = Object.values(only?.AllocatedResources?.Tasks ?? {})[0];
  if ((task?.Cpu.ReservedCores ?? []).length > 0 || (only?.AllocatedResources?.Shared.Ports ?? []).length > 0)
    return;
  for (const one of evicted) {
    const state = {
      node: () => node,
      allocsByNode: () => [...stays, { ...one, DesiredStatus: 'run' }],
    };
    const plan = {
      nodeUpdate: new Map(),
      nodePreemptions: new Map(),
      nodeAllocation: new Map([[node.ID, added]]),
    };
    assert.equal(evaluateNodePlan(state, plan, node.ID).fits, false, 'it could have stayed');
  }
}

function evaluate(harness: SchedulerHarness, id: string): EvalOutcome | undefined {
  const stored = harness.job('default', id);
  if (!stored) return undefined;
  const before = new Map(harness.allocs.map((alloc) => [alloc.ID, alloc]));
  const outcome = harness.evaluate(stored);
  assert.ok(outcome.plans.length <= 1, 'nothing was refused');
  for (const plan of outcome.plans) assertEvictions(plan, harness, before);
  return outcome;
}

test('evictions are permitted, necessary, and free enough capacity', () => {
  fc.assert(
    fc.property(
      cluster,
      crowd,
      fc.array(fc.nat(6), { maxLength: 12 }),
      fc.integer(),
      (nodes, jobs, order, seed) => {
        const harness = new SchedulerHarness(seed);
        harness.configure(everywhere);
        harness.putNodes(...nodes.map(nodeOf));
        for (const [i, member] of jobs.entries()) harness.putJob(job(member, i));
        for (const i of [...jobs.keys(), ...order]) {
          evaluate(harness, `job-${i % jobs.length}`);
          // Clients stop evicted allocations, sometimes late.
          if (harness.random.int(3) > 0)
            for (const alloc of harness.allocs)
              if (alloc.DesiredStatus !== 'run' && !ended(alloc))
                harness.updateAlloc(alloc.ID, { ClientStatus: 'complete' });
        }
      },
    ),
    { numRuns: repetitions({ quick: 50, full: 400 }) },
  );
});

test('preemption converges instead of evicting forever', () => {
  fc.assert(
    fc.property(cluster, crowd, fc.integer(), (nodes, jobs, seed) => {
      const harness = new SchedulerHarness(seed);
      harness.configure(everywhere);
      harness.putNodes(...nodes.map(nodeOf));
      for (const [i, member] of jobs.entries()) harness.putJob(job(member, i));
      for (let round = 0; round < 40; round++) {
        let moved = false;
        for (const i of jobs.keys()) {
          moved = (evaluate(harness, `job-${i}`)?.plans.length ?? 0) > 0 || moved;
          for (const alloc of harness.allocs)
            if (alloc.DesiredStatus !== 'run' && !ended(alloc))
              harness.updateAlloc(alloc.ID, { ClientStatus: 'complete' });
        }
        if (!moved) return;
      }
      assert.fail('still moving');
    }),
    { numRuns: repetitions({ quick: 30, full: 150 }) },
  );
});

test('nothing is evicted unless the operator enables preemption', () => {
  fc.assert(
    fc.property(cluster, crowd, fc.integer(), (nodes, jobs, seed) => {
      const harness = new SchedulerHarness(seed);
      harness.putNodes(...nodes.map(nodeOf));
      for (const [i, member] of jobs.entries()) harness.putJob(job(member, i));
      for (const i of jobs.keys()) evaluate(harness, `job-${i}`);
      assert.ok(harness.allocs.every((alloc) => alloc.DesiredStatus === 'run'));
    }),
    { numRuns: 60 },
  );
});
