// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { root } from './sources.ts';

test('every file, export and dependency is used', () => {
  const knip = join(root, 'node_modules/.bin/knip');
  const { status, stdout, stderr } = spawnSync(knip, ['--no-progress'], { cwd: root, encoding: 'utf8' });
  assert.equal(status, 0, `${stdout}${stderr}Remove what is unused, or list a new entry point in knip.json.`);
});
