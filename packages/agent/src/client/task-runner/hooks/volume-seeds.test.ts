// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { decode, TaskGroup, VolumeMount } from '@serai/api';
import { emptyTaskSetup } from '#drivers';
import { fakeAlloc, mockJob, mockNode, mockTask } from '#testing';
import type { TaskContext } from '../../task/task-hook.ts';
import { volumeSeedsHook } from './volume-seeds.ts';

test('a seeded file is declared as a mount of its allocation, so that a kept container can follow it', async (t) => {
  const path = await mkdtemp(join(tmpdir(), 'serai-seeds-'));
  t.after(() => rm(path, { recursive: true }));
  for (const name of ['web', 'volume']) await mkdir(join(path, name));
  await writeFile(join(path, 'web/app.conf'), 'a');
  const VolumeMounts = [decode(VolumeMount, { Volume: 'v', Destination: '/app.conf', Seed: 'app.conf' })];
  const context = {
    alloc: fakeAlloc([]),
    allocDir: { path },
    job: mockJob(),
    group: decode(TaskGroup, { Volumes: { v: { Type: 'host', Source: 'data' } } }),
    task: mockTask({ Name: 'web', VolumeMounts }),
    node: { ...mockNode(), HostVolumes: { data: { Path: join(path, 'volume') } } },
    first: true,
    signal: t.signal,
  } as unknown as TaskContext;
  const added = await volumeSeedsHook({ csi: {} as never }).prestart?.(context, emptyTaskSetup);
  assert.deepEqual(
    added?.mounts?.map(({ isOfAllocation }) => isOfAllocation),
    [true],
  );
});
