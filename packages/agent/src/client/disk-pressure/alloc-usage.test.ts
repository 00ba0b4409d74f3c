// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { statSync } from 'node:fs';
import { test } from 'node:test';
import type { AllocRunner } from '../alloc-runner/alloc-runner.ts';
import { measureAlloc } from './alloc-usage.ts';

test('usage includes the writable layers of containers, except those that cannot be measured', async () => {
  const path = import.meta.dirname;
  const task = (layerBytes: (device: number) => Promise<number>) => ({
    stats: async () => undefined,
    layerBytes,
  });
  const runner = {
    id: 'a',
    alloc: { TaskGroup: 'g', Job: { TaskGroups: [{ Name: 'g', EphemeralDisk: { SizeMB: 10 } }] } },
    dir: { path, usage: async () => ({ bytes: 5, inodes: 1, complete: true }) },
    tasks: new Map([
      ['web', task(async (device) => (device === statSync(path).dev ? 700 : 0))],
      ['unreachable', task(() => Promise.reject(new Error('the daemon is down')))],
    ]),
  } as unknown as AllocRunner;
  assert.equal((await measureAlloc(runner, new AbortController().signal))?.bytes, 705);
});
