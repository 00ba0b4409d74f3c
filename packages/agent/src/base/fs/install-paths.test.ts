// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { installPaths, installPathsOf, readBuildInfo } from './install-paths.ts';

test('install paths resolve in a source checkout', () => {
  const worker = fileURLToPath(installPaths.worker('jobspec/parse-worker'));
  for (const path of [installPaths.launcher, installPaths.native, worker]) assert.ok(existsSync(path), path);
});

test("a bundle's entry point and its chunks resolve the same paths", () => {
  for (const module of ['/usr/lib/serai/dist/serai.mjs', '/usr/lib/serai/dist/chunks/chunk-A.mjs']) {
    const files = installPathsOf(module);
    assert.equal(files.root, '/usr/lib/serai');
    assert.equal(files.launcher, '/usr/lib/serai/serai');
    assert.equal(files.ui, '/usr/lib/serai/dist/ui');
    assert.equal(files.native, '/usr/lib/serai/dist/native');
    assert.equal(files.worker('jobspec/parse-worker').href, 'file:///usr/lib/serai/dist/parse-worker.mjs');
  }
});

test('the install method comes from the build info, or else from the install directory', (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'serai-build-'));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  const root = join(directory, 'node_modules/serai');
  mkdirSync(join(root, 'dist'), { recursive: true });
  const files = installPathsOf(join(root, 'dist/serai.mjs'));
  const says = (build: object): void => writeFileSync(files.build, JSON.stringify(build));
  says({ version: '1.2.3', commit: 'abc' });
  assert.deepEqual(readBuildInfo(files), { version: '1.2.3', commit: 'abc', installed: 'npm package' });
  says({ version: '1.2.3', commit: 'abc', installed: 'Debian package' });
  assert.equal(readBuildInfo(files).installed, 'Debian package');
  assert.equal(readBuildInfo().installed, 'checkout');
});
