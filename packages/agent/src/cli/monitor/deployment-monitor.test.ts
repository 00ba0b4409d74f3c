// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { routes } from '@serai/api';
import { DeploymentMonitor, waitsForPromotion } from './deployment-monitor.ts';

test('a deployment waits for promotion only once its canary is healthy, whatever other allocations are', async () => {
  const waits = (healthy: readonly string[], more: object = {}): Promise<boolean> => {
    const web = { DesiredCanaries: 1, PlacedCanaries: ['canary'], HealthyAllocs: healthy.length, ...more };
    const allocs = healthy.map((ID) => ({ ID, DeploymentStatus: { Healthy: true } }));
    return waitsForPromotion({ TaskGroups: { web } } as never, async () => allocs as never);
  };
  assert.equal(await waits([]), false);
  assert.equal(await waits(['updated in place']), false);
  assert.equal(await waits(['updated in place', 'canary']), true);
  assert.equal(await waits(['canary'], { AutoPromote: true }), false);
  assert.equal(await waits(['canary'], { Promoted: true }), false);
});

test('a group that is updated in place shows neither as unhealthy nor with its earlier crashes', async () => {
  const deployment = (Status: string, HealthyAllocs: number) => {
    const db = { DesiredTotal: 1, PlacedAllocs: 1, HealthyAllocs, UnhealthyAllocs: 0 };
    return { value: { ID: 'd1', JobID: 'shop', JobVersion: 2, CreateIndex: 9, Status, TaskGroups: { db } } };
  };
  const crash = (Time: number) => ({ Type: 'Terminated', ExitCode: 1, Time, Message: `at ${Time}` });
  const TaskStates = { db: { Events: [crash(50), crash(150)] } };
  const responses = new Map<unknown, unknown>([
    [routes.deployments.allocations, [{ ID: 'a1', TaskGroup: 'db', CreateIndex: 1, TaskStates }]],
    [routes.jobs.versions, { Versions: [{ Version: 2, SubmitTime: 100 }] }],
  ]);
  const client = {
    value: async (route: unknown) => responses.get(route) ?? [],
    follow: () => [deployment('running', 0), deployment('successful', 1)],
  };
  const lines: string[] = [];
  const context = {
    ui: { output: (line: string) => lines.push(line) },
    env: {},
    clock: { monotonicMs: () => 0, nowMs: () => 1_000, sleep: async () => {} },
  };
  await new DeploymentMonitor({ client } as never, context as never, { verbose: false }).follow('d1');
  assert.deepEqual(lines.join('\n').match(/(Group|Task) .*/g), [
    'Group "db" is keeping its tasks',
    'Task "db" of allocation "a1": Terminated: at 150',
    'Group "db": 1/1 placed, 1 healthy, 0 unhealthy',
  ]);
});
