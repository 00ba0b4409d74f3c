// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { FileSystem_Logs, Project_Get } from '@serai/api';
import { AppError } from '#base';
import { VirtualClock } from '#testing';
import { jobLogs } from './job-logs.ts';

/** Follows a job whose allocation list goes through `lists`, and returns the allocations whose logs were opened. */
async function followed(
  lists: readonly (readonly number[])[],
  { ends, ...filter }: { readonly ends: boolean; readonly alloc?: string[]; readonly after?: number },
) {
  const clock = new VirtualClock();
  const opened: number[] = [];
  const never = new Promise<never>(() => {});
  const stub = (n: number) => ({
    ID: String(n),
    CreateIndex: n,
    ClientStatus: ends ? 'complete' : 'running',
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
    query: { type: 'stdout', follow: true, ended: true, ...filter },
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

test('the replacements of selected allocations join a followed log, but older allocations do not', async () => {
  assert.deepEqual(await followed([range(2), range(3)], { ends: false, alloc: ['1'], after: 1 }), [1, 2]);
});

test('at most 200 streams are open at a time', async () => {
  assert.equal((await followed([range(200), range(202)], { ends: false })).length, 200);
});

test("a project's followed logs include each later run of a scheduled service, and stop watching ended ones", async () => {
  const clock = new VirtualClock();
  const opened: string[] = [];
  const watched: string[] = [];
  let run = 'shop/scheduled-1';
  const rpc = {
    call: async (method: unknown, { JobID, MinQueryIndex }: { JobID: string; MinQueryIndex: number }) => {
      if (method === Project_Get)
        return { Project: { Services: [{ Schedule: { LastRun: { JobID: run } } }] } };
      watched.push(JobID);
      if (MinQueryIndex > 0) await clock.sleep(1_000);
      const TaskStates = { task: { StartedAt: '2026-01-01T00:00:00Z' } };
      return { Index: 1, Allocations: [{ ID: JobID, JobID, ClientStatus: 'complete', TaskStates }] };
    },
    stream: async (_method: unknown, { AllocID }: { readonly AllocID: string }) => {
      opened.push(AllocID);
      throw new Error('the stream has ended');
    },
  };
  const call = {
    query: { type: 'stdout', follow: true, ended: true, scheduled: true, alloc: ['other'] },
    params: { id: 'shop' },
    signal: new AbortController().signal,
    read: () => ({}),
    services: { clock, rpc },
  };
  await jobLogs(call as never, FileSystem_Logs);
  run = 'shop/scheduled-2';
  await clock.advance(10_000);
  assert.deepEqual(opened, ['shop/scheduled-1', 'shop/scheduled-2']);
  watched.length = 0;
  await clock.advance(5_000);
  assert.deepEqual(new Set(watched), new Set(['shop', 'shop/scheduled-2']));
});

test("lines from Nomad's clients, which have no times, are in the order of their tasks, and those of the running one come last", async () => {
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
      const Payload = Buffer.from(JSON.stringify(frame(0, 0, 'line\n')));
      return { close: () => {}, frames: () => [{ Payload }] };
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

/** A frame of a followed log, with the offset at which its text starts. */
const frame = (file: number, from: number, data: string) => ({
  File: `alloc/logs/web.stdout.${file}`,
  Offset: from + data.length,
  Data: btoa(data),
});
type Reply = readonly ((ReturnType<typeof frame> & { readonly Mark?: string }) | Error)[];

/**
 * Follows one allocation for a minute. Each request for its log gets the next of the `replies`, and each for its status
 * the next of the `statuses`, 20 seconds later. Returns the texts and errors of the response, and how it ended.
 */
async function follow(
  statuses: readonly (string | Error)[],
  replies: readonly Reply[],
  query = {},
): Promise<string[]> {
  const clock = new VirtualClock();
  const never = new Promise<never>(() => {});
  const left = { statuses: [...statuses], replies: [...replies] };
  const TaskStates = { web: { StartedAt: '2026-01-01T00:00:00Z' } };
  const rpc = {
    call: async (_method: unknown, { MinQueryIndex }: { readonly MinQueryIndex: number }) => {
      if (MinQueryIndex > 0) await clock.sleep(20_000);
      const ClientStatus = left.statuses.shift() ?? (await never);
      if (ClientStatus instanceof Error) throw ClientStatus;
      return { Index: 1, Allocations: ClientStatus ? [{ ID: 'a', ClientStatus, TaskStates }] : [] };
    },
    stream: async (_method: unknown, args: { readonly Follow: boolean }) => ({
      close: () => {},
      async *frames() {
        const reply = left.replies.shift() ?? (await never);
        for (const each of args.Follow ? reply : reply.slice(0, 1)) {
          if (each instanceof Error) throw each;
          yield { Payload: Buffer.from(JSON.stringify(each)) };
        }
      },
    }),
  };
  const call = {
    query: { type: 'stdout', follow: true, bytes: 100, ...query },
    params: { id: 'web' },
    signal: new AbortController().signal,
    read: () => ({}),
    services: { clock, rpc },
  };
  const { source } = (await jobLogs(call as never, FileSystem_Logs)) as { source: AsyncIterable<Uint8Array> };
  const seen: string[] = [];
  const read = async (): Promise<void> => {
    for await (const chunk of source)
      for (const [, found = ''] of chunk.toString().matchAll(/"(?:Text|Error)":"([^"]+)"/g)) seen.push(found);
  };
  void read().then(
    () => seen.push('(end)'),
    () => seen.push('(failure)'),
  );
  for (let second = 0; second < 60; second++) await clock.advance(1_000);
  return seen;
}

test('a task that waits for its restart is followed', async () => {
  const starts = [frame(0, 0, 'one\n'), frame(0, 4, 'two\n')];
  assert.deepEqual(await follow(['pending'], [starts]), ['one', 'two']);
});

test('a log is resumed where it broke off, with or without an error, and an outage is reported once', async () => {
  const down = new Error('no path to node');
  const replies = [
    [frame(1, 0, 'one\ntw'), down],
    [down],
    // Nomad also sends heartbeats while it has more to send.
    [frame(0, 0, ''), frame(0, 0, 'older\n'), frame(1, 0, 'one\ntwo\n')],
    [frame(1, 4, 'two\n'), frame(2, 0, 'three\n')],
    [frame(2, 900, 'later\n')],
  ];
  assert.deepEqual(await follow(['running'], replies), [
    'one',
    'tw',
    'log interrupted: no path to node; reconnecting',
    'o',
    'three',
    'log interrupted: lines are missing; search them with -since',
    'later',
  ]);
});

test('a log is not resumed once it is denied, or its allocation is gone', async () => {
  const denied = new AppError('denied', 'Permission denied');
  assert.deepEqual(await follow(['running'], [[denied], [frame(0, 0, 'one\n')]]), ['Permission denied']);
  const outage = Array.from({ length: 20 }, () => [new Error('down')]);
  assert.deepEqual(await follow(['running', 'lost'], outage), [
    'log interrupted: down; reconnecting',
    'down',
  ]);
});

test('the watch for new allocations outlasts a lost leader, and fails the response once it is denied', async () => {
  const statuses = ['', new Error('No cluster leader'), 'running'];
  assert.deepEqual(await follow(statuses, [[frame(0, 0, 'one\n')]]), ['one']);
  assert.deepEqual(await follow(['', new AppError('denied', 'Permission denied')], []), ['(failure)']);
});

const start = (file: number, from: number) => ({ ...frame(file, from, ''), Mark: 'start' });

test('a tail that is resumed repeats no older lines, and a file that rotation has taken is reported', async () => {
  const replies = [
    [start(0, 4), new Error('down')],
    [start(0, 0), frame(0, 0, 'old\nnew\n'), frame(2, 0, 'later\n')],
  ];
  const seen = await follow(['running'], replies, { tail: 0 });
  assert.deepEqual(seen.slice(1, 4), [
    'new',
    'log interrupted: lines are missing; search them with -since',
    'later',
  ]);
});

test('a log that breaks off says so, as does a node that cannot select lines', async () => {
  const [reason] = await follow(['complete'], [[start(0, 0)]], { follow: false, ended: true });
  assert.match(reason ?? '', /closed the stream before its end/);
  const old = [[frame(0, 0, 'all\n')], [frame(0, 4, 'last\n')]];
  const seen = await follow(['running'], old, { follow: false, since: '1h' });
  assert.match(seen.join('|'), /^log interrupted: its node runs Nomad.* last 20000 bytes\|last\|\(end\)$/);
});
