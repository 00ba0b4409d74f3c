// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, second, TaskState } from '@serai/api';
import { mockAlloc, mockJob, mockTaskGroup, mockUpdate } from '#testing';
import type { AllocHookContext } from '../alloc-hook.ts';
import { healthHook } from './health.ts';

/**
 * Evaluates the health of a task whose state stays `running`. The first timer is `stallMs` late, and the exit is seen
 * at `exitSeenMs`.
 */
async function judge({ stallMs, exitSeenMs }: { stallMs: number; exitSeenMs: number }): Promise<boolean[]> {
  let nowMs = 0;
  const verdicts: boolean[] = [];
  const state = make(TaskState, { State: 'running', StartedAt: '1970-01-01T00:00:00Z' });
  await healthHook.watch?.({
    alloc: { ...mockAlloc(), DeploymentID: 'd1' },
    job: mockJob(),
    group: mockTaskGroup({
      Update: mockUpdate({ MinHealthyTime: 5 * second, HealthyDeadline: 60 * second }),
    }),
    signal: new AbortController().signal,
    clock: {
      nowMs: () => nowMs,
      sleep: async (ms: number) => {
        nowMs += ms + (nowMs === 0 ? stallMs : 0);
      },
    },
    tasks: () => [{ name: 'web', phase: 'main', sidecar: false, state, isAlive: nowMs < exitSeenMs }],
    checks: () => [],
    nextChange: () => new Promise(() => {}),
    emit: () => {},
    setHealth: (healthy: boolean) => void verdicts.push(healthy),
  } as unknown as AllocHookContext);
  return verdicts;
}

test('a task that has exited does not become healthy while it is being cleaned up', async () => {
  assert.deepEqual(await judge({ stallMs: 0, exitSeenMs: 1_000 }), [false]);
});

test('after the agent stalled, exits that it has not seen yet count', async () => {
  assert.deepEqual(await judge({ stallMs: 3_000, exitSeenMs: 8_100 }), [false]);
  assert.deepEqual(await judge({ stallMs: 3_000, exitSeenMs: 99_000 }), [true]);
});
