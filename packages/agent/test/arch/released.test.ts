// SPDX-License-Identifier: MPL-2.0
// Every name that a release offered still exists; ../released has a list for each release. RECORD_RELEASE=1 writes the
// list of the version in package.json. UPDATE_GOLDEN does not, because that would hide a breaking change.

import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { offeredNames, referencePages } from '../released/offered.ts';
import { pages, referenceText } from './pages.ts';
import { root } from './sources.ts';

const released = join(root, 'packages/agent/test/released');
const now = offeredNames(Object.fromEntries(referencePages.map((page) => [page, referenceText(page)])));

if (process.env['RECORD_RELEASE'] === '1') {
  const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  mkdirSync(join(released, version), { recursive: true });
  writeFileSync(join(released, version, 'names.txt'), `${now.join('\n')}\n`);
}

const versions = readdirSync(released).filter((name) => existsSync(join(released, name, 'names.txt')));

for (const version of versions) {
  test(`every public name of ${version} still exists`, () => {
    const names = readFileSync(join(released, version, 'names.txt'), 'utf8')
      .trimEnd()
      .split('\n');
    assert.ok(names.length > 1_500, `the list has only ${names.length} names`);
    const today = new Set(now);
    assert.deepEqual(
      names.filter((name) => !today.has(name)),
      [],
      'programs of users rely on it: keep it, if only as another name of what took its place',
    );
  });
}

test('the docs refer to the release files of the current version', () => {
  const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  const named = pages().flatMap(({ path, text }) =>
    [...text.matchAll(/\bserai[-_:](\d+\.\d+\.\d+)/g)].map(([, found]) => `${path}: ${found}`),
  );
  assert.ok(named.length > 5);
  assert.deepEqual(
    named.filter((each) => !each.endsWith(`: ${version}`)),
    [],
  );
});

test('the first release has a name list, and the current list covers each kind of name', () => {
  assert.ok(versions.includes('0.1.0'));
  const known = [
    'cli job run: -detach',
    'cli job run',
    'cli exit 127',
    'cli exit 255 of job plan',
    'configuration Top level: data_dir',
    'http-api GET /v1/jobs',
    'metrics nomad.nomad.plan.submit',
  ];
  assert.deepEqual(
    known.filter((name) => !now.includes(name)),
    [],
  );
});
