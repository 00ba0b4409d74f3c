// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { requireMigratedTasks } from './unmigrated-tasks.ts';

test('an agent does not start beside running tasks that only Nomad knows', async (t) => {
  const stateDir = mkdtempSync(join(tmpdir(), 'serai-takeover-'));
  t.after(() => rmSync(stateDir, { recursive: true }));
  await requireMigratedTasks(stateDir);
  writeFileSync(join(stateDir, 'state.db'), 'damaged');
  await assert.rejects(requireMigratedTasks(stateDir), /can't be read .+may still be running/);
  const recorded = new URL('../../../../test/fixtures/nomad/client-state.db.gz', import.meta.url);
  writeFileSync(join(stateDir, 'state.db'), gunzipSync(readFileSync(recorded)));
  await assert.rejects(requireMigratedTasks(stateDir), /2 running tasks .+"serai import client"/);
  mkdirSync(join(stateDir, 'allocs'));
  await requireMigratedTasks(stateDir);
});
