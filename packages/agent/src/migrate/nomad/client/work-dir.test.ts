// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { adoptedWorkDir } from './work-dir.ts';

const started = { env: { NOMAD_TASK_DIR: '/data/alloc/a/t/local' }, pid: process.pid };
const workDirOf = (work_dir: string, Driver = 'raw_exec') =>
  adoptedWorkDir({ Driver, Config: { work_dir } }, started);

test('work_dir is resolved with the environment that Nomad gave the task', async () => {
  assert.equal(await workDirOf('/srv/app'), '/srv/app');
  assert.equal(await workDirOf('${NOMAD_TASK_DIR}/app'), '/data/alloc/a/t/local/app');
});

test('a work_dir with other references is read from the process', {
  skip: process.platform !== 'linux' && 'needs /proc of Linux',
}, async () => {
  assert.equal(await workDirOf('/srv/${node.unique.name}'), process.cwd());
});

test('tasks without a work_dir on the host have none', async () => {
  assert.equal(await workDirOf(''), undefined);
  assert.equal(await workDirOf('/local', 'exec'), undefined);
  assert.equal(await adoptedWorkDir({ Driver: 'raw_exec', Config: {} }, started), undefined);
});
