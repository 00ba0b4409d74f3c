// SPDX-License-Identifier: MPL-2.0
// The parts of the build that stand in for dpkg and npm. e2e/machines/packages.test.ts tests whole packages.

import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after, test } from 'node:test';
import { debOf, tarOf } from '../../../../scripts/package/archive.ts';
import { root } from '../../../../scripts/package/release.ts';
import { copyManual } from '../../../../scripts/package/tree.ts';

const directory = mkdtempSync(join(tmpdir(), 'serai-packaging-'));
const settings = { epoch: 1_700_000_000, gzipLevel: 0 };
after(() => rmSync(directory, { recursive: true }));

function treeOf(files: Readonly<Record<string, string>>): string {
  const tree = mkdtempSync(join(directory, 'tree-'));
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(tree, path)), { recursive: true, mode: 0o755 });
    writeFileSync(join(tree, path), text, { mode: 0o640 });
  }
  return tree;
}

test('a Debian package has the same contents as one that dpkg builds', {
  skip: spawnSync('dpkg-deb', ['--version']).error ? 'needs dpkg-deb' : false,
}, () => {
  const env = { ...process.env, SOURCE_DATE_EPOCH: String(settings.epoch) };
  const dpkg = (...args: string[]): string =>
    execFileSync('dpkg-deb', args, { cwd: directory, env, encoding: 'utf8' });
  const fields = 'Package: a\nVersion: 1\nArchitecture: all\nMaintainer: a\nDescription: a\n';
  const tree = treeOf({ 'DEBIAN/control': fields, 'usr/b': 'odd', 'usr/a': '' });
  symlinkSync('b', join(tree, 'usr/link'));
  dpkg('--root-owner-group', '--build', tree, 'theirs.deb');

  const control = tarOf(settings, join(tree, 'DEBIAN'));
  rmSync(join(tree, 'DEBIAN'), { recursive: true });
  writeFileSync(join(directory, 'ours.deb'), debOf(settings, { control, data: tarOf(settings, tree) }));

  const contents = (deb: string): string =>
    dpkg('--contents', deb).replaceAll('root/root', '0/0').replace(/ +/g, ' ');
  assert.equal(contents('ours.deb'), contents('theirs.deb'));
  assert.equal(dpkg('--field', 'ours.deb'), fields);
  assert.throws(() => tarOf(settings, treeOf({ ['a'.repeat(99)]: '' })), /longer than 100 bytes/);
});

test('packages leave out untracked files, which may hold secrets', {
  skip: !existsSync(join(root, '.git')) && 'needs a clone',
}, (t) => {
  const secret = `docs/guides/.env.${process.pid}`;
  writeFileSync(join(root, secret), 'PASSWORD=secret\n');
  t.after(() => rmSync(join(root, secret)));

  const to = treeOf({});
  copyManual(to);
  assert.ok(existsSync(join(to, 'examples/shop/compose.yaml')));
  assert.ok(!existsSync(join(to, secret)));
});

test('on an old Node, "npm ci" switches to the pinned one, or says what to install', () => {
  const asOld = 'data:text/javascript,Object.defineProperty(process.versions,"node",{value:"18.19.0"})';
  const args = ['--import', asOld, join(root, 'scripts/choose-node.mjs')];

  const { status, stderr } = spawnSync(process.execPath, args, { cwd: treeOf({}), encoding: 'utf8' });
  assert.equal(status, 1);
  assert.match(stderr, /Node\.js 18\.19\.0 is too old: install 22\.18 or later/);

  const cwd = treeOf({
    [`node_modules/node-linux-${process.arch}/bin/node`]: 'pinned',
    'node_modules/.bin/tsc': '',
  });
  execFileSync(process.execPath, args, { cwd });
  assert.equal(readFileSync(join(cwd, 'node_modules/.bin/node'), 'utf8'), 'pinned');
});
