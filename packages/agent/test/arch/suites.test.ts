// SPDX-License-Identifier: MPL-2.0
// CI doesn't run the suites of `npm run conformance` and `npm run scenario`, so check here that they can be found.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { suites } from '../../../../scripts/test/suites.ts';

const root = join(import.meta.dirname, '../../../..');

test('every suite has its file', () => {
  for (const { file } of suites) assert.ok(existsSync(join(root, 'packages/agent/test', file)), file);
});

test('the documentation names every suite, and no other', () => {
  const pages = globSync(['*.md', 'docs/*.md', 'docs/{guides,reference}/*.md'], { cwd: root });
  const named = pages.flatMap(
    (page) =>
      readFileSync(join(root, page), 'utf8').match(/(?<=npm run )(conformance|scenario) [a-z][\w-]*/g) ?? [],
  );
  assert.deepEqual(new Set(named), new Set(suites.map(({ kind, name }) => `${kind} ${name}`)));
});

test('an unknown name fails and lists the names of its kind', () => {
  const args = [join(root, 'scripts/run-suite.ts'), 'scenario', 'nomad'];
  const { status, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
  assert.equal(status, 1);
  assert.match(stderr, /^Unknown name "nomad"\.\n.*\n {2}month /s);
});
