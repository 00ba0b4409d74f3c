// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Job, make, ReschedulePolicy, Resources } from '@serai/api';
import {
  mockEvalOf,
  mockJob,
  mockNode,
  mockNodeResources,
  mockTask,
  mockTaskGroup,
  SchedulerHarness,
} from '#testing';
import { yieldPoint } from './contract.ts';
import { schedule } from './process.ts';
import { acceptPlan } from './run.ts';

const jobOf = (ID: string, Priority: number, Count: number): Job =>
  mockJob({
    ID,
    Priority,
    Constraints: null,
    TaskGroups: [
      mockTaskGroup({
        Count,
        Networks: null,
        Update: null,
        Tasks: [mockTask({ Resources: make(Resources, { CPU: 100, MemoryMB: 10 }) })],
      }),
    ],
  });

function breaths(harness: SchedulerHarness, job: Job): number {
  const deps = { random: harness.random, nowNs: () => harness.nowNs, fleet: harness.fleet };
  const steps = schedule(mockEvalOf(harness.putJob(job)), harness, deps);
  let count = 0;
  let step = steps.next();
  while (!step.done) {
    if (step.value === yieldPoint) {
      count++;
      step = steps.next();
    } else step = steps.next({ result: acceptPlan(step.value), state: harness });
  }
  return count;
}

test('a long evaluation yields to other work, and yields sooner when it preempts allocations', () => {
  const harness = new SchedulerHarness();
  harness.putNodes(
    ...Array.from({ length: 60 }, (_, i) =>
      mockNode({
        ID: `n${i}`,
        NodeResources: mockNodeResources({
          Cpu: { CpuShares: 100, TotalCpuCores: 1, ReservableCpuCores: [0] },
        }),
      }),
    ),
  );
  assert.equal(breaths(harness, jobOf('plain', 50, 60)), 0);
  harness.evaluate(harness.putJob(jobOf('low', 10, 60)));
  assert.equal(harness.allocs.length, 60);
  const PreemptionConfig = {
    SystemSchedulerEnabled: false,
    SysBatchSchedulerEnabled: false,
    BatchSchedulerEnabled: false,
    ServiceSchedulerEnabled: true,
  };
  harness.configure({ PreemptionConfig });
  assert.equal(breaths(harness, jobOf('high', 90, 60)), 15);
});

test('a failed allocation of a purged job does not occupy a slot of the job that reuses its ID', () => {
  const harness = new SchedulerHarness();
  harness.putNodes(mockNode());
  const group = mockTaskGroup({
    Count: 1,
    Networks: null,
    Update: null,
    ReschedulePolicy: make(ReschedulePolicy, {}),
  });
  const job = mockJob({ Constraints: null, TaskGroups: [group] });
  const first = harness.putJob(job);
  harness.evaluate(first);
  harness.updateAlloc(harness.allocs[0]?.ID ?? '', { ClientStatus: 'failed' });
  harness.evaluate(first);
  assert.equal(harness.allocs.length, 1, 'the same job is not rescheduled');
  harness.removeJob(first);
  harness.evaluate(first);
  harness.evaluate(harness.putJob(job));
  assert.deepEqual(harness.allocs.map(({ ClientStatus }) => ClientStatus).sort(), ['failed', 'pending']);
});
