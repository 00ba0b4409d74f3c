// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { second } from '@serai/api';
import { type Clock, Notifier } from '#base';
import { mockAlloc, mockJob, mockTaskGroup, VirtualClock } from '#testing';
import { watchDisconnect } from './disconnect-stop.ts';

/** Runs the check for two minutes, for an allocation with a 10 s limit that arrives 18 s after a heartbeat. */
async function run(connectedUntilMs: number): Promise<{ stoppedMs: number | undefined; heartbeats: number }> {
  const end = new AbortController();
  let nowMs = 18_000;
  let heardMs = 0;
  let heartbeats = 0;
  let stoppedMs: number | undefined;
  const sleep = async (ms: number): Promise<void> => {
    nowMs += ms;
    if (nowMs >= 138_000) end.abort();
  };
  const group = mockTaskGroup({ StopAfterClientDisconnect: 10 * second });
  const runner = {
    alloc: mockAlloc({ Job: mockJob({ TaskGroups: [group] }) }),
    isOver: false,
    stop(): void {
      stoppedMs ??= nowMs;
    },
  };
  const heartbeat = (): void => {
    heartbeats += 1;
    if (nowMs <= connectedUntilMs) heardMs = nowMs;
  };
  const clock = { nowMs: () => nowMs, sleep } as unknown as Clock;
  const allocs = { runners: () => [runner], untilChanged: async () => {} };
  await watchDisconnect({ clock, allocs, heardMs: () => heardMs, heartbeat }, end.signal);
  return { stoppedMs, heartbeats };
}

test('a limit shorter than the heartbeat interval stops nothing on a connected client', async () => {
  assert.deepEqual(await run(Number.POSITIVE_INFINITY), { stoppedMs: undefined, heartbeats: 40 });
});

test('a disconnected client stops the allocation after the limit, and then sends no extra heartbeats', async () => {
  assert.deepEqual(await run(40_000), { stoppedMs: 51_000, heartbeats: 11 });
});

test('without a limit, nothing is checked until the allocations change', async (t) => {
  const clock = new VirtualClock();
  const changed = new Notifier();
  const end = new AbortController();
  const runners = t.mock.fn(() => []);
  const allocs = { runners, untilChanged: (signal: AbortSignal) => changed.next(signal) };
  const watching = watchDisconnect({ clock, allocs, heardMs: () => 0, heartbeat: () => {} }, end.signal);
  await clock.advance(60_000);
  assert.equal(runners.mock.callCount(), 1);
  changed.notify();
  await clock.advance(60_000);
  assert.equal(runners.mock.callCount(), 2);
  end.abort();
  await assert.rejects(watching);
});
