// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withHangupAsInterrupt } from './hangup.ts';

test('SIGHUP aborts the work, and is handled until the work has finished', async () => {
  const before = process.listenerCount('SIGHUP');
  await withHangupAsInterrupt(new AbortController().signal, (signal) => {
    assert.equal(signal.aborted, false);
    process.emit('SIGHUP', 'SIGHUP');
    assert.equal(signal.aborted, true);
    assert.equal(process.listenerCount('SIGHUP'), before + 1);
    return Promise.resolve();
  });
  assert.equal(process.listenerCount('SIGHUP'), before);
});

test('a repeated SIGTERM does not end the process before the work has finished', async () => {
  const before = process.listenerCount('SIGTERM');
  await withHangupAsInterrupt(new AbortController().signal, (signal) => {
    process.listeners('SIGTERM').at(-1)?.('SIGTERM');
    assert.equal(signal.aborted, true);
    assert.equal(process.listenerCount('SIGTERM'), before + 1);
    return Promise.resolve();
  });
  assert.equal(process.listenerCount('SIGTERM'), before);
});

test('an interrupt still aborts the work', async () => {
  assert.ok(await withHangupAsInterrupt(AbortSignal.abort(), (signal) => Promise.resolve(signal.aborted)));
});
