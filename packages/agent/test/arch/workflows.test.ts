// SPDX-License-Identifier: MPL-2.0
// The GitHub workflows can't run here, so these tests read them.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { parse } from 'yaml';
import { phases } from '../../../../scripts/test/phases.ts';
import { peerProgram } from '../e2e/stage/peers.ts';

interface Workflow {
  jobs: Record<
    string,
    {
      strategy?: { matrix: { phase?: string[] } };
      needs?: string[];
      if?: string;
      uses?: string;
      steps?: { uses?: string; run?: string }[];
    }
  >;
}
interface Dependabot {
  updates: { directory?: string; directories?: string[] }[];
}

const root = join(import.meta.dirname, '../../../..');
const files = globSync('.github/workflows/*.yml', { cwd: root });
const read = <T = Workflow>(file: string): T => parse(readFileSync(join(root, file), 'utf8'));
const actionlint = peerProgram('actionlint');

test('actionlint accepts the workflows', { skip: !actionlint && 'needs actionlint' }, () => {
  const { status, stdout } = spawnSync(actionlint ?? '', files, { cwd: root, encoding: 'utf8' });
  assert.equal(status, 0, stdout);
});

test('every action is pinned to a commit', () => {
  const actions = files
    .flatMap((file) => Object.values(read(file).jobs))
    .flatMap(({ steps = [] }) => steps.flatMap(({ uses }) => uses ?? []));
  assert.ok(actions.length > 10);
  for (const action of actions) assert.match(action, /@[\da-f]{40}$/);
});

test('a release is published only after CI has passed on its commit', () => {
  const { publish, test: tests } = read('.github/workflows/release.yml').jobs;
  assert.ok(publish?.needs?.includes('test'));
  assert.equal(publish?.if, undefined);
  assert.ok(read(tests?.uses ?? '').jobs['test']?.steps?.some(({ run }) => run === 'bash .ci/run'));
});

test('CI has a job for `npm test`, and one for each other phase', () => {
  const system = phases.filter(({ suite }) => suite === 'system').map(({ name }) => name);
  assert.deepEqual(read('.github/workflows/ci.yml').jobs['test']?.strategy?.matrix.phase, [
    'quick',
    ...system,
  ]);
});

test('Dependabot watches every lock file, and the Go modules that the packages contain', () => {
  const watched = read<Dependabot>('.github/dependabot.yml').updates.flatMap(
    ({ directory, directories = [directory] }) =>
      directories.flatMap((each) => globSync(`.${each}/{package-lock.json,go.mod}`, { cwd: root })),
  );
  const tracked = ['ls-files', '*package-lock.json', 'scripts/package/*go.mod'];
  const { stdout } = spawnSync('git', tracked, { cwd: root, encoding: 'utf8' });
  assert.deepEqual(new Set(watched), new Set(stdout.trim().split('\n')));
});
