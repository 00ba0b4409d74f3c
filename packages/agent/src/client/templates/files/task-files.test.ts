// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { mkdir, mkdtemp, rm, truncate, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { Semaphore, systemRandom } from '#base';
import { FakeDriver, mockTask, VirtualClock } from '#testing';
import { AllocDir } from '../../task/alloc-dir.ts';
import { TaskFiles } from './task-files.ts';

test('a template reads a file of at most 16 MiB', async (t) => {
  const root = await mkdtemp(join(tmpdir(), 'serai-task-files-'));
  t.after(() => rm(root, { recursive: true, force: true, maxRetries: 10 }));
  const allocRoot = join(root, 'alloc');
  const stateRoot = join(root, 'state');
  await mkdir(allocRoot);
  const allocDir = new AllocDir({ allocRoot, stateRoot, allocId: systemRandom.uuid() });
  await allocDir.build(['web']);
  const files = new TaskFiles(
    { allocDir, task: mockTask({ Name: 'web' }), paths: allocDir.taskPaths('web'), driver: new FakeDriver() },
    { sandbox: true, clock: new VirtualClock(), fileReads: new Semaphore(1) },
  );
  const path = join(allocDir.path, 'web/local/big');
  await writeFile(path, '');
  const read = async (bytes: number): Promise<number> => {
    await truncate(path, bytes);
    return (await files.read('local/big', t.signal)).length;
  };
  assert.equal(await read(16 * 2 ** 20), 16 * 2 ** 20);
  await assert.rejects(read(16 * 2 ** 20 + 1), { code: 'limit', message: /is longer than 16777216 bytes/ });
});
