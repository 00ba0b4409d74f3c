// SPDX-License-Identifier: MPL-2.0
// The CLI's package, and hosts on which the bundled Node.js can't run, use the user's own Node.js. The product is
// therefore type-checked against the declarations of the oldest supported version, which covers untested paths too.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';

const root = join(import.meta.dirname, '../../../../..');

test('the product uses no API that its oldest Node.js lacks', () => {
  const { stdout } = spawnSync(join(root, 'node_modules/.bin/tsc'), ['--singleThreaded'], {
    cwd: import.meta.dirname,
    encoding: 'utf8',
  });
  const errors: string[] = stdout.match(/^\S.*/gm) ?? [];

  assert.deepEqual(
    errors.filter((error) => !error.startsWith('too-new.ts')),
    [],
  );
  assert.match(stdout, /mkdtempDisposable.*AsyncDisposableStack/s);
});

test("those declarations, the bundle's syntax and the tested Node.js are for the version that the CLI's package requires", () => {
  const versionIn = (path: string, pattern: RegExp): string =>
    pattern.exec(readFileSync(join(root, path), 'utf8'))?.[1] ?? assert.fail(`${path} lacks ${pattern}`);
  const required = versionIn('scripts/package/plain.ts', /node: '>=([\d.]+)'/);

  assert.equal(versionIn('package.json', /"npm:@types\/node@(\d+\.\d+)/), required);
  assert.equal(versionIn('scripts/test-programs.ts', /'oldest-node'.*'(\d+\.\d+)\.0'/), required);
  assert.equal(versionIn('scripts/bundle.mjs', /nodeTarget = 'node([\d.]+)'/), required);
});
