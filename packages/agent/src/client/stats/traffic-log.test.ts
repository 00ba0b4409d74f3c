// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { IngressTraffic } from '#ingress';
import { maxTrafficHistories, TrafficLog } from './traffic-log.ts';

const start = 1_800_000_000;
const job = { Namespace: 'prod', JobID: 'shop' };
const requests = (Requests: number, more: Partial<IngressTraffic> = {}): IngressTraffic => ({
  ...job,
  Service: 'web',
  Requests,
  Errors: 1,
  Latencies: [0, Requests],
  ...more,
});

test("reports add up by interval, without those of another namespace's job of the same name", () => {
  const log = new TrafficLog();
  log.add([requests(5), requests(2), requests(900, { Namespace: 'dev' })], start);
  log.add([requests(3)], start + 19);
  log.add([requests(4)], start + 60);
  const values = (range: 'hour' | 'day', now: number): unknown[] =>
    log
      .ofJob(job, range, now)
      .map(({ Time, Requests, Errors, Latencies }) => [Time - start, Requests, Errors, Latencies?.[1]]);
  assert.deepEqual(values('hour', start + 60), [
    [0, 10, 3, 10],
    [60, 4, 1, 4],
  ]);
  assert.deepEqual(values('day', start + 60), [[0, 14, 4, 14]]);
  log.add([requests(7)], start + 3_600);
  assert.deepEqual(values('hour', start + 3_600), [
    [60, 4, 1, 4],
    [3_600, 7, 1, 7],
  ]);
});

test("a service's history stays under 40 KB, and is restored whole", () => {
  const log = new TrafficLog();
  const end = start + 2 * 86_400;
  for (let now = start; now <= end; now += 20) log.add([requests(1 + (now % 997))], now);
  const [line = ''] = log.encode();
  assert.ok(line.length < 40_000, `${line.length} bytes`);
  const restored = new TrafficLog();
  restored.restore(line);
  assert.equal(restored.ofJob(job, 'day', end).length, 288);
  assert.deepEqual(restored.ofJob(job, 'hour', end), log.ofJob(job, 'hour', end));
});

test("one namespace's services don't evict another's, and idle ones are dropped after a day", () => {
  const log = new TrafficLog();
  log.add([requests(1)], start);
  const many = Array.from({ length: maxTrafficHistories + 50 }, (_, at) =>
    requests(1, { Namespace: 'dev', Service: `s${at}` }),
  );
  log.add(many, start + 1);
  assert.equal([...log.encode()].length, maxTrafficHistories);
  assert.equal(log.ofJob(job, 'hour', start + 1).length, 1);
  log.prune(start + 90_000);
  assert.ok(log.isEmpty);
});
