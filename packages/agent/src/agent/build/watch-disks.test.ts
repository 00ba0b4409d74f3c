// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdir, mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { Conditions } from '#base';
import { VirtualClock } from '#testing';
import type { AgentBase } from './agent-base.ts';
import type { Late } from './late.ts';
import { watchDisks } from './watch-disks.ts';

test("a full disk of Docker's is reported with its largest user", async (t) => {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'serai-disks-'));
  const root = directory.path;
  if (spawnSync('mount', ['-t', 'tmpfs', '-o', 'size=4m', 'tmpfs', root]).status !== 0)
    return t.skip('needs root');
  using _mounted = { [Symbol.dispose]: () => void execFileSync('umount', ['-l', root]) };
  await mkdir(join(root, 'volumes'));
  await writeFile(join(root, 'volumes', 'rows'), Buffer.alloc(3 * 2 ** 20));
  await writeFile(join(root, 'layer'), Buffer.alloc(2 ** 20));

  const clock = new VirtualClock();
  const conditions = new Conditions(clock);
  const raised = new Promise<void>((resolve) => conditions.onChange(resolve));
  const lifecycle = { onStop: (_name: string, stop: () => Promise<void>) => t.after(stop) };
  const late = {
    client: { node: { Drivers: { docker: { Healthy: true } } } },
    drivers: { get: () => ({ dataRoot: async () => root }) },
  };
  const env = t.mock.property(process, 'env', {});
  watchDisks({ clock, conditions, lifecycle, options: {} } as unknown as AgentBase, late as unknown as Late);
  env.mock.restore();
  await clock.advance(30_000);
  await raised;

  const [condition] = conditions.list;
  assert.match(condition?.fix ?? '', /Largest: Docker's volumes \(3 MiB\), Docker's other data \(1 MiB\)/);
  assert.deepEqual([condition?.kind, condition?.command], ['critical', `du -xh -d1 ${root}/volumes`]);
});
