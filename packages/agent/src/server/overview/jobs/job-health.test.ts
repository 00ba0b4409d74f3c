// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import {
  Job_LaunchTimes,
  Job_Overview,
  type JobOverview,
  make,
  PeriodicConfig,
  Resources,
  TaskEvent,
  TaskState,
} from '@serai/api';
import { must } from '#base';
import type { StateReader } from '#state';
import { mockAlloc, mockBatchJob, mockJob, mockTask, mockTaskGroup, TestCluster } from '#testing';
import { jobHealth, jobOverviewAt } from './job-health.ts';

async function overview(cluster: TestCluster, ID: string, Parent = ''): Promise<JobOverview> {
  const { Page } = await cluster.call(Job_Overview, { Namespace: '*', Parent });
  return must(
    Page?.Jobs?.find((job) => job.ID.startsWith(ID)),
    ID,
  );
}

const service = (ID: string, Count: number, MemoryMB = 100) =>
  mockJob({
    ID,
    TaskGroups: [
      mockTaskGroup({
        Count,
        Networks: null,
        Tasks: [mockTask({ Resources: make(Resources, { CPU: 10, MemoryMB }) })],
      }),
    ],
  });

describe('the health of a job', () => {
  test('reflects its allocations', async (t) => {
    const cluster = await TestCluster.start(t);
    await cluster.addNodes(2);
    await cluster.run(service('web', 3));
    await cluster.advance(60_000);
    const web = await overview(cluster, 'web');
    assert.deepEqual([web.State, web.Running, web.Wanted], ['healthy', 3, 3]);
    await cluster.run(service('large', 2, 900_000));
    const large = await overview(cluster, 'large');
    assert.deepEqual([large.State, large.Waiting, large.Running], ['waiting', 2, 0]);
    await cluster.stopJob('web');
    assert.equal((await overview(cluster, 'web')).State, 'stopped');
  });

  test('reports what is failing', async (t) => {
    const cluster = await TestCluster.start(t);
    await cluster.addNodes(1);
    for (const node of cluster.nodes) node.outcome = () => ({ status: 'failed' });
    await cluster.run(service('web', 1));
    await cluster.run(mockBatchJob({ ID: 'import' }));
    await cluster.advance(5_000);
    assert.equal((await overview(cluster, 'web')).State, 'failing');
    assert.match((await overview(cluster, 'import')).State, /failed|starting/);
  });

  test('counts restarts after failures as crashes, but not requested ones', () => {
    const job = service('web', 1);
    const stateAfter = (restart: Partial<TaskEvent>): string => {
      const LastRestart = '2026-01-01T00:00:00Z';
      const round = [{ Type: 'Terminated' }, { Type: 'Restarting', ...restart }, { Type: 'Started' }];
      const Time = Date.parse(LastRestart) * 1e6;
      const Events = [{ Type: 'Started' }, ...round, ...round].map((event) =>
        make(TaskEvent, { Time, ...event }),
      );
      const task = make(TaskState, { State: 'running', Restarts: 2, LastRestart, Events });
      const state = {
        allocsByJob: () => [mockAlloc({ Job: job, ClientStatus: 'running', TaskStates: { task } })],
        evalsByJob: () => [],
        jobSummary: () => undefined,
        latestDeployment: () => undefined,
        get: () => undefined,
        checksOfAlloc: () => [],
        servicesByAlloc: () => [],
      };
      return jobOverviewAt(jobHealth(state as unknown as StateReader, job), Date.parse(LastRestart)).State;
    };
    assert.equal(stateAfter({ RestartReason: 'Restart within policy' }), 'failing');
    assert.equal(stateAfter({ Details: { start_delay: '0' } }), 'healthy');
  });

  test('periodic jobs are launched at the times of their time zone', async (t) => {
    const cluster = await TestCluster.start(t);
    const Periodic = make(PeriodicConfig, {
      Enabled: true,
      Specs: ['30 2 * * *'],
      SpecType: 'cron',
      TimeZone: 'Europe/Berlin',
    });
    await cluster.run(mockBatchJob({ ID: 'backup', Periodic }));
    assert.equal((await overview(cluster, 'backup')).State, 'scheduled');
    const From = Date.parse('2026-03-28T00:00:00Z') / 1000;
    const ask = (Until: number) => cluster.call(Job_LaunchTimes, { Namespace: '*', From, Until });
    const { Jobs } = await ask(From + 3 * 86_400);
    const times = (Jobs?.[0]?.Times ?? []).map((seconds) =>
      new Date(seconds * 1000).toISOString().slice(5, 16),
    );
    assert.deepEqual(times[0], '03-28T01:30');
    assert.equal(times.at(-1), '03-30T00:30', 'summer time');
    await assert.rejects(ask(From + 90 * 86_400), /by 62 days at most/);
  });
});
