// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '#testing';
import { introduce } from './introduction.ts';

function start(ask: () => Promise<string[]>, stored?: string[]) {
  const clock = new VirtualClock();
  const callees = new Set(['a', 'b']);
  const seen = { vouched: '', isUsable: false };
  const done = introduce({
    clock,
    signal: new AbortController().signal,
    callees: () => new Set(callees),
    stored,
    ask,
    vouch: async (nodeIds) => void Object.assign(seen, { vouched: [...nodeIds].join() }),
    onUsable: () => void Object.assign(seen, { isUsable: true }),
  });
  return { clock, callees, seen, done };
}

test('an allocation keeps its own address if all nodes know it', async () => {
  const { seen, done } = start(async () => ['a', 'b']);
  await done;
  assert.deepEqual(seen, { vouched: '', isUsable: true });
});

for (const end of ['learns of it', 'no longer needs to'])
  test(`a start waits only briefly for a silent node, and is vouched for until that ${end}`, async () => {
    const reply = Promise.withResolvers<string[]>();
    const { clock, callees, seen, done } = start(() => reply.promise);
    await clock.advance(2_000);
    assert.deepEqual(seen, { vouched: '', isUsable: false });
    await clock.advance(1_000);
    assert.deepEqual(seen, { vouched: 'a,b', isUsable: true });
    const aware = ['a'];
    reply.resolve(aware);
    await clock.advance(60_000);
    assert.equal(seen.vouched, 'b');
    if (end === 'learns of it') aware.push('b');
    else callees.delete('b');
    await clock.advance(10_000);
    await done;
    assert.equal(seen.vouched, '');
  });

test('a restarted agent without a server vouches only toward the nodes that had not confirmed', async () => {
  const { clock, seen } = start(() => Promise.reject(new Error('no server')), ['b']);
  await clock.advance(5_000);
  assert.equal(seen.vouched, 'b');
});
