// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { maxFinishedUsageHistories, UsageLog, type UsageSubject } from './usage-log.ts';

const mebibyte = 2 ** 20;
const start = 1_800_000_000;
const job = { Namespace: 'prod', JobID: 'web', JobCreateIndex: 7 };
const alloc = (ID: string, more: Partial<UsageSubject> = {}): UsageSubject => ({
  ID,
  ...job,
  Group: 'g',
  Name: 'web.g[0]',
  TaskNames: ['t'],
  ReservedCPU: 100,
  ReservedMemoryBytes: 64 * mebibyte,
  MemoryLimitBytes: 200 * mebibyte,
  ...more,
});
const used = (cpu: number, memoryMB: number, restarts = 0) => {
  const task = { cpu, memory: memoryMB * mebibyte };
  return { ...task, restarts, tasks: new Map([['t', task]]) };
};

test('a day keeps the average CPU, the peak memory and every restart', () => {
  const log = new UsageLog();
  log.add(alloc('a'), start, used(10, 8));
  log.add(alloc('a'), start + 20, used(30, 40, 2));
  log.add(alloc('a'), start + 60, used(20, 9, 3));
  const values = (range: 'hour' | 'day', now: number): number[][] =>
    log
      .history('a', range, now)
      .map((point) => [point.Time - start, point.CPU, point.MemoryBytes / mebibyte, point.Restarts]);
  assert.deepEqual(values('hour', start + 60), [
    [0, 10, 8, 0],
    [20, 30, 40, 2],
    [60, 20, 9, 1],
  ]);
  assert.deepEqual(values('day', start + 7200), [[0, 20, 40, 3]]);
  assert.deepEqual([values('hour', start + 7200), values('day', start + 86_400)], [[], []]);
});

test('the history of an allocation stays under 20 KB, and is restored whole', () => {
  const log = new UsageLog();
  const subject = alloc('a', { TaskNames: ['t', ...Array.from({ length: 15 }, (_, at) => `task-${at}`)] });
  const end = start + 2 * 86_400;
  for (let now = start; now <= end; now += 20) log.add(subject, now, used(now % 997, now % 61));
  const [line = ''] = log.encode();
  assert.ok(line.length < 20_000, `${line.length} bytes`);
  const restored = new UsageLog();
  restored.restore(line);
  assert.equal(restored.history('a', 'day', end).length, 288);
  assert.deepEqual(restored.ofJob(job, 'hour', end), log.ofJob(job, 'hour', end));
});

test("a job's usage counts a replaced allocation once, and excludes other jobs with the same name", () => {
  const log = new UsageLog();
  for (let at = 0; at < 10; at++) {
    const now = start + at * 20;
    log.add(alloc(''), now, used(0, 0));
    log.add(alloc(at < 5 ? 'old' : 'new'), now, used(10, 20));
    log.add(alloc('other', { Namespace: 'default' }), now, used(900, 900));
    log.add(alloc('purged', { JobCreateIndex: 3 }), now, used(900, 900));
  }
  const { Points, Tasks } = log.ofJob(job, 'day', start + 200);
  assert.deepEqual(
    Points.map(({ CPU, MemoryBytes, ReservedCPU }) => [CPU, MemoryBytes, ReservedCPU]),
    [[10, 20 * mebibyte, 100]],
  );
  assert.deepEqual(
    Tasks.map(({ PeakMemoryBytes }) => PeakMemoryBytes / mebibyte),
    [20, 20],
  );
});

test("a short run keeps its peak and reservation in a job's day, and instances add up", () => {
  const log = new UsageLog();
  for (let at = 0; at < 15; at++) log.add(alloc(''), start + at * 20, used(0, 0));
  log.add(alloc('a'), start, used(150, 200));
  log.add(alloc('b', { Name: 'web.g[1]' }), start, used(0, 10));
  const [point] = log.ofJob(job, 'day', start + 290).Points;
  assert.deepEqual(
    [point?.CPU, point?.MemoryBytes, point?.ReservedMemoryBytes],
    [10, 210 * mebibyte, 128 * mebibyte],
  );
});

test("one namespace's finished allocations don't evict another's", () => {
  const log = new UsageLog();
  log.add(alloc('quiet', { Namespace: 'default' }), start, used(1, 1));
  log.add(alloc('live'), start, used(1, 1));
  for (let at = 0; at < maxFinishedUsageHistories + 50; at++)
    log.add(alloc(`a${at}`), start + 1 + at, used(1, 1));
  log.prune(start + 600, new Set(['live']));
  assert.equal([...log.encode()].length, maxFinishedUsageHistories + 1);
  assert.deepEqual(
    ['quiet', 'live', 'a0'].map((id) => log.restartsOf(id)),
    [0, 0, undefined],
  );
  log.prune(start + 90_000, new Set(['live']));
  assert.equal([...log.encode()].length, 1);
});

test("a group's memory is that of its largest instance, and a job has a limit only if all instances do", () => {
  const log = new UsageLog();
  log.add(alloc('a'), start, used(0, 150, 1));
  log.add(alloc('b', { Name: 'web.g[1]' }), start, used(0, 20, 2));
  log.add(alloc('b', { Name: 'web.g[1]' }), start + 20, used(0, 20, 2));
  log.add(alloc('c', { Group: 'h', Name: 'web.h[0]', MemoryLimitBytes: 0 }), start + 20, used(0, 5));
  assert.deepEqual(
    log
      .memoryOfGroups(job, 'hour', start + 20)
      .map((point) => [
        point.Group,
        point.MemoryBytes / mebibyte,
        point.MemoryLimitBytes / mebibyte,
        point.Restarts,
      ]),
    [
      ['g', 150, 200, 3],
      ['g', 20, 200, 0],
      ['h', 5, 0, 0],
    ],
  );
  assert.deepEqual(
    log.ofJob(job, 'hour', start + 20).Points.map(({ MemoryLimitBytes }) => MemoryLimitBytes / mebibyte),
    [400, 0],
  );
});

test('a history that 0.5.0 has saved is restored', () => {
  const { MemoryLimitBytes: _, ...Subject } = alloc('a');
  // Each interval has its start, samples, CPU sum, peak memory in KiB, and restarts.
  const hour = new Uint32Array(180 * 5);
  hour.set([start, 2, 30, 8_192, 1], ((start / 20) % 180) * 5);
  const log = new UsageLog();
  log.restore(
    JSON.stringify({
      Subject,
      LastSeconds: start,
      Restarts: 1,
      Rings: [Buffer.from(hour.buffer).toString('base64')],
    }),
  );
  const [point] = log.history('a', 'hour', start);
  assert.deepEqual(
    [point?.CPU, point?.MemoryBytes, point?.Restarts, point?.MemoryLimitBytes],
    [15, 8 * mebibyte, 1, 0],
  );
});
