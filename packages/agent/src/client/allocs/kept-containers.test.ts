// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AppError, Notifier, nullLogger } from '#base';
import type { KeptTasks } from '#drivers';
import type { RpcCaller } from '#rpc';
import { VirtualClock } from '#testing';
import { collectKeptContainers } from './kept-containers.ts';

test('a kept container is removed only when it is idle and the servers call it outdated', async () => {
  const clock = new VirtualClock();
  const stored = new Set(['running', 'stopped', 'outdated', 'resumed']);
  const killed = new Set<string>();
  const used = new Set(['running']);
  const ended = new Notifier();
  const kept: KeptTasks = {
    list: async () => [...stored],
    stop: async (id, isIdle) => (isIdle() ? killed.add(id).size : 0),
    footprints: async () => [],
    remove: async (id, isIdle) => void (isIdle() && stored.delete(id)),
  };
  let isReachable = false;
  const call = async (
    _: unknown,
    { FirstAllocations }: { FirstAllocations: string[] },
    { signal }: { signal: AbortSignal },
  ) => {
    if (!isReachable) throw new AppError('unavailable', 'no servers');
    if (FirstAllocations.join() === 'stopped') await new Notifier().next(signal);
    // An allocation takes these containers while the response is on its way.
    used.add('resumed');
    return { FirstAllocations: ['running', 'outdated', 'resumed'] };
  };
  const stop = new AbortController();
  const running = collectKeptContainers(
    {
      node: { region: 'global', nodeId: 'node', secretId: 'secret' },
      allocs: { usesContainersOf: (id) => used.has(id), untilEnded: (signal) => ended.next(signal) },
      kept,
      rpc: { call } as unknown as RpcCaller,
      clock,
      log: nullLogger,
    },
    stop.signal,
  );

  await clock.advance(600_000);
  assert.deepEqual([stored.size, [...killed]], [4, ['stopped', 'outdated', 'resumed']]);
  isReachable = true;
  await clock.advance(60_000);
  assert.deepEqual([...stored], ['running', 'stopped', 'resumed']);
  used.delete('running');
  ended.notify();
  await clock.advance(1);
  assert.deepEqual([...stored], ['stopped', 'resumed']);
  stop.abort();
  await running;
});
