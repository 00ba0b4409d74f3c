// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { FileSystem_Logs } from '@serai/api';
import { VirtualClock } from '#testing';
import { jobLogs } from './job-logs.ts';

/** Follows a job whose allocation list goes through `lists`, and returns the allocations whose logs were opened. */
async function followed(lists: readonly (readonly number[])[], { ends }: { readonly ends: boolean }) {
  const clock = new VirtualClock();
  const opened: number[] = [];
  const never = new Promise<never>(() => {});
  const stub = (n: number) => ({
    ID: String(n),
    CreateIndex: n,
    ClientStatus: 'running',
    TaskStates: { web: { StartedAt: '2026-01-01T00:00:00Z' } },
  });
  const rpc = {
    call: async (_method: unknown, { MinQueryIndex: index }: { readonly MinQueryIndex: number }) => {
      if (index > 0) await clock.sleep(1_000);
      return { Index: index + 1, Allocations: (lists[index] ?? (await never)).map(stub) };
    },
    stream: async (_method: unknown, { AllocID }: { readonly AllocID: string }) => {
      opened.push(Number(AllocID));
      if (ends) throw new Error('the stream has ended');
      return await never;
    },
  };
  const call = {
    query: { type: 'stdout', follow: true },
    params: { id: 'web' },
    signal: new AbortController().signal,
    read: () => ({}),
    services: { clock, rpc },
  };
  await jobLogs(call as never, FileSystem_Logs);
  for (const _ of lists) await clock.advance(1_000);
  return opened;
}

const range = (count: number): number[] => Array.from({ length: count }, (_, n) => n);

test('streams that have ended make room for new allocations, but not for older ones that were skipped', async () => {
  const opened = await followed([range(201), range(202)], { ends: true });
  assert.deepEqual(opened, [...range(201).slice(1).reverse(), 201]);
});

test('at most 200 streams are open at a time', async () => {
  assert.equal((await followed([range(200), range(202)], { ends: false })).length, 200);
});

test('lines without timestamps are in the order of their tasks, and those of the running one come last', async () => {
  const at = (minute: number): string => `2026-01-01T00:0${minute}:00Z`;
  const stub = (ID: string, started: number, finished?: number) => ({
    ID,
    CreateIndex: started,
    ClientStatus: finished ? 'complete' : 'running',
    TaskStates: {
      web: {
        State: finished ? 'dead' : 'running',
        StartedAt: at(started),
        FinishedAt: finished ? at(finished) : '',
      },
    },
  });
  const restarting = { ...stub('restarting', 0), ClientStatus: 'pending' };
  const Allocations = [
    stub('v1', 1, 3),
    stub('v2', 2, 5),
    stub('serving', 4),
    stub('failed', 6, 7),
    restarting,
  ];
  const clock = new VirtualClock();
  const rpc = {
    call: async () => ({ Index: 1, Allocations }),
    stream: async (_method: unknown, { AllocID }: { readonly AllocID: string }) => {
      // The oldest one's node is slow.
      if (AllocID === 'v1') await clock.sleep(1_000);
      throw new Error('the log is gone');
    },
  };
  const call = {
    query: { type: 'stdout', ended: true, follow: false },
    params: { id: 'web' },
    signal: new AbortController().signal,
    read: () => ({}),
    services: { clock, rpc },
  };
  const outcome = await jobLogs(call as never, FileSystem_Logs);
  const body = text((outcome as { readonly source: AsyncIterable<Uint8Array> }).source);
  await clock.advance(2_000);
  const order = (await body).match(/(?<="Alloc":")\w+/g) ?? [];
  assert.deepEqual(order.slice(0, 3), ['v1', 'v2', 'failed']);
  assert.deepEqual(order.slice(3).sort(), ['restarting', 'serving']);
});
