// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MovableListener } from './movable-listener.ts';

test('a reload during the shutdown opens no port', async () => {
  const started: unknown[] = [];
  const listener = new MovableListener([{ host: 'a', port: 1 }], ([address]) => ({
    start: async () => void started.push(address?.port),
    stop: async () => {},
  }));
  await listener.start();
  await listener.moveTo([{ host: 'a', port: 2 }]);
  await listener.stop();
  await listener.moveTo([{ host: 'a', port: 3 }]);
  assert.deepEqual(started, [1, 2]);
});
