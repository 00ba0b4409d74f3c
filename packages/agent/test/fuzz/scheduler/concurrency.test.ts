// SPDX-License-Identifier: MPL-2.0
// Several workers plan on the same snapshot, and the plan applier commits what is still valid.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { type EvalOutcome, newFleet, type SchedulerRun, schedule, yieldPoint } from '#scheduler';
import { mockEvalOf, repetitions, SchedulerHarness } from '#testing';
import { assertDistinct, assertFits } from './invariants.ts';
import { jobOf, jobSpec, nodeOf, nodeSpec } from './worlds.ts';

interface Worker {
  readonly steps: SchedulerRun;
  step: ReturnType<SchedulerRun['next']>;
}

/** Lets the workers submit their plans one at a time, until all are done. */
function interleave(
  harness: SchedulerHarness,
  workers: readonly Worker[],
  choose: (bound: number) => number,
): EvalOutcome[] {
  for (;;) {
    const busy = workers.filter((worker) => !worker.step.done);
    const worker = busy[choose(busy.length)];
    if (!worker) return workers.flatMap((item) => (item.step.done ? [item.step.value] : []));
    const { value } = worker.step;
    if (worker.step.done || value === yieldPoint || !('nodeUpdate' in value))
      worker.step = worker.steps.next();
    else worker.step = worker.steps.next({ result: harness.commit(value), state: harness });
  }
}

const preempting = {
  PreemptionConfig: {
    SystemSchedulerEnabled: true,
    SysBatchSchedulerEnabled: true,
    BatchSchedulerEnabled: true,
    ServiceSchedulerEnabled: true,
  },
};

test('concurrent plans with preemption never oversubscribe a node or evict an allocation twice', () => {
  const priority = fc.constantFrom(10, 30, 50, 90);
  fc.assert(
    fc.property(
      fc.array(nodeSpec, { minLength: 1, maxLength: 6, size: 'max' }),
      fc.array(fc.tuple(jobSpec, priority), { minLength: 3, maxLength: 6, size: 'max' }),
      fc.integer(),
      (nodes, jobs, seed) => {
        const harness = new SchedulerHarness(seed);
        harness.configure(preempting);
        harness.putNodes(...nodes.map(nodeOf));
        const stored = jobs.map(([spec, Priority], i) =>
          harness.putJob({ ...jobOf(spec, `job-${i}`), Priority }),
        );
        // Half of the jobs are already placed.
        for (const job of stored.slice(0, Math.floor(stored.length / 2))) harness.evaluate(job);
        const workers = stored.map((job): Worker => {
          const deps = { random: harness.random, nowNs: () => harness.nowNs, fleet: newFleet() };
          const steps = schedule(mockEvalOf(job), harness, deps);
          return { steps, step: steps.next() };
        });
        interleave(harness, workers, (bound) => harness.random.int(bound));
        for (const node of harness.nodes()) {
          const wanted = harness.allocsByNode(node.ID).filter((alloc) => alloc.DesiredStatus === 'run');
          assertFits(node, wanted);
        }
        for (const alloc of harness.allocs) {
          if (alloc.DesiredStatus !== 'evict') continue;
          const by = harness.alloc(alloc.PreemptedByAllocation);
          assert.ok(by);
          assert.ok(by.PreemptedAllocations?.includes(alloc.ID));
          assert.ok((by.Job?.Priority ?? 0) - (alloc.Job?.Priority ?? 0) >= 10);
        }
      },
    ),
    { numRuns: repetitions({ quick: 25, full: 200 }) },
  );
});

test('concurrent plans never oversubscribe a node', () => {
  fc.assert(
    fc.property(
      fc.array(nodeSpec, { minLength: 1, maxLength: 8, size: 'max' }),
      fc.array(jobSpec, { minLength: 2, maxLength: 5, size: 'max' }),
      fc.integer(),
      (nodes, jobs, seed) => {
        const harness = new SchedulerHarness(seed);
        harness.putNodes(...nodes.map(nodeOf));
        const stored = jobs.map((spec, i) => harness.putJob(jobOf(spec, `job-${i}`)));
        const workers = stored.map((job): Worker => {
          const deps = { random: harness.random, nowNs: () => harness.nowNs, fleet: newFleet() };
          const steps = schedule(mockEvalOf(job), harness, deps);
          return { steps, step: steps.next() };
        });
        const outcomes = interleave(harness, workers, (bound) => harness.random.int(bound));
        assert.equal(outcomes.length, jobs.length);
        for (const node of harness.nodes()) assertFits(node, harness.allocsByNode(node.ID));
        for (const [i, outcome] of outcomes.entries()) {
          assertDistinct(harness, `job-${i}`);
          const placed = harness.allocsByJob('default', `job-${i}`).length;
          const queued = outcome.evaluation.QueuedAllocations?.['web'] ?? 0;
          assert.equal(placed + queued, jobs[i]?.count, `job-${i} ${outcome.evaluation.Status}`);
        }
      },
    ),
    { numRuns: repetitions({ quick: 30, full: 150 }) },
  );
});
