// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, NetworkResource } from '@serai/api';
import { AppError } from '#base';
import { fakeAlloc, fakeTask, mockNode } from '#testing';
import type { AllocHookContext } from '../alloc-hook.ts';
import { type NetworkHookDependencies, networkHook } from './network.ts';

/** Runs the hook with a daemon that starts at `upMs`. Returns the outcome, the time taken and the number of events. */
async function run(upMs: number, restored: boolean, context = { daemonUnreachable: true }) {
  let nowMs = 0;
  let events = 0;
  const setUp = async () => {
    if (nowMs < upMs) throw new AppError('unavailable', 'down', { context });
    return { status: null };
  };
  const drivers = { get: () => ({ name: 'docker', namespaces: {} }) };
  const hook = networkHook({
    region: 'global',
    node: mockNode,
    drivers,
    registration: { onIngressSettings: () => {} },
    networks: { setUp, firewall: { guard: async () => {}, applyGuards: async () => {} } },
  } as unknown as NetworkHookDependencies);
  const alloc = fakeAlloc([fakeTask('web')], {
    group: { Networks: [make(NetworkResource, { Mode: 'bridge' })] },
  });
  const sleep = async (ms: number) => {
    nowMs += ms;
  };
  const outcome = await hook
    .prerun?.({
      alloc,
      job: alloc.Job,
      group: alloc.Job?.TaskGroups?.[0],
      restored,
      clock: { monotonicMs: () => nowMs, sleep },
      emit: () => events++,
    } as unknown as AllocHookContext)
    .then(
      () => 'ready',
      ({ message }: Error) => message,
    );
  return [outcome, nowMs, events];
}

test("a restored allocation's network waits a limited time for its container daemon", async () => {
  assert.deepEqual(await run(600_000, true), ['ready', 600_000, 1]);
  assert.deepEqual(await run(1e9, true), ['down', 1_800_000, 1]);
  assert.deepEqual(await run(20_000, false), ['down', 0, 0], 'a new allocation is rescheduled');
  assert.deepEqual(await run(20_000, true, { daemonUnreachable: false }), ['down', 0, 0]);
});
