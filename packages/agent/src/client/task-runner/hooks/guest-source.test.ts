// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Clock } from '#base';
import type { Guests } from '#network';
import { guestSourceHook } from './guest-source.ts';

test('a container is registered although its engine fails at first', async () => {
  const calls: unknown[] = [];
  const guests = {
    source: () => undefined,
    setSource: async (...args: unknown[]) => calls.push(args),
  } as unknown as Guests;
  const clock = { sleep: async () => {} } as unknown as Clock;
  const replies = [undefined, { address: '172.17.0.2' }];
  const network = async () => replies.shift() ?? assert.fail('the engine is away');
  const context = { alloc: { ID: 'a' }, task: { Name: 't' }, signal: new AbortController().signal };
  await guestSourceHook({ guests, clock }).whileRunning?.(
    context as never,
    { setup: {}, process: { network } } as never,
  );
  assert.deepEqual(calls, [['a', 't', { address: '172.17.0.2' }]]);
});
