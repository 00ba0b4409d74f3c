// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { convertCompose } from '#migrate';
import { imagePortConflicts } from './image-ports.ts';

const conflicts = (a: string, b: string): Promise<string[]> =>
  imagePortConflicts(
    convertCompose({ text: `services: { a: { image: "a:1", ${a} }, b: { image: "b:1", ${b} } }` }).groups,
    () => Promise.resolve([80]),
  );

test('services of one group whose images expose the same port conflict', async () => {
  assert.match((await conflicts('', '')).join(), /^a and b would share a network, .* port 80\./);
  assert.equal((await conflicts('ports: ["8080:80"]', '')).length, 1);
});

test('listed ports, another command or a network shared on purpose are no conflict', async () => {
  assert.deepEqual(await conflicts('expose: [80]', 'expose: [80]'), []);
  assert.deepEqual(await conflicts('', 'expose: [81]'), []);
  assert.deepEqual(await conflicts('', 'command: [work]'), []);
  assert.deepEqual(await conflicts('', 'network_mode: "service:a"'), []);
});
