// SPDX-License-Identifier: MPL-2.0
// Tests converting the state of a Nomad client while its tasks keep running.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { taskDefinition } from './blockers.ts';
import { NomadClientMigration } from './client-migration.ts';
import { readNomadState } from './nomad-state.ts';

test('a task that exits during the migration keeps the handle that the adopter has, and its work_dir', {
  skip: process.platform !== 'linux' && 'needs /proc of Linux',
}, async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'serai-takeover-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const path = join(directory, 'state.db');
  const recorded = new URL('../../../../test/fixtures/nomad/client-state.db.gz', import.meta.url);
  writeFileSync(path, gunzipSync(readFileSync(recorded)));
  // An executor is recognized by its first argument.
  writeFileSync(join(directory, 'executor'), 'sleep 60 & echo $!; wait\n');
  const executor = spawn('sh', ['executor'], { cwd: directory, stdio: ['ignore', 'pipe', 'ignore'] });
  const pid = Number(String((await once(executor.stdout, 'data'))[0]));

  const [stored] = await readNomadState(path);
  const task = stored?.tasks[0];
  assert.ok(stored && task?.driver);
  const ReattachConfig = { ...task.driver.ReattachConfig, Pid: executor.pid };
  const found = { ...task, driver: { ...task.driver, Pid: pid, ReattachConfig } };
  const alloc = structuredClone({ ...stored, tasks: [] as (typeof found)[] });
  alloc.tasks.push(found);
  const definition = taskDefinition(alloc, found.name).task;
  assert.ok(definition);
  Object.assign(definition, { Driver: 'raw_exec', Config: { command: 'sleep', work_dir: '/srv/app' } });
  const running = [{ allocId: alloc.alloc.ID, driver: 'raw_exec', found, alloc }];
  // `inspect` would use the recorded PIDs, which belong to no process.
  const migration: NomadClientMigration = Reflect.construct(NomadClientMigration, [
    { dataDir: directory, stateDir: directory, allocRoot: join(directory, 'alloc') },
    undefined,
    { allocs: [alloc], networks: new Map(), running, volumes: [] },
  ]);
  const [adopted] = migration.processes;

  process.kill(pid, 'SIGKILL');
  await once(executor, 'exit');
  await migration.commit(0);
  assert.ok(adopted && adopted.startTicks > 0);
  const saved = readFileSync(join(directory, 'allocs', `${alloc.alloc.ID}.json`), 'utf8');
  assert.match(saved, new RegExp(`"pid":${pid},"startTicks":${adopted.startTicks}\\b`));
  assert.match(saved, /"workDir":"\/srv\/app"/);
});
