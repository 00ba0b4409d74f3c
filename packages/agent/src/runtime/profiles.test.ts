// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '#testing';
import { maxProfileSeconds, Profiler } from './profiles.ts';

const { signal } = new AbortController();

test('CPU, heap and trace profiles use browser developer tools formats', async () => {
  const clock = new VirtualClock();
  const profiles = new Profiler({ clock });
  for (const [kind, key] of [
    ['profile', 'nodes'],
    ['heap', 'head'],
    ['allocs', 'head'],
    ['trace', 'traceEvents'],
  ] as const) {
    const taking = profiles.take(kind, 2, signal);
    await clock.waitForTimers(1);
    await assert.rejects(profiles.take('profile', 1, signal), { code: 'limit' }, 'one at a time');
    await clock.advance(2_000);
    const { contentType, text } = await taking;
    assert.equal(contentType, 'application/json');
    assert.ok(key in JSON.parse(text));
  }
});

test('text profiles report the command line and what keeps the event loop busy', async () => {
  const profiles = new Profiler({ clock: new VirtualClock() });
  assert.equal((await profiles.take('cmdline', 1, signal)).text, process.argv.join('\0'));
  assert.match((await profiles.take('threadcreate', 1, signal)).text, /^(\d+ .+\n)+$/);
  assert.match((await profiles.take('goroutine', 1, signal)).text, /^(\d+ \w+\n)*\n?$/);
});

test('an unknown profile and an invalid duration are rejected', async () => {
  const profiles = new Profiler({ clock: new VirtualClock() });
  await assert.rejects(profiles.take('mutex', 1, signal), {
    code: 'not-found',
    message: /Unknown profile: mutex/,
  });
  for (const seconds of [0, -1, maxProfileSeconds + 1])
    await assert.rejects(profiles.take('profile', seconds, signal), { code: 'invalid' });
  await assert.rejects(profiles.take('profile', 1, AbortSignal.abort(new Error('gone'))));
});
