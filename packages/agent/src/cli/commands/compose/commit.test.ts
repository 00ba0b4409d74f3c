// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { gitCommitOf, olderCommitWarnings } from './commit.ts';

test('an untracked file makes a commit dirty, and an older or diverged commit is named', async (t) => {
  const cwd = mkdtempSync(join(tmpdir(), 'serai-commit-'));
  t.after(() => rmSync(cwd, { recursive: true }));
  const checkout = { cwd, env: { PATH: process.env['PATH'] } };
  const identity = ['-c', 'user.name=test', '-c', 'user.email=test@example.com'];
  const git = (...args: string[]) =>
    execFileSync('git', [...identity, ...args], { ...checkout, stdio: 'pipe' });
  const commit = (message: string): Promise<string> => {
    git('commit', '--allow-empty', '-m', message);
    return gitCommitOf(checkout);
  };
  assert.equal(await gitCommitOf(checkout), '');
  git('init');
  const first = await commit('first');
  const second = await commit('second');
  git('checkout', first);
  const other = await commit('other');
  writeFileSync(join(cwd, '0002_migration.py'), '');
  assert.equal(await gitCommitOf(checkout), `${other}-dirty`);

  assert.deepEqual(await olderCommitWarnings(checkout, second, `${first}-dirty`), []);
  assert.match(String(await olderCommitWarnings(checkout, first, second)), /is older than the running/);
  assert.match(String(await olderCommitWarnings(checkout, other, second)), /does not contain the running/);
  assert.deepEqual(await olderCommitWarnings(checkout, first, '--help'), []);
});
