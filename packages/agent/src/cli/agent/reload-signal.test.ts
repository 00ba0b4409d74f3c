// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { deferReloadSignal, onReloadSignal } from './reload-signal.ts';

test('SIGHUP during the start causes one reload after it', (t) => {
  const before = process.listeners('SIGHUP');
  deferReloadSignal();
  const [handler] = process.listeners('SIGHUP').filter((each) => !before.includes(each));
  assert.ok(handler);
  t.after(() => process.off('SIGHUP', handler));
  handler('SIGHUP');
  handler('SIGHUP');
  let reloads = 0;
  const stop = onReloadSignal(() => reloads++);
  assert.equal(reloads, 1);
  handler('SIGHUP');
  assert.equal(reloads, 2);
  stop();
  assert.ok(process.listeners('SIGHUP').includes(handler), 'a shutdown is not cut short either');
});
