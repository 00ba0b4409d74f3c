// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { taskConfigProblems } from './task-config-problems.ts';

test('a Docker volume that looks like a named one gets a warning', () => {
  const warnings = (more: object): unknown[] =>
    taskConfigProblems({ Driver: 'docker', Config: { image: 'a:1', ...more } }, {}).map(
      ({ isWarning }) => isWarning,
    );
  assert.deepEqual(warnings({ volumes: ['data:/data', './data:/a', 'local:/b', 'local/x:/c', '/srv:/d'] }), [
    true,
  ]);
  assert.deepEqual(warnings({ volumes: ['data:/data'], volume_driver: 'local' }), []);
});
