// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import test from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { SerialQueue } from './serial-queue.ts';

test('work waits for earlier work, and runs even if that fails', async () => {
  const queue = new SerialQueue();
  const gate = Promise.withResolvers<void>();
  const events: string[] = [];
  const first = queue.run(() => gate.promise);
  const second = queue.run(async () => events.push('second'));
  const settled = queue.settled().then(() => events.push('settled'));
  await setImmediate();
  assert.equal(events.length, 0);

  gate.reject(new Error('failed'));
  await assert.rejects(first, /failed/);
  await Promise.all([second, settled]);
  assert.deepEqual(events, ['second', 'settled']);
});
