// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KeyedSemaphore, Semaphore } from './semaphore.ts';

const { signal: never } = new AbortController();
const tick = () => new Promise<void>((resolve) => setImmediate(resolve));

test('concurrency is limited, and waiters run in order', async () => {
  const semaphore = new Semaphore(2);
  const log: string[] = [];
  const gates = Array.from({ length: 4 }, () => Promise.withResolvers<void>());
  const all = gates.map((gate, i) =>
    semaphore.run(never, async () => {
      log.push(`+${i}`);
      await gate.promise;
      log.push(`-${i}`);
    }),
  );
  await tick();
  assert.deepEqual(log, ['+0', '+1']);
  gates[1]?.resolve();
  await tick();
  assert.deepEqual(log, ['+0', '+1', '-1', '+2']);
  for (const gate of gates) gate.resolve();
  await Promise.all(all);
  assert.deepEqual(log.slice(4).toSorted(), ['+3', '-0', '-2', '-3']);
});

test('failed work releases its slot', async () => {
  const semaphore = new Semaphore(1);
  await assert.rejects(
    semaphore.run(never, () => Promise.reject(new Error('no'))),
    /no/,
  );
  assert.equal(await semaphore.run(never, async () => 'next'), 'next');
});

test('a canceled waiter takes no slot', async () => {
  const semaphore = new Semaphore(1);
  const gate = Promise.withResolvers<void>();
  const first = semaphore.run(never, () => gate.promise);
  const end = new AbortController();
  const second = semaphore.run(end.signal, async () => 'second');
  const third = semaphore.run(never, async () => 'third');
  end.abort(new Error('enough'));
  await assert.rejects(second, /enough/);
  gate.resolve();
  await first;
  assert.equal(await third, 'third');
  await assert.rejects(
    semaphore.run(AbortSignal.abort(new Error('too late')), async () => 'x'),
    /too late/,
  );
});

test('a keyed semaphore enforces both the per-key limit and the total limit', async () => {
  const semaphore = new KeyedSemaphore({ total: 3, perKey: 2 });
  const gate = Promise.withResolvers<void>();
  const started: string[] = [];
  const runs = [...'aaabb'].map((key) =>
    semaphore.for(key).run(never, async () => {
      started.push(key);
      await gate.promise;
    }),
  );
  await tick();
  assert.deepEqual(started, ['a', 'a', 'b']);
  gate.resolve();
  await Promise.all(runs);
  assert.equal(started.length, 5);
});
