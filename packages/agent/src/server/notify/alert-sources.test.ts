// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, Resources } from '@serai/api';
import { mockJob, mockTask, mockTaskGroup, mockUpdate, TestCluster } from '#testing';
import type { Issue } from '../overview/attention/issue.ts';
import { AlertSources, leadingIssue } from './alert-sources.ts';

test('an alert for a promotion is held until the canaries have been healthy for a minute', async (t) => {
  const cluster = await TestCluster.start(t);
  await cluster.addNodes(2);
  const web = (CPU: number) =>
    mockJob({
      ID: 'web',
      Update: mockUpdate({ Canary: 1 }),
      TaskGroups: [
        mockTaskGroup({
          Count: 2,
          Update: mockUpdate({ Canary: 1, MinHealthyTime: 0 }),
          Tasks: [mockTask({ Resources: make(Resources, { CPU, MemoryMB: 64 }) })],
        }),
      ],
    });
  const heldAfter = async (ms: number): Promise<(boolean | undefined)[]> => {
    await cluster.advance(ms);
    const { context } = cluster.server;
    // A new leader has new sources, and must not start counting again.
    const sources = new AlertSources(context);
    return [...sources.current(context.store.snapshot()).values()]
      .filter(({ item }) => item.Kind === 'deployment-promote')
      .map(({ isHeld }) => isHeld);
  };
  await cluster.run(web(100));
  await cluster.advance(30_000);
  await cluster.run(web(110));
  assert.deepEqual(await heldAfter(40_000), [true]);
  assert.deepEqual(await heldAfter(50_000), [false]);
});

test('a check that has only just begun to fail does not hold back the alert for a crash', () => {
  const check = { kind: 'check-failing', severity: 'high', notifyFromMs: 30_000 } as Issue;
  const crash = { kind: 'task-crashing', severity: 'medium' } as Issue;
  assert.equal(leadingIssue([check, crash], 29_999), crash);
  assert.equal(leadingIssue([crash, check], 30_000), check);
  assert.equal(leadingIssue([check], 0), check);
});
