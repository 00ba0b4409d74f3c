// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { containersToRestart } from './rollback.ts';

test('a rollback does not start run-once services, or services that the job lacks', () => {
  const [db, app, seed, restore] = ['db', 'app', 'seed', 'restore'].map((service) => ({ service }));
  const tasks = [
    { Name: 'db', Lifecycle: { Hook: 'prestart', Sidecar: true } },
    { Name: 'app', Lifecycle: null },
    { Name: 'seed', Lifecycle: { Hook: 'poststart', Sidecar: false } },
  ];
  assert.deepEqual(containersToRestart([db, app, app, seed, restore] as never, tasks as never), {
    start: [db, app, app],
    skip: [seed, restore],
  });
});
