// SPDX-License-Identifier: MPL-2.0
// Every name that the last release offered still exists, or the changelog says that it is gone. RECORD_RELEASE=1 writes the
// list of the version in package.json. UPDATE_GOLDEN does not, because that would hide a breaking change.

import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { offeredNames, referencePages, unmentioned } from '../released/offered.ts';
import { lastRelease } from '../released/old-program.ts';
import { breaks, readLines, recordingPath, type Step } from '../released/replay/recording.ts';
import { commandOf } from '../released/replay/script.ts';
import { pages, referenceText } from './pages.ts';
import { root } from './sources.ts';

const released = join(root, 'packages/agent/test/released');
const now = offeredNames(Object.fromEntries(referencePages.map((page) => [page, referenceText(page)])));

if (process.env['RECORD_RELEASE'] === '1') {
  const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  mkdirSync(join(released, version), { recursive: true });
  writeFileSync(join(released, version, 'names.txt'), `${now.join('\n')}\n`);
}

const names = readFileSync(join(released, lastRelease, 'names.txt'), 'utf8');

test(`every public name of ${lastRelease} still exists, or is in the changelog's newest section`, () => {
  const offered = names.trimEnd().split('\n');
  assert.ok(offered.length > 1_500, `the list has only ${offered.length} names`);
  const today = new Set(now);
  const missing = offered.filter((name) => !today.has(name));
  assert.deepEqual(
    unmentioned(missing, readFileSync(join(root, 'CHANGELOG.md'), 'utf8')),
    [],
    'programs of users rely on it: keep it, or name it under "Breaking changes" with its upgrade step',
  );
});

test("only the changelog's newest section excuses a missing name", () => {
  const changelog =
    '# Changelog\n-intro\n## 2.0.0\n### Breaking changes\n`-gone`, `/v1/gone`\n## 1.0.0\n`-old`\n';
  const unexcused = ['cli up: -intro', 'cli up: -old', 'http-api GET /v1/other'];
  assert.deepEqual(
    unmentioned(['cli up: -gone', 'http-api GET /v1/gone', ...unexcused], changelog),
    unexcused,
  );
});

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

test('the current list covers each kind of name', () => {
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

test(`the recording of ${lastRelease} runs each of its flags`, () => {
  const commands = [...names.matchAll(/^cli ([a-z][a-z -]*)$/gm)].map(([, name = '']) => name);
  const run = new Set(
    readLines<Step>(recordingPath).flatMap(({ line }) => {
      const { name, flags } = commandOf(line, commands);
      return flags.flatMap((flag) => [`${name}: -${flag}`, `General flags: -${flag}`]);
    }),
  );
  const flags = [...names.matchAll(/^cli (.+: -.+)$/gm)].map(([, flag = '']) => flag);
  assert.ok(flags.length > 500);
  assert.deepEqual(
    flags.filter((flag) => !run.has(flag)),
    [],
  );
});

test('the replay reports a changed exit code, value, key or write, but no addition', () => {
  const recorded = { code: 0, output: { a: [1] }, keys: ['ID'], writes: ['/v1/jobs'] };
  assert.deepEqual(breaks(recorded, { ...recorded, output: { a: [1], b: 2 }, keys: ['ID', 'New'] }), []);
  for (const change of [
    { code: 1 },
    { output: { a: [2] } },
    { output: { a: [1, 2] } },
    { keys: [] },
    { writes: [] },
  ])
    assert.equal(breaks(recorded, { ...recorded, ...change }).length, 1, JSON.stringify(change));
});
