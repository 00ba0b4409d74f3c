// SPDX-License-Identifier: MPL-2.0
// Tests how `npm test` selects tests.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { root } from './sources.ts';

test('a name pattern selects tests in every file, and does not match file names', async () => {
  const files = ['body/body', 'eval/template'].map((name) => `packages/agent/src/hcl/${name}.test.ts`);
  const pattern = '^missing and extra block labels are reported$|^heredocs keep their lines|template\\.test';
  // With NODE_TEST_CONTEXT, Node would refuse to run tests from within a test.
  const env = { ...process.env, INIT_CWD: root, NODE_TEST_CONTEXT: undefined };
  const args = ['scripts/test.ts', '--no-install', '--test-name-pattern', pattern, ...files];
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: root, env });
  assert.match(stdout, /^2 passed, 0 failed, 0 skipped$/m);
});
