// SPDX-License-Identifier: MPL-2.0
// Tests reading the state that a Nomad 1.6.3 client left when its agent was stopped.

import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { readNomadNodeMeta, readNomadState } from './nomad-state.ts';

test('tasks are found with their process, their executor and their environment', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'serai-takeover-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const path = join(directory, 'state.db');
  const recorded = new URL('../../../../test/fixtures/nomad/client-state.db.gz', import.meta.url);
  writeFileSync(path, gunzipSync(readFileSync(recorded)));
  assert.deepEqual(await readNomadNodeMeta(path), {});
  const allocs = await readNomadState(path);
  assert.deepEqual(allocs.map(({ alloc }) => alloc.JobID).sort(), ['id', 'web']);
  for (const { alloc, tasks, deploymentStatus } of allocs) {
    const [task, ...others] = tasks;
    assert.equal(others.length, 0);
    assert.ok(task?.driver);
    assert.deepEqual(
      [task.name, task.state.State, task.driver.ReattachConfig?.Network],
      ['t', 'running', 'unix'],
    );
    assert.ok(task.driver.Pid > 0 && (task.driver.ReattachConfig?.Pid ?? 0) > 0 && task.loggerPid > 0);
    assert.equal(task.env['NOMAD_ALLOC_ID'], alloc.ID);
    assert.equal(deploymentStatus?.Healthy, true);
    assert.equal(alloc.Job?.TaskGroups?.[0]?.Tasks?.[0]?.Driver, 'raw_exec');
  }
});

test('the dynamic metadata of a Nomad 1.11.3 client is found, with the keys that were unset', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'serai-takeover-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const path = join(directory, 'state.db');
  const recorded = new URL('../../../../test/fixtures/nomad/client-state-meta.db.gz', import.meta.url);
  writeFileSync(path, gunzipSync(readFileSync(recorded)));
  assert.deepEqual(await readNomadNodeMeta(path), { role: 'db', rack: null });
});
