// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dayMs, hourMs } from '#base';
import { VirtualClock } from '#testing';
import type { AuditedCall, AuditedOutcome, Decision } from '../call.ts';
import { Evidence } from './recorder.ts';

const alice = { accessorId: 'a1', name: 'alice', address: '192.0.2.1' };
const change: AuditedCall = {
  entry: 'http',
  weight: 'write',
  kind: 'change',
  operation: 'job.register',
  capability: 'namespace:submit-job',
  object: 'web',
  namespace: 'prod',
  verb: 'PUT',
  endpoint: '/v1/jobs',
  caller: alice,
};
const secret = { kind: 'secret', operation: 'variable.get', object: 'db', detail: 'index 1' } as const;
const read = { kind: 'read', operation: 'job.get' } as const;
const denied: AuditedOutcome = { status: 403, failure: 'denied' };

function recorder() {
  const clock = new VirtualClock();
  const written: Decision[] = [];
  const output = {
    countsReads: true,
    requireWritable: () => {},
    write: (each: Decision) => void written.push(each),
  };
  const evidence = new Evidence(output, clock);
  const repeat = (
    times: number,
    of: (at: number) => Partial<AuditedCall>,
    outcome: AuditedOutcome = { status: 200 },
  ) => {
    for (let at = 0; at < times; at++) void evidence.record({ call: { ...change, ...of(at) }, outcome });
  };
  /** The number of calls that the written events stand for. */
  const total = (): number => written.reduce((sum, { count = 1 }) => sum + count, 0);
  return { clock, evidence, written, repeat, total };
}

test("every one of a person's changes, shells and logins is an event", () => {
  const { written, repeat } = recorder();
  for (const kind of ['change', 'access', 'login', 'shell'] as const) repeat(500, () => ({ kind }));
  assert.equal(written.length, 2_000);
});

test('repeated reads of a secret are counted after the first ten, and a search gets the count at once', async () => {
  const { clock, evidence, written, repeat, total } = recorder();
  repeat(25, () => secret);
  assert.equal(written.length, 10);
  evidence.flush({ reads: false });
  assert.deepEqual([written.length, written.at(-1)?.count], [11, 15]);

  repeat(5, () => secret);
  await clock.advance(hourMs);
  assert.deepEqual([written.length, total(), clock.pendingTimers], [12, 30, 0]);
});

test("a task's watch of a secret is an event only when the version changes", () => {
  const { written, repeat } = recorder();
  const caller = { ...alice, isTask: true };
  repeat(50, () => ({ ...secret, caller }));
  repeat(50, () => ({ ...secret, caller, detail: 'index 2' }));
  repeat(1, () => ({ ...secret, caller: { ...caller, accessorId: 'a2' } }));
  assert.deepEqual(
    written.map(({ call }) => `${call.caller.accessorId} ${call.detail}`),
    ['a1 index 1', 'a1 index 2', 'a2 index 1'],
  );
});

test('a flood of different denials makes a bounded number of lines, which count them all', () => {
  for (const [caller, most] of [
    [alice, 101],
    [{ accessorId: '', address: '' }, 21],
  ] as const) {
    const { evidence, written, repeat, total } = recorder();
    repeat(
      50_000,
      (at) => ({ ...read, object: `job-${at}`, caller: { ...caller, address: `${at}` } }),
      denied,
    );
    evidence.stop();
    assert.deepEqual([written.length, total()], [most, 50_000]);
  }
});

test("a flood of denials hides neither its caller's secret reads nor another person's denials", () => {
  const { written, repeat } = recorder();
  repeat(5_000, (at) => ({ ...secret, object: `guess-${at}` }), denied);
  repeat(300, (at) => ({ ...secret, object: `real-${at}` }));
  repeat(1, () => ({ ...secret, caller: { ...alice, accessorId: 'b1' } }), denied);
  assert.equal(written.filter(({ call }) => call.object.startsWith('real-')).length, 300);
  assert.deepEqual([written.at(-1)?.call.caller.accessorId, written.at(-1)?.call.object], ['b1', 'db']);
});

test('routine reads make two lines a day for each permission that a caller uses', async () => {
  const { clock, written, repeat, total } = recorder();
  const rights = ['read-job on namespace "prod"'];
  repeat(10_000, (at) => ({ ...read, object: `job-${at}` }), { status: 200, rights });
  assert.deepEqual(written[0]?.outcome.rights, rights);
  await clock.advance(dayMs);
  assert.deepEqual([written.length, total()], [2, 10_000]);
});

test("a program's writes of one key are counted like repeated reads", () => {
  const { evidence, written, repeat, total } = recorder();
  repeat(360, () => ({ operation: 'kv.put', object: 'service/leader' }));
  repeat(360, (at) => ({
    operation: 'variable.put',
    detail: `index ${at}`,
    caller: { ...alice, isTask: true },
  }));
  evidence.stop();
  assert.deepEqual([written.length, total()], [22, 720]);
});

test('a change is answered once its event is written, and does not fail if that fails', async () => {
  const write = Promise.withResolvers<void>();
  const output = {
    countsReads: true,
    requireWritable: () => {},
    write: (_: Decision, isAwaited: boolean) => (isAwaited ? write.promise : undefined),
  };
  const evidence = new Evidence(output, new VirtualClock());
  const outcome = { status: 200 };
  const [ofChange, ofSecret] = [change, { ...change, ...secret }].map((call) =>
    evidence.record({ call, outcome }),
  );
  assert.ok(ofChange && ofSecret);
  write.reject(new Error('no space'));
  await Promise.all([ofChange, assert.rejects(ofSecret, /no space/)]);
});
