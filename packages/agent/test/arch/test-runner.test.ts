// SPDX-License-Identifier: MPL-2.0
// Tests how `npm test` selects tests.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { join } from 'node:path';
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

test('invalid arguments and settings fail before anything runs', async () => {
  const unit = ['scripts/test.ts', 'packages/agent/src/hcl/diagnostic.test.ts'];
  const cases = [
    { args: unit, env: { SERAI_TEST_INSTALL: 'false' }, stderr: /expected 0 or 1/ },
    { args: unit, env: { SERAI_SEED: 'abc' }, stderr: /expected an integer or "random"/ },
    {
      args: ['packages/agent/test/sim/run.ts', '--seeds', 'abc'],
      stderr: /--seeds abc: expected an integer/,
    },
    {
      args: ['packages/agent/test/e2e/machines/month/main.ts', 'store', '--only', 'fault'],
      stderr: /store has no "fault"/,
    },
  ];
  for (const { args, env, stderr } of cases) {
    const options = { cwd: root, env: { ...process.env, INIT_CWD: root, ...env } };
    await assert.rejects(promisify(execFile)(process.execPath, args, options), { code: 1, stderr });
  }
});

test('npm test works inside a package, with paths relative to the working directory', async () => {
  const cwd = join(root, 'packages/agent/src/hcl');
  const env = { ...process.env, NODE_TEST_CONTEXT: undefined };
  const { stdout } = await promisify(execFile)('npm', ['test', '--', 'diagnostic.test.ts'], { cwd, env });
  assert.match(stdout, /^[1-9]\d* passed, 0 failed, 0 skipped$/m);
});
